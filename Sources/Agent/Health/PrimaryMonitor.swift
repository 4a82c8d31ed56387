import AgentCore
import LaunchModel
import LocalNode
import Synchronization

/// Probes whether runs are the primary, and has one hand over when the engine asks for that.
final class PrimaryMonitor: Sendable {
    private let context: NodeContext
    private let ports: PortWatch
    private let emit: @Sendable (Event) -> Void
    private let tasks = Mutex<[RunKey: Task<Void, Never>]>([:])

    /// The pause before a failed hand-over is tried again. A replica may still be catching up.
    private static let retryPause = Duration.seconds(3)

    init(_ context: NodeContext, ports: PortWatch, emit: @escaping @Sendable (Event) -> Void) {
        self.context = context
        self.ports = ports
        self.emit = emit
    }

    func begin(_ key: RunKey, _ watch: PrimaryWatch, _ runtime: any Runtime) {
        let task = Task {
            async let handingOver: Void = handOver(key, watch, runtime)
            await probe(key, watch, runtime)
            await handingOver
        }
        tasks.withLock { $0.updateValue(task, forKey: key) }?.cancel()
    }

    func end(_ key: RunKey) { tasks.withLock { $0.removeValue(forKey: key) }?.cancel() }

    func close() { for key in tasks.withLock({ Array($0.keys) }) { end(key) } }

    private func probe(_ key: RunKey, _ first: PrimaryWatch, _ runtime: any Runtime) async {
        var watch = first
        let check = watch.rule.check
        let network = watch.target.map { target in
            NetworkProbe(
                check, address: context.configuration.advertiseHost, port: target.port,
                listeners: ListenerCheck(target, ownership: ports.ownership(of: key, runtime)) {
                    await runtime.processes(of: key)
                })
        }
        // A former watch may have reported another role after this one was ordered.
        emit(.role(key, isPrimary: watch.isPrimary))
        repeat {
            let failure = await HealthMonitor.probe(key, check, hasPassed: watch.isPrimary, network, runtime)
            guard !Task.isCancelled, watch.count(hasPassed: failure == nil) else { continue }
            context.logger.info(
                watch.isPrimary ? "a run is the primary" : "a run is no longer the primary", metadata: key.metadata)
            emit(.role(key, isPrimary: watch.isPrimary))
        } while (try? await Task.sleep(for: .milliseconds(check.intervalMilliseconds))) != nil
    }

    private func handOver(_ key: RunKey, _ watch: PrimaryWatch, _ runtime: any Runtime) async {
        guard watch.handsOver, watch.isPrimary, let command = watch.rule.handOver else { return }
        let timeout = Duration.milliseconds(watch.rule.handOverWithinMilliseconds)
        repeat {
            // A hand-over that is cut off might leave no primary at all, so the end of the watch does not cancel it.
            let attempt = Task { try await runtime.check(key, command: command, timeout: timeout) }
            let failure: String?
            do { failure = try await attempt.value } catch { failure = "could not be run: \(error)" }
            guard let failure else { return }
            let excerpt = Redaction(of: key.instance, in: context.data).excerpt(failure)
            context.logger.warning("the command hand-over has failed", metadata: key.metadata.with("result", excerpt))
        } while (try? await Task.sleep(for: Self.retryPause)) != nil
    }
}

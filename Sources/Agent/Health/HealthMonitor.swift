import AgentCore
import LaunchModel
import LocalNode
import RunModel
import Synchronization
import Waiting

/// Probes each checked run in a task of its own. Only changes of health reach the plan, so a probe costs the same
/// however many runs the node has.
final class HealthMonitor: Sendable {
    private let context: NodeContext
    private let ports: PortWatch
    private let emit: @Sendable (Event) -> Void
    private let tasks = Mutex<[RunKey: Task<Void, Never>]>([:])

    /// A runtime ends a command at its timeout itself. After this further time the monitor stops waiting for that.
    /// It is longer than the wait for a silent container engine, whose silence would otherwise count against the run.
    private static let commandSlack: Duration = .seconds(15)

    init(_ context: NodeContext, ports: PortWatch, emit: @escaping @Sendable (Event) -> Void) {
        self.context = context
        self.ports = ports
        self.emit = emit
    }

    func begin(_ key: RunKey, _ judge: HealthJudge, _ target: ProbeTarget?, _ runtime: any Runtime) {
        let redaction = Redaction(of: key.instance, in: context.data)
        let network = target.map { target in
            NetworkProbe(
                judge.check, address: context.configuration.advertiseHost, port: target.port,
                listeners: ListenerCheck(target, ownership: ports.ownership(of: key, runtime)) {
                    await runtime.processes(of: key)
                })
        }
        let task = Task { [emit, ports, context, logger = context.logger] in
            var judge = judge
            // The random parts keep the probes of many runs apart, also after a restart of the agent.
            var pause = judge.pause(.now) * Double.random(in: 0...1)
            while (try? await Task.sleep(for: pause)) != nil {
                let began = BootTime.now
                let failure = await Self.probe(key, judge.check, hasPassed: judge.health == .healthy, network, runtime)
                    .map(redaction.excerpt)
                let isExcused = failure != nil && context.wasPaused(key.instance, since: began)
                if !Task.isCancelled, !isExcused, let health = judge.count(failure: failure, .now) {
                    logger.info("a health check has news", metadata: key.metadata.with("result", failure ?? "passes"))
                    // The report that makes a run ready must also open its ports, or an update would drop requests.
                    if health == .healthy { await ports.look(at: key) }
                    if Task.isCancelled { return }
                    emit(.health(key, health))
                }
                pause = judge.pause(.now) * Double.random(in: 0.95...1.05)
            }
        }
        tasks.withLock { $0.updateValue(task, forKey: key) }?.cancel()
    }

    func end(_ key: RunKey) { tasks.withLock { $0.removeValue(forKey: key) }?.cancel() }

    func close() { for key in tasks.withLock({ Array($0.keys) }) { end(key) } }

    /// Returns nil if the check passes, and otherwise the failure in words.
    ///
    /// - Parameter hasPassed: the verdict so far, which a fault of the node does not change.
    static func probe(
        _ key: RunKey, _ check: HealthCheck, hasPassed: Bool, _ network: NetworkProbe?, _ runtime: any Runtime
    ) async -> String? {
        guard check.kind == .command else {
            if let own = runtime as? any PortChecking { return await own.connectionFailure(of: key) }
            guard let network else { return "the number of its port is not known" }
            return await network.failure()
        }
        let timeout = Duration.milliseconds(check.timeoutMilliseconds)
        let failure: String?
        do {
            let answer: String?? = try await within(timeout + commandSlack) {
                try await runtime.check(key, command: check.command ?? [], timeout: timeout)
            }
            failure = answer ?? "did not end within \(check.timeoutMilliseconds) ms"
        } catch {
            // The node is at fault, for example a container engine that restarts. That makes no run unhealthy.
            failure = hasPassed ? nil : "could not be run: \(error)"
        }
        return failure.map { "the command \($0)" }
    }
}

import Containers
import Dispatch
import LaunchModel
import LocalNode
import NIOCore
import Waiting

/// Makes one attempt at a preflight. The quick checks come first, so that a mistake does not wait for a download.
struct PreflightChecks: Sendable {
    let context: NodeContext
    let runtimes: Runtimes
    let parts: [any AgentService]
    /// Whether a run needs its organisation's permissions, as in a secure cluster.
    var needsPermissions = false

    /// Returns nil if the node has everything that the run needs.
    func failure(of order: Preflight, for instance: InstanceID, progress: @escaping PreparedRun.Progress) async
        -> Preflight.Failure?
    {
        var order = order
        if instance.trial != nil { order.permissions = order.permissions?.ofTrialCopy }
        do { try await check(order, instance, progress) } catch {
            let detail = Redaction(of: instance, in: context.data).hiding(error.detail, limitBytes: 900)
            if !Task.isCancelled {
                // The detail may quote a secret input of the next revision, which the log's filter does not know yet.
                context.logger.warning(
                    "a preflight has failed", metadata: ["instance": "\(instance)", "kind": "\(error.kind.rawValue)"])
            }
            return Preflight.Failure(error.kind, String(error.subject.prefix(200)), detail: detail)
        }
        return nil
    }

    private func check(_ order: Preflight, _ instance: InstanceID, _ progress: @escaping PreparedRun.Progress)
        async throws(Preflight.Failure)
    {
        if let seed = order.seed {
            return try await fetch(seed, for: instance, keeps: order.onlyReads != true, progress)
        }
        let component = order.component
        // Anybody may have written the order.
        if let complaint = component.complaint { throw .init(.node, component.name, detail: complaint.description) }
        do { try TrialIsolation.check(instance, component, among: parts) } catch {
            throw .init(.node, component.name, detail: error.description)
        }
        // This comes before the secrets, which the agent reads with its own rights.
        let missing = component.missingPermissions(
            assembly: instance.assembly, organisation: order.organisation, granted: order.permissions ?? [])
        if needsPermissions, let cause = missing.first {
            throw .init(.permission, cause.name ?? "", detail: cause.sentence)
        }
        let runtime: any Runtime
        do { runtime = try runtimes.of(component.kind) } catch {
            throw .init(.node, component.kind.rawValue, detail: error.description)
        }
        for secret in component.secretsToRead(for: instance) {
            do { _ = try await secret.read(for: instance.assembly, context.client) } catch is SealedSecret {
                // The secret exists, and its key comes with the assignment.
                continue
            } catch {
                throw .init(.secret, secret.variable, detail: "\(error)")
            }
        }
        let tcpPorts = component.ports?.filter { $0.isUDP != true }.compactMap(\.number) ?? []
        for port in tcpPorts where order.ports.contains(port) {
            guard await isTaken(port, from: instance) else { continue }
            throw .init(
                .port, "\(port)", detail: "port \(port) is in use by another program; stop it, or choose another port")
        }
        try await (runtime as? any Preflighting)?.preflight(component, progress: progress)
        for case let part as any Preflighting in parts { try await part.preflight(component, progress: progress) }
        for case let images as NodeImages in parts { try await images.preflight(order, progress: progress) }
    }

    private func fetch(_ seed: VolumeSeed, for instance: InstanceID, keeps: Bool, _ progress: PreparedRun.Progress)
        async throws(Preflight.Failure)
    {
        for case let volumes as any VolumeSeeding in parts {
            do { try await volumes.fetch(seed, for: instance, keeps: keeps, progress: progress) } catch {
                let reason = (error as? BackupStatus.Failure)?.detail ?? "\(error)"
                throw .init(.backup, "", detail: "its backup cannot be fetched, so its data is unchanged: \(reason)")
            }
        }
    }

    /// Whether another program certainly listens on the port at the node's address. The old run may use a port without
    /// declaring it, and frees it when it stops.
    private func isTaken(_ port: Int, from instance: InstanceID) async -> Bool {
        let host = context.configuration.advertiseHost
        let listeners = try? await DispatchQueue.global().result {
            let address = try? SocketAddress.makeAddressResolvingHost(host, port: port)
            return Listener.accepting(address?.bytes ?? [0, 0, 0, 0], among: Listener.all(on: port) ?? [])
        }
        guard let listeners, !listeners.isEmpty else { return false }
        guard let old = context.liveRuns.first(where: { $0.key.instance == instance })?.key else { return true }
        guard let processes = await runtimes.of(old).processes(of: old) else { return false }
        return (try? await DispatchQueue.global().result { processes.owners(of: listeners).contains(.other) }) ?? false
    }
}

extension Preflight.Failure.Kind {
    /// The organisation lacks a permission. The engine shows the detail, as for any kind that it has no words for.
    fileprivate static let permission = Self(rawValue: "permission")
}

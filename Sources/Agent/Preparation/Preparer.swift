import AgentCore
import ComponentFiles
import Dispatch
import Isolation
import LaunchModel
import LocalNode
import Synchronization
import Waiting

/// Does the slow work before runs, each in a task of its own, and holds the results until the runs start.
final class Preparer: Sendable {
    let ports: PortClaims
    private let setup: RunSetup
    private let runtimes: Runtimes
    private let emit: @Sendable (Event) -> Void
    private let tasks = Mutex<[InstanceID: Task<Void, Never>]>([:])
    private let results = Mutex<[InstanceID: PreparedRun]>([:])

    private var context: NodeContext { setup.context }

    init(_ setup: RunSetup, runtimes: Runtimes, emit: @escaping @Sendable (Event) -> Void) {
        self.setup = setup
        self.runtimes = runtimes
        self.emit = emit
        ports = PortClaims(setup.context.configuration.portRange)
    }

    /// Begins a preparation. It emits one result, when it has stopped touching the instance's files.
    func begin(_ order: Preparation) {
        let instance = order.key.instance
        let task = Task {
            do {
                let run = try await prepare(order)
                results.withLock { $0[instance] = run }
                emit(.prepared(instance, ports: run.ports, image: run.image, address: run.seat?.address?.description))
            } catch {
                let reason = Redaction(of: instance, in: context.data).hiding("\(error)", limitBytes: 1_000)
                if !Task.isCancelled {
                    context.logger.warning("cannot prepare a run", metadata: order.key.metadata.with("error", reason))
                }
                emit(.preparationFailed(instance, reason))
            }
        }
        tasks.withLock { $0[instance] = task }
    }

    func cancel(_ instance: InstanceID) { tasks.withLock { $0[instance] }?.cancel() }

    /// Returns the run to create. A component that needs no preparation gets its directories now.
    func removeRun(_ key: RunKey, _ component: ComponentSpecification) throws(AgentError) -> PreparedRun {
        guard component.needsPreparation || setup.isolation != nil else {
            try TrialIsolation.check(key.instance, component, among: setup.parts)
            forget(key.instance)
            return try setup.begin(key, component)
        }
        guard let run = results.withLock({ $0.removeValue(forKey: key.instance) }), run.key == key else {
            throw AgentError("the run \(key) was not prepared")
        }
        return run
    }

    /// Frees the ports and the memory of an instance that is not being prepared.
    func forget(_ instance: InstanceID) {
        tasks.withLock { $0[instance] = nil }
        results.withLock { $0[instance] = nil }
        ports.release(instance)
    }

    func close() async {
        let all = tasks.withLock { Array($0.values) }
        for task in all { task.cancel() }
        for task in all { await task.value }
        ports.releaseAll()
    }

    private func prepare(_ order: Preparation) async throws -> PreparedRun {
        try TrialIsolation.check(order.key.instance, order.component, among: setup.parts)
        let runtime = try runtimes.of(order.component.kind)
        var secrets: [String: String] = [:]
        for secret in order.component.secretsToRead(for: order.key.instance) {
            secrets[secret.variable] = try await secret.read(for: order.key.instance.assembly, context.client)
        }
        let token = try await setup.isolation?.credentials.prepare(order.key)
        try Task.checkCancellation()
        let progress: PreparedRun.Progress = { [emit] in emit(.preparing(order.key, $0)) }
        // A volume's record ties the instance to this node, so the content must be there before the volume is opened.
        for case let volumes as any VolumeSeeding in setup.parts where order.seed != nil {
            let owner = try await DispatchQueue.global().result { try self.beginRun(order).owner }
            try await volumes.seed(order, owner: owner, progress: progress)
        }
        var run = try await DispatchQueue.global().result { [secrets] in
            try self.prepareNode(order, secrets, token: token)
        }
        for part in setup.parts { try await part.prepare(&run, progress: progress) }
        try await runtime.prepare(&run, progress: progress)
        if !run.exposedPorts.isEmpty {
            // Only now is it known which ports the image exposes.
            let exposed = run.exposedPorts.map { port in
                var specification = PortSpecification(name: "\(port)")
                specification.isUDP = port.isUDP
                return specification
            }
            let last = order.ports.merging(run.ports) { _, present in present }
            run.ports = try ports.assign((order.component.ports ?? []) + exposed, to: order.key.instance, last: last)
        }
        for case let names as NodeNames in setup.parts { try await names.admit(&run) }
        for case let walls as TrialIsolation in setup.parts { try await walls.admit(&run) }
        for case let network as NetworkService in setup.parts { try await network.admit(run) }
        for case let firewall as NodeFirewall in setup.parts { try await firewall.admit(run) }
        return run
    }

    private func beginRun(_ order: Preparation) throws -> PreparedRun {
        try setup.begin(order.key, order.component, organisation: order.organisation, permissions: order.permissions)
    }

    /// The blocking steps: directories, ports and volumes.
    private func prepareNode(_ order: Preparation, _ secrets: [String: String], token: String?) throws -> PreparedRun {
        let instance = order.key.instance
        var run = try beginRun(order)
        run.organisation = order.organisation
        let hidden = Array(secrets.values) + (token.map { [$0] } ?? [])
        if !hidden.isEmpty { try Redaction.save(hidden, of: instance, in: context.data) }
        run.variables.merge(secrets) { _, secret in secret }
        run.ports = try ports.assign(order.component.ports ?? [], to: instance, last: order.ports)
        let store = VolumeStore(data: context.data)
        for key in order.volumes {
            let sharer = VolumeStore.Sharer(of: key, instance, order.component)
            let record = try store.open(
                key, token: order.key.token, as: sharer, mayCreate: order.newVolumes.contains(key)
            ) {
                emit(.volumeOpened($0, $1))
            }
            guard record != nil else {
                throw AgentError(
                    "volume \(key.id.name) is missing from this node's disk; restore \(store.path(key)), or start "
                        + "empty with \"megam volumes rm \(key.id)\"")
            }
            let volume = order.component.volumes?.first { $0.name == key.id.name }
            // As with Docker, a container's programs can enter it under any of their users.
            if record?.bytes == 0, run.owner == nil, let volume, run.component.opensToAllUsers(volume) {
                try ComponentFile(store.path(key)).setMode(0o755)
            }
            // After a new permission, the sharers that still run as the assembly's user must keep their files.
            if sharer != nil, run.owner == nil, let user = run.limits?.assemblyUser,
                context.data.hasRun(as: user.uid, beside: instance)
            {
                run.limits?.assemblyUser = nil
            }
            // A file with a name outside the volume would keep its former owner.
            if let owner = run.owner, owner.isOfAssembly, try ComponentFile(store.path(key)).status.st_uid != owner.uid
            {
                try store.discard(store.stage(key, VolumeStore.mirror))
            }
            // A reader must not take the files from the user that writes them.
            if volume?.isReadOnly != true || run.limits?.isConfined == true { try run.takeOver(store.path(key)) }
            run.volumes[key.id.name] = store.path(key)
        }
        return run
    }
}

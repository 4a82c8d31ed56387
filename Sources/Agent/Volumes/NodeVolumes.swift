import AgentClient
import AgentCore
import Certificates
import EtcdClient
import FairShares
import GRPC
import Isolation
import LaunchModel
import LocalNode
import SecretRedaction
import Synchronization
import Trust

/// # NodeVolumes: the agent's service for backups, exports, imports and moves of volumes
///
/// ```
///   assignments ──▶ BackupWorker ──▶ Repository (restic) ──▶ S3
///          BackupAgenda, VolumeSnapshot    ▲   └──▶ RepositoryRelay ──▶ another node's RepositoryStore, or a voter's Bucket
///   a run's preparation ──▶ seed ────────┤
///   VolumeService ──▶ Transfers (tar) ◀──┘
///         └─────────▶ BucketArchives, for the ``ArchiveFront`` of any node
/// ```
///
/// Debian's restic and GNU tar read and write the files, as `Tool`s. New content is gathered beside a volume and takes its
/// place by a rename, and the former content stays as a volume of another name. A node without a component that has
/// `backup` runs no task here. docs/contributing/decisions/backups.md gives the reasons.
package final class NodeVolumes: AgentService {
    /// The functions of the agent that this service uses.
    package struct Services: Sendable {
        /// Reads a stored secret of an assembly.
        package var secret: @Sendable (_ name: String, _ assembly: String) async throws -> String
        /// Runs a command in a run, as `Runtime.check` does.
        package var command: @Sendable (RunKey, [String], Duration) async throws -> String?
        /// Finds a run's processes, as `Runtime.processes` does.
        package var processes: @Sendable (RunKey) async -> RunProcesses?
        /// Hides an instance's secrets, and the given ones, in a text and shortens it.
        package var hide: @Sendable (String, InstanceID, [String]) -> String
        /// Reports a volume's record as it is on the disk.
        package var report: @Sendable (VolumeKey, VolumeRecord?) -> Void

        package init(
            secret: @escaping @Sendable (String, String) async throws -> String,
            command: @escaping @Sendable (RunKey, [String], Duration) async throws -> String?,
            processes: @escaping @Sendable (RunKey) async -> RunProcesses?,
            hide: @escaping @Sendable (String, InstanceID, [String]) -> String,
            report: @escaping @Sendable (VolumeKey, VolumeRecord?) -> Void
        ) {
            self.secret = secret
            self.command = command
            self.processes = processes
            self.hide = hide
            self.report = report
        }
    }

    private struct Held {
        var token: Int64
        var assignment: Assignment
        var worker: Task<Void, Never>?
        /// When a person has last ordered a backup from this worker.
        var orderedAt: Timestamp?
    }

    let context: NodeContext
    let services: Services
    let store: VolumeStore
    let transfers = Transfers()
    let copyRestores = CopyRestores()
    /// Each call holds a piece in memory.
    let calls = Shares(each: 64, assured: 4)
    /// Each holds a pack from the bucket in memory. A read without a slot gets one piece.
    let longReads = Shares(each: 6, assured: 0)
    /// nil in an open cluster.
    let isolation: Isolation?
    private let held = Mutex<[InstanceID: Held]>([:])

    package init(_ context: NodeContext, services: Services, isolation: Isolation?) {
        self.context = context
        self.services = services
        self.isolation = isolation
        store = VolumeStore(data: context.data)
        store.abandonStages()
        RepositoryCache.removeAbandoned(in: context.data.path)
    }

    /// The instances of trial copies whose volumes cannot be filled.
    package var restoreFaults: [InstanceID: TrialObservation.RestoreFault] { copyRestores.faults }

    /// Takes the assignments that have changed, or all of them.
    package func receive(_ wishes: [InstanceID: DesiredInstance], areAll: Bool) {
        held.withLock { held in
            for instance in Set(wishes.keys).union(areAll ? Array(held.keys) : []) {
                let old = held[instance]
                guard case .assigned(let token, let new) = wishes[instance], new.component.hasVolumes else {
                    held.removeValue(forKey: instance)?.worker?.cancel()
                    copyRestores.forget(instance)
                    continue
                }
                held[instance] = Held(token: token, assignment: new, worker: old?.worker)
                if let old, old.token == token, BackupWorker.worksAlike(old.assignment, new) {
                    held[instance]?.orderedAt = old.orderedAt
                    continue
                }
                held[instance]?.worker = replace(old?.worker, token, new, beginningWith: nil)
            }
        }
    }

    /// Begins a backup outside the schedule. One that is under way begins again.
    func backUp(_ instance: InstanceID, repairs: Bool) throws(AgentError) {
        let hasBegun = held.withLock { held in
            guard let old = held[instance], old.assignment.component.backup != nil else { return false }
            held[instance]?.orderedAt = .now
            held[instance]?.worker = replace(
                old.worker, old.token, old.assignment, beginningWith: repairs ? .repair : .backUp(isRetry: false))
            return true
        }
        if !hasBegun { throw AgentError("it has no assignment of \(instance) with `backup` yet; try again") }
    }

    /// Reads an instance's repository now, unless a backup does that, or is about to.
    func listBackups(of instance: InstanceID) throws {
        guard let assignment = assignment(of: instance) else { return }
        let keys = try assignment.component.volumeIDs(of: instance).map { try key($0.instance, $0.name) }
        let statuses: [BackupStatus] = keys.compactMap { store.find($0)?.backups }
        guard !statuses.contains(where: \.isRunning) else { return }
        let attemptedAt: Timestamp? = statuses.compactMap(\.attemptedAt).max()
        held.withLock { held in
            guard let old = held[instance] else { return }
            if let orderedAt = old.orderedAt, attemptedAt.map({ $0 < orderedAt }) ?? true { return }
            held[instance]?.worker = replace(old.worker, old.token, old.assignment, beginningWith: .look)
        }
    }

    private func replace(
        _ old: Task<Void, Never>?, _ token: Int64, _ assignment: Assignment, beginningWith step: BackupAgenda.Step?
    ) -> Task<Void, Never>? {
        old?.cancel()
        guard let backup = assignment.component.backup, assignment.instance.trial == nil,
            !assignment.component.backedUpVolumes(of: assignment.instance).isEmpty
        else { return old }
        let worker = BackupWorker(node: self, token: token, assignment: assignment, backup: backup)
        return Task {
            await old?.value
            await worker.run(beginningWith: step)
        }
    }

    package func run() async {
        if let settings = context.configuration.storeUpload {
            await StoreUploader(node: self, settings: settings).run()
        }
        // The stream never yields, so this waits for the cancellation without a timer.
        let (never, keeper) = AsyncStream.makeStream(of: Void.self)
        for await _ in never {}
        keeper.finish()
        let workers = held.withLock { exchange(&$0, with: [:]) }.values.compactMap(\.worker)
        for worker in workers { worker.cancel() }
        await transfers.close()
        for worker in workers { await worker.value }
    }

    package var methods: [RPCMethod] { VolumeLink.Method.allCases.map { RPCMethod(path: $0.rawValue) } }

    package func makeService(firstMethod: Int) -> (any RPCLoopService)? {
        VolumeService(self, firstMethod: firstMethod)
    }

    func key(_ instance: InstanceID, _ name: String) throws(AgentError) -> VolumeKey {
        guard let cluster = try context.data.readCluster()?.id else { throw AgentError("the node has no cluster yet") }
        return VolumeKey(cluster: cluster, .init(instance, name: name))
    }

    /// - Parameter component: a former name of its component, for the repository of that time.
    func owner(_ instance: InstanceID, formerly component: String? = nil) -> Repository.Owner {
        let keeper = instance.formerly(component)
        let assignment = assignment(of: instance)
        let bound = (assignment?.bound ?? [:]).values.flatMap { SecretInputs.values(among: $0) }
        return Repository.Owner(
            instance: keeper, organisation: context.tenants[instance]?.organisation, name: "\(keeper)",
            secretInputs: (assignment?.secretValues ?? []) + bound
        ) { [services] in try await services.secret($0, instance.assembly) }
    }

    /// Returns the assignments that mount a volume, in the order of their instances.
    func users(of id: VolumeRecord.ID) -> [Assignment] {
        held.withLock { $0.values.map(\.assignment) }.filter { $0.component.volumeIDs(of: $0.instance).contains(id) }
            .sorted { $0.instance < $1.instance }
    }

    /// Returns an instance whose run may write to a volume.
    func runner(in key: VolumeKey) -> InstanceID? {
        let isShared = store.find(key)?.user != nil
        return context.openRuns.keys.sorted().first { instance in
            guard isShared else { return instance == key.id.instance }
            guard instance.assembly == key.id.instance.assembly else { return false }
            let assignment =
                assignment(of: instance) ?? context.data.record(at: context.data.state(of: instance))?.assignment
            return assignment?.component.volumeIDs(of: instance).contains(key.id) ?? true
        }
    }

    func assignment(of instance: InstanceID) -> Assignment? { held.withLock { $0[instance]?.assignment } }
}

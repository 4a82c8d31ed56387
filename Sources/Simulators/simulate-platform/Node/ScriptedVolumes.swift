import AgentClient
import AgentCore
import LaunchModel
import LocalNode

@testable import StoreSimulation

/// A backup in the bucket.
struct Backup {
    let volume: VolumeRecord.ID
    let snapshot: BackupStatus.Snapshot
    var content: [UInt8]

    /// The content on which the application crashes.
    static let spoiled = Array("spoiled\n".utf8)
}

/// Stands in for restic and tar. The volumes and their notes are those of the real `VolumeStore`.
struct ScriptedVolumes: AgentService, VolumeSeeding {
    let context: NodeContext
    let machine: Machine
    let emit: @Sendable (Event) -> Void

    private var world: World { machine.world }
    private var store: VolumeStore { VolumeStore(data: context.data) }

    private func report(_ key: VolumeKey, _ record: VolumeRecord?) { emit(.volumeOpened(key, record)) }

    private func key(of id: VolumeRecord.ID) throws -> VolumeKey {
        VolumeKey(cluster: try context.data.readCluster()?.id ?? "", id)
    }

    // MARK: Backups

    func answer(_ call: VolumeCall) throws -> [UInt8] {
        let key = try key(of: VolumeRecord.ID(call.instance, name: Application.volumeName))
        switch call.action {
        case .lend: try store.lend(key, to: call.name)
        case .backUp: try backUp(key)
        default: preconditionFailure("the simulated agent does not serve \(call.action)")
        }
        return []
    }

    func prepare(_ run: inout PreparedRun, progress: @escaping PreparedRun.Progress) async throws {
        guard run.component.backup != nil else { return }
        try listBackups(of: key(of: VolumeRecord.ID(run.key.instance, name: Application.volumeName)))
    }

    private func backUp(_ key: VolumeKey) throws {
        guard let content = try readSmallFile("\(store.path(key))/\(Application.dataFile)") else {
            throw AgentError("\(key.id) has no data")
        }
        let time = BackupStatus.time(after: world.bucket.map(\.snapshot), at: .now)
        let snapshot = BackupStatus.Snapshot(id: "\(10_000_000 + world.bucket.count)", time: time)
        world.bucket.append(Backup(volume: key.id, snapshot: snapshot, content: content))
        world.timeline.count(.backups)
        try listBackups(of: key)
    }

    private func listBackups(of key: VolumeKey) throws {
        guard let token = store.find(key)?.token else { return }
        var status = BackupStatus(repository: Application.repository, since: .now)
        status.snapshots = world.bucket.filter { $0.volume == key.id }.map(\.snapshot).reversed()
        status.listedAt = .now
        try store.save(status, of: key, token: token, report: report)
    }

    // MARK: Restores and moves

    func fetch(_ seed: VolumeSeed, for instance: InstanceID, keeps: Bool, progress: PreparedRun.Progress) async throws {
        for source in seed.sources {
            try await Task.sleep(for: .microseconds(world.scheduler.random.between(.seconds(2), .seconds(8))))
            _ = try restore(key(of: VolumeRecord.ID(instance, name: source.volume)), source)
        }
    }

    func seed(_ order: Preparation, owner: ComponentUser?, progress: PreparedRun.Progress) async throws {
        guard let seed = order.seed else { return }
        if seed.undoes != nil { return try undo(order, by: seed) }
        for source in seed.sources {
            guard let key = order.volumes.first(where: { $0.id.name == source.volume }),
                store.awaits(seed, key, under: order.key.token)
            else { continue }
            let content = try source.node.map { try copy(key, from: world.machine($0)) } ?? restore(key, source)
            try await Task.sleep(for: .microseconds(world.scheduler.random.below(.seconds(8))))
            try removeIfPresent(store.stage(key, VolumeStore.partial))
            let stage = try store.makeStage(key, VolumeStore.partial)
            try makeDirectory("\(stage)/data", mode: 0o700)
            try replaceFile("\(stage)/data/\(Application.dataFile)", content)
            let original = source.node.flatMap { node in
                source.token.map { VolumeRecord.Original(node: node, token: $0) }
            }
            let (isCopy, size) = (key.id.instance.trial != nil, FolderSize(files: 1, bytes: Int64(content.count)))
            try store.replace(
                key, by: stage, token: order.key.token, copyOf: original, restored: isCopy ? size : nil,
                filling: seed.filling(by: source, under: order.key.token), report: report)
            world.timeline.count(source.node == nil ? .volumesRestored : .volumesCopied)
            world.timeline.note(machine.name, "\(key.id) is filled from \(source.node ?? "a backup")")
            if source.node == nil, !isCopy { world.checks.data.allowRestored(content) }
        }
    }

    private func undo(_ order: Preparation, by seed: VolumeSeed) throws {
        for key in order.volumes where store.awaits(seed, key, under: order.key.token) {
            try store.undo(key, by: seed, token: order.key.token, as: nil, report: report)
            world.timeline.count(.restoresUndone)
            world.timeline.note(machine.name, "\(key.id) has its former data")
            world.checks.data.allowReturn()
        }
    }

    private func restore(_ key: VolumeKey, _ source: VolumeSeed.Source) throws -> [UInt8] {
        let limit = source.newest == nil ? source.snapshot?.time : source.newest?.upTo
        let saved = VolumeRecord.ID(source.saver ?? key.id.instance, name: key.id.name)
        guard
            let backup = world.bucket.last(where: {
                $0.volume == saved && $0.snapshot.time <= limit ?? $0.snapshot.time
            })
        else { throw AgentError("\(key.id) has no backup") }
        return backup.content
    }

    private func copy(_ key: VolumeKey, from origin: Machine) throws -> [UInt8] {
        guard world.network.joins(machine, origin), let data = origin.lockedDirectory else {
            throw AgentError("\(origin.name) cannot be reached")
        }
        let volumes = VolumeStore(data: data)
        guard volumes.borrower(of: key) == machine.name else {
            throw AgentError("\(origin.name) has not lent \(key.id)")
        }
        return try readSmallFile("\(volumes.path(key))/\(Application.dataFile)") ?? []
    }
}

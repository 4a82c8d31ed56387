import AgentCore
import EtcdClient
import Glibc
import LaunchModel
import LocalNode
import Waiting

/// Fetches a restore's backups into stages beside the volumes, while the instance runs on its present data.
extension NodeVolumes {
    /// The pause between two checks of whether a restore still needs a fetched stage. The stage is deleted after two misses
    /// in a row, because it also looks unneeded for a moment between two assignments.
    private static let lookInterval: Duration = .seconds(60)

    package func fetch(_ seed: VolumeSeed, for instance: InstanceID, keeps: Bool, progress: PreparedRun.Progress)
        async throws
    {
        guard let assignment = assignment(of: instance) else { throw AgentError("\(instance) is not on this node") }
        for source in seed.sources {
            let id: VolumeRecord.ID = assignment.component.volumeID(source.volume, of: instance)
            guard assignment.component.volumeIDs(of: instance).contains(id) else { continue }
            let key: VolumeKey = try key(id.instance, id.name)
            guard let backup = source.backup ?? seed.backup, let stage = fetchedStage(of: source, for: key) else {
                continue
            }
            let saver = repositoryOwner(of: source, for: key, readBy: instance, of: assignment.organisation)
            guard keeps else {
                if store.find(key) != nil { try await readThrough(source, in: backup, of: saver, for: key, progress) }
                continue
            }
            // A cancelled attempt may still be ending. The volume's own lock stays free, so that a run can start meanwhile.
            try await volumeTurns.withLock([store.stage(key, Self.fetching)]) {
                // Skip a backup that is fetched already. Skip a volume that is missing on the disk too: nothing runs on it,
                // so fetching ahead would save no downtime.
                guard let record = store.find(key), access(stage, F_OK) != 0 else { return }
                try await requireRoom(for: source, beside: record)
                guard try await fetch(source, from: backup, of: saver, for: key, into: stage, progress) else { return }
                Task { await removeWhenUnwanted(stage, of: key, fetchedFor: instance) }
            }
        }
    }

    /// Returns the place of a source once it is fetched whole; nil if it names no backup. A new agent deletes such stages.
    func fetchedStage(of source: VolumeSeed.Source, for key: VolumeKey) -> String? {
        guard let id = source.snapshot?.id, Repository.isID(id) else { return nil }
        return store.stage(key, VolumeStore.partial + id.prefix(16))
    }

    private static let fetching: String = VolumeStore.partial + "fetching"

    /// The run still writes to this disk, so the backup must not fill it. Only the newest one has a known size.
    private func requireRoom(for source: VolumeSeed.Source, beside record: VolumeRecord) async throws {
        guard let measure = record.backups?.measure, measure.time == source.snapshot?.time else { return }
        let (needed, home) = (measure.saved.bytes, context.data.path)
        guard try await !blocking({ try RestoreChecks.leaves(.full, after: needed, at: home) }) else { return }
        throw AgentError(
            "it needs \(needed >> 20) MiB, which would fill the disk; free space, or choose another node by --to")
    }

    /// Returns false for a volume that was added after the chosen backup.
    private func fetch(
        _ source: VolumeSeed.Source, from backup: BackupSpecification, of saver: Repository.Owner, for key: VolumeKey,
        into stage: String, _ progress: PreparedRun.Progress
    ) async throws -> Bool {
        let limits = try await limits(forReading: key, callsOut: backup.callsOut)
        let folder: String = try await blocking { [store] in
            try removeIfPresent(store.stage(key, Self.fetching))
            return try store.makeStage(key, Self.fetching)
        }
        let outcome: Result<Bool, any Error>
        do {
            let isFound = try await restore(source, backup, of: saver, into: folder, under: limits, progress)
            try await Tool(words: ["sync", "-f", folder]).run()
            if isFound, rename(folder, stage) != 0 { throw AgentError(cannot: "rename", folder) }
            outcome = .success(isFound)
        } catch { outcome = .failure(error) }
        try? await blocking { try removeIfPresent(folder) }
        return try outcome.get()
    }

    private func readThrough(
        _ source: VolumeSeed.Source, in backup: BackupSpecification, of saver: Repository.Owner, for key: VolumeKey,
        _ progress: PreparedRun.Progress
    ) async throws {
        let limits = try await limits(forReading: key, callsOut: backup.callsOut)
        try await Repository.open(backup, of: saver, under: limits, on: self) { repository in
            guard let snapshot = try await repository.snapshot(for: source) else { return }
            progress("checking the backup of volume \(source.volume) of \(snapshot.time)")
            try await repository.readThrough(snapshot.id)
        }
    }

    /// A restore may be called off after its fetch.
    private func removeWhenUnwanted(_ stage: String, of key: VolumeKey, fetchedFor instance: InstanceID) async {
        let order = KeyRange.key(Preflight.ID(instance, on: context.configuration.nodeName).key)
        var wasWanted = true
        while (try? await Task.sleep(for: Self.lookInterval)) != nil, access(stage, F_OK) == 0 {
            guard let orders = try? await context.client.get(order) else { continue }
            let isWanted = orders.first != nil || users(of: key.id).contains { $0.seed?.sources.isEmpty == false }
            guard !exchange(&wasWanted, with: isWanted), !isWanted else { continue }
            // The lock keeps a later restore from taking a stage that is half deleted.
            try? await volumeTurns.withLock([store.path(key)]) {
                try await blocking { [store] in try store.discard(stage) }
            }
        }
    }
}

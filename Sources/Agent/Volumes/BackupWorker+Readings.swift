import Isolation
import LaunchModel

/// Keeps the statuses true to the repository: which backups it has, and whether they are whole.
extension BackupWorker {
    /// By volume.
    typealias Snapshots = [String: [BackupStatus.Snapshot]]

    /// Checks that the repository lacks no file. That reads its whole index, so it is left out while no name has changed.
    ///
    /// - Parameter checked: stands for the names at the last check that has passed.
    func checkFiles(of repository: Repository, unless checked: inout Int?) async throws(BackupStatus.Failure) {
        let names: Int = try await repository.fileNames().hashValue
        guard names != checked else { return }
        try await repository.verify(readsData: false)
        checked = names
    }

    /// Deletes the snapshots that lack data although the volumes were sent again, and notes them as lost.
    func giveUpDamagedSnapshots(in repository: Repository, _ statuses: inout Statuses)
        async throws(BackupStatus.Failure)
    {
        var damaged: [BackupStatus.Snapshot] = []
        for snapshot in try await repository.snapshots().values.joined()
        where try await !repository.isWhole(snapshot.id) {
            damaged.append(snapshot)
        }
        guard let newest = damaged.map(\.time).max() else { return }
        await change(&statuses) { $0.loss = BackupLoss(newest: newest, noticedAt: .now) }
        try await repository.forget(damaged.map(\.id), prunes: false)
        await note(try repository.snapshots(), &statuses)
    }

    /// Reads the repositories that the volumes had before their component was renamed. One that is gone has none.
    func formerSnapshots(under limits: ToolLimits) async throws -> Snapshots {
        var found: Snapshots = [:]
        for component in backup.formerComponents ?? [] {
            let owner = node.owner(instance, formerly: component)
            let listed = try? await Repository.open(backup, of: owner, under: limits, on: node) {
                try await $0.snapshots()
            }
            try Task.checkCancellation()
            for (volume, snapshots) in listed ?? [:] {
                for var snapshot in snapshots {
                    snapshot.formerComponent = component
                    found[volume, default: []].append(snapshot)
                }
            }
        }
        return found
    }

    /// Records a listing of the repository that was made before this attempt changed it.
    func see(_ own: Snapshots, _ inherited: Snapshots, _ statuses: inout Statuses) async {
        var seen = statuses
        for (index, (key, _)) in statuses.enumerated() {
            let listed = Self.newest(among: own[key.id.name, default: []] + inherited[key.id.name, default: []])
            BackupAgenda.see(listed, of: instance.component, in: &seen[index].status, at: .now)
        }
        guard seen.map(\.status) != statuses.map(\.status) else { return }
        statuses = seen
        await change(&statuses) { _ in }
    }

    /// Takes the reading after a backup and its pruning.
    func note(_ own: Snapshots, _ statuses: inout Statuses) async {
        for (index, (key, status)) in statuses.enumerated() {
            let inherited = status.snapshots.filter { $0.formerComponent != nil }
            statuses[index].status.snapshots = Self.newest(among: own[key.id.name, default: []] + inherited)
        }
        await change(&statuses) { $0.listedAt = .now }
    }

    private static func newest(among snapshots: [BackupStatus.Snapshot]) -> [BackupStatus.Snapshot] {
        Array(snapshots.sorted { $0.time > $1.time }.prefix(BackupStatus.mostSnapshots))
    }
}

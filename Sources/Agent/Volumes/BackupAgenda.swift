import LaunchModel
import Timetable

/// Decides when an instance is backed up. Due times that have passed while the agent was down lead to one backup.
struct BackupAgenda {
    enum Step: Equatable {
        /// Reads the repository. That shows a wrong password long before the first due time, and finds earlier backups.
        case list
        /// Reads the repository again between two backups, to confirm that they still exist. A failure does not count as a
        /// failed backup.
        case look
        case backUp(isRetry: Bool)
        /// Sends again what the repository has lost, and gives up the backups that still lack data. Only a person orders it.
        case repair
        case wait(until: Timestamp?)

        var backsUp: Bool { self == .repair || self == .backUp(isRetry: false) || self == .backUp(isRetry: true) }
    }

    private static let firstBackupMilliseconds: Int64 = 15 * 60_000
    private static let retryPausesSeconds: [Int64] = [10, 60, 600, 3_600]
    /// A backup is retried only if it has failed in one of these steps. A later step fails after the snapshot was made, and
    /// retries would add snapshots that push older ones out of `keep`.
    private static let retriedSteps = ["secrets", "repository", "before", "upload", "agent"]

    /// nil if the node does not know the time zone.
    let timetable: Timetable?
    /// The assembly is stopped, so its volumes do not change.
    let isStopped: Bool
    /// The first backup does not wait for its schedule, because no person will run one to see that it works.
    var beginsSoon = false

    func next(_ status: BackupStatus, at now: Timestamp) -> Step {
        var due = isStopped ? nil : timetable?.next(after: status.attemptedAt ?? status.since)
        if beginsSoon, status.attemptedAt == nil, status.snapshots.isEmpty {
            due = due.map { min($0, Timestamp(milliseconds: status.since.milliseconds + Self.firstBackupMilliseconds)) }
        }
        if let due, due <= now { return .backUp(isRetry: false) }
        let retry = isStopped && status.attemptedAt != nil ? nil : status.retryAt
        if let retry, retry <= now { return status.attemptedAt == nil ? .list : .backUp(isRetry: true) }
        return .wait(until: [due, retry].compactMap(\.self).min())
    }

    /// Returns the status to go on from, given the one on the disk. No attempt is under way.
    static func resume(_ stored: BackupStatus?, repository: String, at now: Timestamp) -> BackupStatus {
        guard var status = stored, status.repository == repository else {
            var fresh = BackupStatus(repository: repository, since: now)
            fresh.retryAt = now
            return fresh
        }
        if status.isRunning { end(&status, .init(step: "agent", detail: "it was interrupted"), at: now) }
        // A clock that was wrong must not hold backups up until it reaches that time again.
        let horizon = Timestamp(milliseconds: now.milliseconds + 2 * 3_600_000)
        if status.since > horizon { status.since = now }
        if status.attemptedAt ?? now > horizon { status.attemptedAt = now }
        return status
    }

    /// Records a listing of the repository that was made before this agent pruned it, and notes the snapshots that have
    /// vanished.
    static func see(
        _ listed: [BackupStatus.Snapshot], of saver: String, in status: inout BackupStatus, at now: Timestamp
    ) {
        let ids = Set(listed.map(\.id))
        var vanished = status.snapshots.filter { !ids.contains($0.id) && $0.formerComponent == nil }
        // A volume that has changed hands has its earlier backups in another repository.
        if status.listedAt == nil, status.saver != saver { (vanished, status.doubt) = ([], nil) }
        status.saver = saver
        // Another node or an interrupted attempt may have pruned, and pruning never deletes the newest snapshot. So a
        // missing snapshot counts as lost only if it is newer than all listed ones.
        if status.listedAt == nil || status.failure != nil || listed.count >= BackupStatus.mostSnapshots {
            vanished.removeAll { one in listed.contains { $0.time >= one.time } }
        }
        if let newest = vanished.map(\.time).max() { status.loss = BackupLoss(newest: newest, noticedAt: now) }
        // An unchanged list costs the store no write.
        if status.snapshots != listed || status.listedAt == nil { status.listedAt = now }
        status.snapshots = listed
        // A successful listing clears the doubt from a failed listing. The doubt from a failed check is cleared here only if
        // the repository is empty, because the damaged snapshots are gone then.
        if status.doubt?.isOfCheck == false || listed.isEmpty { status.doubt = nil }
    }

    /// Notes a failed reading or check, which leaves it open whether the backups can be restored.
    static func doubt(_ status: inout BackupStatus, after failure: BackupStatus.Failure) {
        if failure.isOfCheck || (status.doubt == nil && !status.snapshots.isEmpty) { status.doubt = failure }
    }

    /// Notes the end of an attempt.
    static func end(_ status: inout BackupStatus, _ failure: BackupStatus.Failure?, at now: Timestamp) {
        status.isRunning = false
        status.failure = failure
        status.retryAt = nil
        if failure == nil { status.failures = 0 }
        guard let failure else { return }
        if retriedSteps.contains(failure.step), retryPausesSeconds.indices.contains(status.failures) {
            status.retryAt = Timestamp(milliseconds: now.milliseconds + retryPausesSeconds[status.failures] * 1_000)
        }
        status.failures += 1
    }
}

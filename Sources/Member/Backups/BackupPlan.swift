/// Decides when a backup is due and which backups go. Times are seconds of the wall clock.
struct BackupPlan {
    var intervalSeconds: Int
    /// 0 keeps all.
    var keptCount: Int

    /// The time of the newest backup. Times in the future do not count, or a wrong clock could end all backups.
    func lastTime(of backups: [Backup], now: Int) -> Int? { backups.map(\.time).filter { $0 <= now }.max() }

    func secondsUntilDue(after backups: [Backup], now: Int) -> Int {
        lastTime(of: backups, now: now).map { max(0, $0 + intervalSeconds - now) } ?? 0
    }

    /// Returns the earlier backups that a good new one makes superfluous.
    func outdated(among earlier: [Backup], by new: Backup) -> [Backup] {
        guard keptCount > 0 else { return [] }
        // A higher revision means that the store has lost data since, and that backup may be the only copy of it.
        let covered = earlier.filter { $0.revision <= new.revision }
        return covered.sorted { ($0.revision, $0.time) < ($1.revision, $1.time) }.dropLast(keptCount - 1)
    }
}

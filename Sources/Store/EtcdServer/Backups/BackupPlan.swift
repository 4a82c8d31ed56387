/// Decides when a backup is due and which backups go.
///
/// The interval runs on the monotonic clock. The wall clock gives the files their names, and tells the age of a backup
/// that an earlier process has made.
struct BackupPlan {
    /// A moment on both clocks.
    struct Moment {
        /// Seconds since 1970.
        var wall: Int
        var uptime: Duration
    }

    let intervalSeconds: Int
    /// 0 keeps all.
    let keptCount: Int
    private var newest: (backup: Backup, uptime: Duration)?

    init(intervalSeconds: Int, keptCount: Int) {
        self.intervalSeconds = intervalSeconds
        self.keptCount = keptCount
    }

    /// Takes the newest backup from the folder's, unless the one that the plan knows is still there. Names in the future
    /// do not count, or a wrong clock could end all backups.
    mutating func found(_ backups: [Backup], at now: Moment) {
        if let newest, backups.contains(newest.backup) { return }
        let backup = backups.filter { $0.time <= now.wall }.max { $0.time < $1.time }
        newest = backup.map { ($0, now.uptime - .seconds(now.wall - $0.time)) }
    }

    /// Records a backup that was begun at this moment.
    mutating func made(_ backup: Backup, at start: Moment) { newest = (backup, start.uptime) }

    func timeUntilDue(at now: Moment) -> Duration {
        newest.map { max(.zero, $0.uptime + .seconds(intervalSeconds) - now.uptime) } ?? .zero
    }

    /// The time of the newest backup by the wall clock as it is set now, so that an alert sees its true age.
    func lastTime(at now: Moment) -> Int? {
        guard let newest else { return nil }
        let time = now.wall - Int((now.uptime - newest.uptime).components.seconds)
        // Rounding alone makes the two differ by a second.
        return abs(time - newest.backup.time) <= 2 ? newest.backup.time : time
    }

    /// Returns the earlier backups that a good new one makes superfluous.
    func outdated(among earlier: [Backup], by new: Backup) -> [Backup] {
        guard keptCount > 0 else { return [] }
        // A higher revision means that the store has lost data since, and that backup may be the only copy of it.
        // After the clock was set back, the new backup may have replaced a file of the same name.
        let covered = earlier.filter { $0.revision <= new.revision && $0 != new }
        // A backup whose name is in the future is older than those that were made since the clock was corrected.
        func rank(_ backup: Backup) -> (Int64, Int, Int) {
            (backup.revision, backup.time > new.time ? 0 : 1, backup.time)
        }
        return covered.sorted { rank($0) < rank($1) }.dropLast(keptCount - 1)
    }
}

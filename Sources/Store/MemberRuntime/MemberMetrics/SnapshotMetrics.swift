import Synchronization

/// The figures of snapshots for clients and of scheduled backups.
package final class SnapshotMetrics: Sendable {
    /// The snapshots that are being sent to clients. Each holds a view of the state.
    package let streams = Atomic<Int>(0)
    /// `etcd_disk_backend_snapshot_duration_seconds`: one observation per snapshot that a client has received whole.
    package let sent = DurationHistogram(firstBound: 10_000_000, boundCount: 17)
    /// `etcd_snap_db_save_total_duration_seconds`: one observation per state that was received from a leader.
    package let received = DurationHistogram(firstBound: 100_000_000, boundCount: 10)
    /// The figures of backups are shown only if this is true.
    package let makesBackups = Atomic<Bool>(false)
    package let backups = Atomic<Int>(0)
    package let backupFailures = Atomic<Int>(0)
    /// The time of the newest backup in seconds since 1970; 0 for none.
    package let lastBackupTime = Atomic<Int>(0)
}

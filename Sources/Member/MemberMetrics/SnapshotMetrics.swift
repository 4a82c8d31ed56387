import Synchronization

/// The figures of snapshots for clients and of scheduled backups.
package final class SnapshotMetrics: Sendable {
    /// The snapshots that are being sent to clients. Each holds a view of the state.
    package let streams = Atomic<Int>(0)
    /// The other figures are shown only if this is true.
    package let makesBackups = Atomic<Bool>(false)
    package let backups = Atomic<Int>(0)
    package let backupFailures = Atomic<Int>(0)
    /// The time of the newest backup in seconds since 1970; 0 for none.
    package let lastBackupTime = Atomic<Int>(0)
}

/// Snapshot files: a store's revisions and leases, for backups and for moving between gulpd and etcd.
///
/// There is one format, etcd's: a bbolt file and then its SHA-256 (docs/contributing/decisions/storage.md).
///
///     a member's state ─► SnapshotSource ─► bytes ─► PartialSnapshot ─► a file
///     a file ─► SnapshotFile ─► SnapshotSummary
///                    └────────► Restoration ─► the data directory of a member of a new cluster
///     a directory of `etcdutl snapshot restore` ─► EtcdConversion ─► RestoredLog, Restoration ─► the same
///
/// No step holds more than a few pages in memory, and a file is checked whole before anything is made from it. All
/// calls wait for the disk. The state that a leader sends to a follower is another matter: see `Storage`.

/// A refusal in words for the operator.
package struct SnapshotError: Error, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }
}

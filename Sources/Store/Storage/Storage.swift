/// A member's disk: the Raft log and the state's history, and what ties them together.
///
///     <data-dir>/member/
///         lock          held by the living process (its number inside)
///         identity      format, cluster and member id; written last, so that a half-made directory shows
///         witness       how far the log had been synced, rewritten after each sync
///         log/          RaftLog: files of our own, every write synced   (--wal-dir moves it)
///         state/000001/ StateDatabase: a RocksDB database written without a log of its own; the Raft log replays it
///
/// Guarantees: `RaftLog.append` returns when its entries are on the disk. An open returns all acknowledged data, or
/// fails: the log's records carry checksums and follow each other by number and checksum, RocksDB's list of its files
/// is scanned before it sees it, since its recovery drops data silently after several kinds of damage, and a note
/// beside the log witnesses how far it once reached. An open that fails leaves every file as it was. `StateDatabase`
/// comes back from a crash at the end of some batch, with the applied index, term and membership of that same batch.
/// Snapshots go in and out as streams of checked chunks, and are installed by one rename.
///
/// The formats, the rules for crashes, and what becomes of each kind of damage: docs/contributing/storage.md.
///
/// The caller decides which entries to write, when to trim, and what a record means. No decision about
/// consensus is made here.

/// A failure of a member's disk, in words for its operator: what happened, on what, and what to do.
public struct StorageError: Error, Sendable, CustomStringConvertible {
    public enum Kind: Sendable {
        /// Bytes on the disk are not what was written.
        case corruption
        /// The log or the state ends before something that is known to have been acknowledged.
        case missingEntries
        /// Another process uses the directory.
        case locked
        /// The directory was made by a version this one cannot read, or is not a member's at all.
        case unknownFormat
        /// A snapshot's stream does not check.
        case damagedSnapshot
        /// The operating system refused.
        case system
    }
    public let kind: Kind
    /// The file or directory concerned.
    public let path: String
    public let description: String
    /// Whether the data itself is harmed, as opposed to a setting that may point to the wrong place.
    public let isDamage: Bool

    /// The advice for a directory that has lost data.
    package static let adviceAfterLoss =
        "remove this member and add it again (gulpctl member remove, member add; see members.md); at its next start it joins again and keeps the old files"

    init(_ kind: Kind, _ path: String, _ description: String, mayBeMisplaced: Bool = false) {
        isDamage = (kind == .corruption || kind == .missingEntries) && !mayBeMisplaced
        self.kind = kind
        self.path = path
        self.description = description
    }

    /// A file that is not what was written, found before anything was changed.
    static func damaged(_ path: String, _ what: String) -> StorageError {
        StorageError(
            .corruption, path,
            "\(path) is damaged: \(what); nothing was changed. Restore the file if it can be; else \(adviceAfterLoss)")
    }
}

import Raft
import StateMachine

/// The open database of a state: reads that are safe from any thread, shared by its writer and all its readers.
public final class StateFiles: Sendable {
    let database: Database
    /// The directory, one of the state's generations.
    public var path: String { database.path }

    /// Compaction keeps up with one writer on few cores; the write buffer bounds memory and the flush's burst. It grows in small blocks, so that
    /// `size` does not count a megabyte for a few records.
    ///
    /// Records of 8 KiB or more go to blob files, which merges leave alone: docs/contributing/decisions/storage.md.
    ///
    /// RocksDB logs nothing: Debian builds it with assertions, and one aborts the process when a full disk has refused a line.
    /// Its errors reach the member's log through the calls that fail.
    private static let settings = """
        compression=kNoCompression;allow_concurrent_memtable_write=false;write_buffer_size=33554432;arena_block_size=65536;\
        max_write_buffer_number=4;keep_log_file_num=4;info_log_level=HEADER_LEVEL;paranoid_checks=true;\
        memtable_insert_with_hint_prefix_extractor=fixed:1;level0_file_num_compaction_trigger=8;\
        max_background_jobs=2;bytes_per_sync=1048576;target_file_size_base=67108864;\
        enable_blob_files=true;min_blob_size=8192;blob_garbage_collection_age_cutoff=1;\
        block_based_table_factory={block_cache=16777216;block_size=4096;format_version=5}
        """

    /// Opens the state at `path`, made if missing. A state that is only being received need not be flushed when it
    /// is closed.
    init(path: String, access: Database.Access = .readWrite, flushesWhenClosed: Bool = true) throws {
        let settings = Self.settings + (flushesWhenClosed ? "" : ";avoid_flush_during_shutdown=true")
        var options = Database.Options(settings: settings, access: access)
        // End a table where the keys' first byte changes. The append-only history then shares no table with the applied
        // mark, which every flush rewrites, so later merges skip the history. A lower limit would make too many files, each
        // of which takes a file descriptor.
        options.leastPartitionBytes = 8 << 20
        database = try openDatabase(path, options: options, named: "state")
    }

    /// The applied mark as committed; index 0 in a fresh state.
    public func applied() throws -> AppliedMark { try mark(StateFormat.markKey) ?? AppliedMark() }

    /// Whether nothing was ever committed here. A member's state has a mark from its making on.
    func isBlank() throws -> Bool { try mark(StateFormat.markKey) == nil }

    /// The applied mark as a crash would leave it.
    public func durableApplied() throws -> AppliedMark {
        try mark(StateFormat.markKey, tier: .persisted) ?? AppliedMark()
    }

    /// The mark of the snapshot that the state was installed from; nil in one that grew from nothing.
    func installed() throws -> AppliedMark? { try mark(StateFormat.installedKey) }

    /// Bytes on disk and in memory that the state takes.
    ///
    /// It leaves out replaced files that a backup or a read still holds. They go by themselves, and no user could free them.
    public var size: Int {
        property("live-sst-files-size") + property("live-blob-file-size") + property("cur-size-all-mem-tables")
    }

    /// About how many records the files hold.
    public var recordCount: Int { property("estimate-num-keys") }

    /// The number of readers and snapshots that are open.
    public var viewCount: Int { property("num-snapshots") }

    func property(_ name: String) -> Int { Int(database.integerProperty("rocksdb." + name) ?? 0) }

    /// - Parameter snapshot: the moment to read at, if not now; so below.
    func record(_ key: HistoryKey, of snapshot: Snapshot? = nil) throws -> [UInt8]? {
        try reading {
            try key.withBytes { bytes in
                try database.get(bytes, of: snapshot) { value in try value.map { [UInt8](try content($0)) } }
            }
        }
    }

    /// The records of several puts, in the order of `revisions`. The files hold records in the order of their
    /// revisions, so keys that were written together are a few cursor steps apart.
    func records(at revisions: [Revision], of snapshot: Snapshot? = nil) throws -> [[UInt8]?] {
        guard revisions.count > 4, let first = revisions.min(), let last = revisions.max() else {
            return try revisions.map { try record(HistoryKey($0, tombstone: false), of: snapshot) }
        }
        // Many records that lie close together need most of the blocks between them, so one read fetches several blocks.
        // A hundred records are too few to pay for the blocks that are read in vain.
        let isDense = revisions.count >= 256 && last.main - first.main <= 8 * Int64(revisions.count)
        var records = [[UInt8]?](repeating: nil, count: revisions.count)
        var cursor = database.cursor(
            from: HistoryKey(first, tombstone: false).bytes, to: HistoryKey(last, tombstone: false).bytes + [0],
            of: snapshot, readBytes: isDense ? 32 << 10 : 0)
        var isInside = try reading { try cursor.advance() }
        for place in revisions.indices.sorted(by: { revisions[$0] < revisions[$1] }) {
            let wanted = HistoryKey(revisions[place], tombstone: false)
            var steps = 0
            var previous: Int64?
            while isInside {
                let found = try cursor.withEntry { key, value in
                    guard let key = HistoryKey(key) else { throw damaged("a key of its history is malformed") }
                    if key == wanted { records[place] = [UInt8](try content(value)) }
                    return key
                }
                if found >= wanted { break }
                steps += 1
                // Seek if the wanted record is more than eight steps away, because a seek costs about eight steps.
                // Compactions leave gaps, so the last step's distance in revisions estimates the next ones.
                let stride = previous.map { max(1, found.revision.main - $0) } ?? 8
                let isFar = steps > 8 || (wanted.revision.main - found.revision.main) / stride > 8
                previous = found.revision.main
                isInside = try reading {
                    try isFar ? wanted.withBytes { try cursor.seek($0) } : cursor.advance()
                }
            }
        }
        return records
    }

    /// The block cache is left to ranges of keys.
    func scan(
        from first: Revision, through last: Revision, of snapshot: Snapshot? = nil,
        _ body: (_ key: HistoryKey, _ record: UnsafeRawBufferPointer) throws -> Bool
    ) throws {
        guard first <= last else { return }
        // The smallest key after everything at `last`.
        let end = HistoryKey(last, tombstone: true).bytes + [0]
        // Only a long scan gains by large reads, because each file that it touches costs one.
        var cursor = database.cursor(
            from: HistoryKey(first, tombstone: false).bytes, to: end, of: snapshot, fillCache: false,
            readBytes: last.main - max(0, first.main) > 20_000 ? 256 << 10 : 0)
        while try reading({ try cursor.advance() }) {
            let goesOn = try cursor.withEntry { key, value in
                guard let key = HistoryKey(key) else { throw damaged("a key of its history is malformed") }
                return try body(key, try content(value))
            }
            if !goesOn { return }
        }
    }

    func readNote(_ key: [UInt8]) throws -> [UInt8]? {
        try reading {
            try StateFormat.noteKey(key).withUnsafeBytes { key in
                try database.get(key) { value in try value.map { [UInt8](try content($0)) } }
            }
        }
    }

    func scanNotes(
        prefix: [UInt8], of snapshot: Snapshot? = nil, _ body: (_ key: [UInt8], _ value: [UInt8]) throws -> Bool
    ) throws {
        let prefix = StateFormat.noteKey(prefix)
        var cursor = database.cursor(from: prefix, to: StateFormat.end(ofPrefix: prefix), of: snapshot)
        while try reading({ try cursor.advance() }) {
            let goesOn = try cursor.withEntry { key, value in
                try body([UInt8](key.dropFirst()), [UInt8](try content(value)))
            }
            if !goesOn { return }
        }
    }

    /// Reads everything, in order, and checks each key's and value's form.
    func readAll(_ body: (_ isEvent: Bool) -> Void) throws {
        var cursor = database.cursor(from: [], to: [0xff], fillCache: false)
        while try reading({ try cursor.advance() }) {
            try cursor.withEntry { key, value in
                _ = try content(value)
                switch key.first {
                case StateFormat.historyPrefix:
                    guard HistoryKey(key) != nil else { throw damaged("a key of its history is malformed") }
                    body(true)
                case StateFormat.notePrefix:
                    body(false)
                default:
                    guard key.elementsEqual(StateFormat.markKey) || key.elementsEqual(StateFormat.installedKey) else {
                        throw damaged("it has a key of no known kind")
                    }
                }
            }
        }
    }

    private func mark(_ key: [UInt8], tier: Database.ReadTier = .all) throws -> AppliedMark? {
        try reading {
            try key.withUnsafeBytes { key in
                try database.get(key, tier: tier) { value in
                    guard let value else { return nil }
                    guard let mark = AppliedMark(decoding: try content(value)) else {
                        throw damaged("a mark of it is malformed")
                    }
                    return mark
                }
            }
        }
    }

    /// RocksDB's errors, with what to do.
    private func reading<Result>(_ body: () throws -> Result) throws -> Result {
        do { return try body() } catch let error as RocksDBError { throw StorageError(reading: "state", error) }
    }

    /// A stored value without its format byte.
    private func content(_ value: UnsafeRawBufferPointer) throws -> UnsafeRawBufferPointer {
        guard let format = value.first else { throw damaged("a value is empty") }
        guard format == StateFormat.version else {
            throw StorageError(
                .unknownFormat, path,
                "the state in \(path) has a value of format \(format); it was written by a newer version, which must be run on it"
            )
        }
        return UnsafeRawBufferPointer(rebasing: value.dropFirst())
    }

    private func damaged(_ what: String) -> StorageError {
        StorageError(
            .corruption, path,
            "the state in \(path) is damaged: \(what); \(StorageError.adviceAfterLoss)")
    }
}

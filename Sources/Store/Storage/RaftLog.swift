import Glibc
import Raft
import Synchronization

/// A log's content when it was opened.
public struct RecoveredLog: Sendable {
    public var hardState = HardState()
    /// The entry before `entries[0]`: the last one trimmed, or a snapshot's. (0, 0) in a log that was never trimmed.
    public var base: (index: LogIndex, term: Term) = (.zero, .zero)
    /// Contiguous, from `base.index + 1`.
    public var entries: [Entry] = []
    /// The value that `setMetadata` stored, if any. It identifies the log's owner.
    public var metadata: [UInt8]?
    /// Sentences for the operator about what was repaired, such as a torn record that was dropped.
    public var notices: [String] = []

    public var last: (index: LogIndex, term: Term) { entries.last.map { ($0.index, $0.term) } ?? base }
}

/// The Raft log on disk: files of a fixed size, written one after the other (`LogSegment`), in which each append is one record
/// (`LogRecord`) and one `fdatasync`.
///
/// Belongs to the log thread: its calls are made one after another, and block for the disk. The lock inside only
/// keeps that rule's violation from being a data race; it is never contended.
public final class RaftLog: Sendable {
    /// Whether an append waits for the disk.
    package enum Durability: Sendable {
        case synced
        /// Breaks the log's promise on purpose, for the test that shows why the sync is there: what was
        /// acknowledged is lost when the machine stops.
        case unsynced
    }

    /// How large a file of the log is, unless one record is larger.
    package static let segmentSize = 16 << 20

    private let contents: Mutex<Contents>
    private let supply: LogFileSupply

    /// Opens the log in a directory, made if missing, and returns all that it holds.
    ///
    /// Throws `StorageError` when the files are damaged anywhere but in a torn last write, or hold less than they
    /// once did, and then leaves them as they were.
    package static func open(
        directory: String, durability: Durability = .synced, segmentSize: Int = segmentSize
    ) throws -> (RaftLog, RecoveredLog) {
        let files = LogFiles(directory)
        let reading = try LogReading(files)
        if reading.isNew { try files.refuseIfMissed(files.witness()) }
        var recovered = reading.recovered
        recovered.notices = try reading.notices(comparedWith: files.witness())
        let log = RaftLog(files, reading, durability: durability, segmentSize: segmentSize)
        recovered.notices = try log.begin() + recovered.notices
        return (log, recovered)
    }

    /// Continues the log after the records that were read. No file changes before the first write or `begin`.
    init(_ files: LogFiles, _ reading: LogReading, durability: Durability, segmentSize: Int) {
        supply = LogFileSupply(
            directory: files.records, last: reading.segments.last?.number ?? 0, size: segmentSize)
        contents = Mutex(Contents(files, reading, supply, durability: durability))
    }

    /// Takes the witness note into use, once the opening is finished. Answers what to tell the operator of a repair.
    func begin() throws -> [String] { try contents.withLock { try $0.begin() } }

    /// Makes the hard state and the entries durable, in one synced write. Entries are contiguous, follow the base,
    /// and leave no gap; those at or before the last index replace it and everything after. An error is the disk's:
    /// what is stored is unknown then, and the log is not to be used again.
    ///
    /// - Parameter witnessed: false to leave the witness note for later, when others have been told: see `noteWitness`.
    public func append(hardState: HardState?, entries: [Entry], witnessed: Bool = true) throws {
        try contents.withLock {
            try $0.append(hardState: hardState, entries: entries)
            if witnessed { try $0.noteWitness() }
        }
    }

    /// Makes the witness note say how far the log has been synced by now. It may always be behind.
    public func noteWitness() throws { try contents.withLock { try $0.noteWitness() } }

    /// Forgets the entries up to and including `index`, which the log holds. The state must have them durably.
    public func truncatePrefix(upTo index: LogIndex) throws {
        try contents.withLock { try $0.truncatePrefix(upTo: index) }
    }

    /// Empties the log, which from now on begins after a snapshot's (index, term).
    public func reset(toSnapshot index: LogIndex, term: Term) throws {
        try contents.withLock {
            try $0.write(LogRecord(base: LogRecord.Position(index: index, term: term), isReset: true))
            try $0.noteWitness()
            $0.letGo()
        }
    }

    /// Forgets the entries up to `index`, and deletes every file that has held one. The state must have them durably.
    /// Call it before the first append.
    ///
    /// - Parameter later: all entries after `index`, which move to a new file.
    func erase(upTo index: LogIndex, keeping later: [Entry]) throws {
        try contents.withLock { try $0.erase(upTo: index, keeping: later) }
    }

    /// Stores a note about whose log this is, durably.
    public func setMetadata(_ metadata: [UInt8]) throws {
        try contents.withLock {
            try $0.write(LogRecord(metadata: metadata))
            try $0.noteWitness()
        }
    }

    /// Whether `prepareFiles` has something to do. Reading this resets it.
    public var wantsFiles: Bool { supply.wantsWork }

    /// Prepares the log's next file. Call it from another thread than the log's. If it is not called in time, an append
    /// prepares the file itself, and is delayed by that.
    public func prepareFiles() throws { try supply.work() }

    /// How many bytes have been written since the opening.
    public var writtenBytes: UInt64 { contents.withLock { $0.writtenBytes } }

    /// How long the last record took to write, without its sync.
    public var lastWriteDuration: Duration { contents.withLock { $0.lastWriteDuration } }
}

/// The log's files, of which the newest is written to.
private struct Contents {
    private let files: LogFiles
    private let supply: LogFileSupply
    private let isSynced: Bool
    private var outline: LogOutline
    /// Oldest first.
    private var segments: [LogSegment]
    /// The newest file, where its next record goes, and what its checksums begin with.
    private var file: LogFile?
    private var end: Int
    private var salt: LogSalt
    /// The torn record to repair before the next write, and the tail to write again.
    private var torn: LogReading.TornRecord?
    private var tail: LogTailBytes?
    /// The error of the first write or sync that failed. After it the disk's content is unknown, and a later sync would
    /// prove nothing.
    private var failure: (any Error)?
    /// Describes the repairs for the operator.
    private var notices: [String] = []
    private let unused: [String]
    private var witnessFile: WitnessFile?
    private var buffer: [UInt8] = []
    private(set) var writtenBytes: UInt64 = 0
    private(set) var lastWriteDuration = Duration.zero

    /// These zeros are written after each record, and mark the end of the log.
    private static let zeros = [UInt8](repeating: 0, count: LogRecord.headerSize)
    /// A buffer that an unusually large record needed is not kept.
    private static let largestBuffer = 8 << 20

    init(_ files: LogFiles, _ reading: LogReading, _ supply: LogFileSupply, durability: RaftLog.Durability) {
        self.files = files
        self.supply = supply
        isSynced = durability == .synced
        outline = reading.outline
        segments = reading.segments
        end = reading.end
        salt = reading.salt
        torn = reading.torn
        tail = reading.tail
        unused = reading.unused
    }

    // MARK: Beginning

    /// Prepares the log for writes, makes all records that were read durable, and then updates the witness note.
    mutating func begin() throws -> [String] {
        try prepare()
        let witness = try WitnessFile(path: files.witnessPath)
        if outline.mark.sequence > 0 { try witness.write(WitnessNote(outline)) }
        try witness.sync()
        if files.formerWitnessPath != files.witnessPath { try Files.remove(files.formerWitnessPath) }
        witnessFile = witness
        return notices
    }

    /// Opens the newest file, cuts off a torn record, and makes the last whole one durable.
    private mutating func prepare() throws {
        guard file == nil else { return }
        try Files.makeDirectory(files.records)
        try supply.begin(with: unused)
        guard let newest = segments.last else { return try beginFile(withRoomFor: 0) }
        let file = try LogFile(newest.path)
        if let torn {
            let kept = files.damaged + "/" + Files.name(of: torn.path)
            try Files.remove(files.damaged)
            try Files.makeDirectory(files.damaged)
            try Files.write(Files.read(torn.path), to: kept)
            try Files.sync(files.damaged)
            notices = [torn.notice(kept: kept)]
        }
        if let tail { try file.write(tail.bytes + Self.zeros.prefix(newest.size - end), at: tail.offset) }
        if isSynced { try file.sync() }
        torn = nil
        tail = nil
        self.file = file
    }

    // MARK: Writing

    mutating func append(hardState: HardState?, entries: [Entry]) throws {
        guard hardState != nil || !entries.isEmpty else { return }
        if let first = entries.first, let last = entries.last {
            let end = outline.last.index
            precondition(first.index > outline.base.index, "entry \(first.index.rawValue) is before the log's start")
            precondition(first.index.rawValue <= end.rawValue + 1, "entry \(first.index.rawValue) leaves a gap")
            precondition(
                last.index.rawValue - first.index.rawValue == UInt64(entries.count - 1),
                "the entries are not contiguous")
        }
        try write(LogRecord(hardState: hardState, entries: entries))
    }

    mutating func truncatePrefix(upTo index: LogIndex) throws {
        guard index > outline.base.index else { return }
        let last = outline.last.index
        precondition(index <= last, "cannot trim to \(index.rawValue), past the log's end \(last.rawValue)")
        try write(LogRecord(base: LogRecord.Position(index: index, term: outline.term(at: index))))
        try noteWitness()
        letGo()
    }

    mutating func erase(upTo index: LogIndex, keeping later: [Entry]) throws {
        // A file that is used again keeps its old bytes, so the next one must be made anew.
        try supply.removeSpareFiles()
        try beginFile(withRoomFor: 0)
        // This must be one record, because an append replaces all entries after its first.
        try append(hardState: nil, entries: later)
        try truncatePrefix(upTo: index)
        try noteWitness()
        letGo()
        try supply.removeSpareFiles()
        try Files.remove(files.damaged)
    }

    /// One record, durable when this returns. After a failure all others fail, too.
    mutating func write(_ record: LogRecord) throws {
        if let failure { throw failure }
        do {
            try prepare()
            if end + record.size > segments[segments.count - 1].size { try beginFile(withRoomFor: record.size) }
            try put(record, into: file)
        } catch {
            failure = error
            throw error
        }
        segments.updateLastIndexes(after: record, last: outline.last.index)
    }

    func noteWitness() throws { try witnessFile?.write(WitnessNote(outline)) }

    private mutating func put(_ record: LogRecord, into file: LogFile?, after header: [UInt8] = []) throws {
        buffer.removeAll(keepingCapacity: true)
        buffer.append(contentsOf: header)
        let mark = record.encode(into: &buffer, after: outline.mark, salt: salt)
        let size = buffer.count
        buffer.append(contentsOf: Self.zeros.prefix(segments[segments.count - 1].size - end - size))
        let start = ContinuousClock.now
        try file?.write(buffer, at: end)
        lastWriteDuration = .now - start
        if isSynced { try file?.sync() }
        writtenBytes += UInt64(size)
        let half = segments[segments.count - 1].size / 2
        if end <= half, end + size > half { supply.wantNext() }
        end += size
        if record.end == nil { outline.apply(record, mark) } else { outline.mark = mark }
        if buffer.capacity > Self.largestBuffer { buffer = [] }
    }

    // MARK: Files

    private mutating func beginFile(withRoomFor size: Int) throws {
        let summary = outline.summary
        var (segment, file) = try supply.claimNextFile(
            withRoomFor: LogSegment.Header.size + summary.size + size + Self.zeros.count)
        segment.last = outline.last.index
        segments.append(segment)
        salt = LogSalt(UInt64.random(in: 1 ... .max))
        // Write the header and the summary record together. Both fit one sector, so a crash leaves both or neither.
        let header = LogSegment.Header(number: segment.number, salt: salt, predecessor: outline.mark)
        end = 0
        try put(summary, into: file, after: header.encoded)
        self.file = file
    }

    /// Lets go of the files whose entries have all been trimmed.
    mutating func letGo() {
        let kept = segments.dropLast().firstIndex { $0.last > outline.base.index } ?? segments.count - 1
        guard kept > 0 else { return }
        supply.takeBack([LogSegment](segments[..<kept]))
        segments.removeFirst(kept)
    }
}

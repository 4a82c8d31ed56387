/// A state as it is stored on a disk, or sent as a snapshot.
struct StateImage {
    var history = MemoryHistory()
    var applied = LogIndex.zero
    var term = Term.zero
    var configuration = ConfState()
    /// It came as a snapshot: the log need not lead to it.
    var isInstalled = false
}

/// Why a member ends itself, or does not start. An operator sees the reason, and the cluster goes on without it.
enum MemberStop: Error {
    case diskFull
    case readFailed
    /// The bytes read differ from the bytes written. Such a member is removed, and comes back as another with an empty
    /// disk.
    case damaged
    /// It is no member any more.
    case removed
}

/// The part of a member that survives its crash.
struct SimulatedDisk {
    var log = SimulatedLog()
    /// As last flushed or installed.
    var state = StateImage()
    /// The medium under the state.
    let surface = DiskSurface()
    var fullUntil: Int64 = 0
    var stalledUntil: Int64 = 0
    /// Each sync takes this much longer, until that time.
    var crawl: (delay: Int64, until: Int64) = (0, 0)

    /// Whether something that is still there is not what was written.
    var isDamaged: Bool { log.isDamaged || surface.isDamaged(state.history) }

    /// A snapshot takes the state's place, in files of its own.
    mutating func install(_ image: StateImage) {
        state = image
        surface.damaged = []
    }
}

/// The medium under a state's records, with its faults. Shared by the disk and the history that is read from it.
final class DiskSurface {
    var failsNextRead = false
    /// Where a bit flipped in the record.
    var damaged: [Revision] = []

    var isSound: Bool { damaged.isEmpty && !failsNextRead }

    func isDamaged(_ history: MemoryHistory) -> Bool {
        damaged.contains {
            history.record(at: $0, tombstone: false) != nil || history.record(at: $0, tombstone: true) != nil
        }
    }

    /// A record as the disk gives it back.
    func read(_ record: [UInt8], at revision: Revision) throws(MemberStop) -> [UInt8] {
        if isSound { return record }
        if failsNextRead {
            failsNextRead = false
            throw .readFailed
        }
        var stored = record
        if damaged.contains(revision) { stored[stored.count / 2] ^= 1 }
        // Every block of a table has a checksum, which is compared at each read.
        guard stored == record else { throw .damaged }
        return stored
    }
}

/// The state's history on a simulated disk: as in memory, but a read can fail, and says so.
struct SimulatedHistory: HistoryLog {
    private(set) var content: MemoryHistory
    private let surface: DiskSurface

    init(_ content: MemoryHistory, on surface: DiskSurface) {
        self.content = content
        self.surface = surface
    }

    /// All of it, to be sent as a snapshot.
    func readAll() throws -> MemoryHistory {
        if !surface.isSound { try scan(from: Revision(main: 0), through: Revision(main: .max)) { _, _, _ in true } }
        return content
    }

    /// For views and watches: as the disk is now.
    struct Reader: HistoryReader {
        fileprivate let content: MemoryHistory.Reader
        fileprivate let damaged: [Revision]

        func record(at revision: Revision, tombstone: Bool) throws -> [UInt8]? {
            if damaged.contains(revision) { throw MemberStop.damaged }
            return content.record(at: revision, tombstone: tombstone)
        }

        func scan(
            from first: Revision, through last: Revision,
            _ body: (Revision, Bool, UnsafeRawBufferPointer) throws -> Bool
        ) throws {
            try content.scan(from: first, through: last) { revision, tombstone, record in
                if damaged.contains(revision) { throw MemberStop.damaged }
                return try body(revision, tombstone, record)
            }
        }
    }

    func reader() -> Reader { Reader(content: content.reader(), damaged: surface.damaged) }

    func record(at revision: Revision, tombstone: Bool) throws -> [UInt8]? {
        guard let record = content.record(at: revision, tombstone: tombstone) else { return nil }
        return try surface.read(record, at: revision)
    }

    func scan(
        from first: Revision, through last: Revision, _ body: (Revision, Bool, UnsafeRawBufferPointer) throws -> Bool
    ) throws {
        if surface.isSound { return try content.scan(from: first, through: last, body) }
        try content.scan(from: first, through: last) { revision, tombstone, bytes in
            try surface.read(Array(bytes), at: revision).withUnsafeBytes { try body(revision, tombstone, $0) }
        }
    }

    mutating func append(_ revision: Revision, tombstone: Bool, record: [UInt8]) {
        content.append(revision, tombstone: tombstone, record: record)
    }
    mutating func remove(_ revision: Revision, tombstone: Bool) { content.remove(revision, tombstone: tombstone) }
    mutating func setNote(_ key: [UInt8], _ value: [UInt8]?) { content.setNote(key, value) }
    func readNote(_ key: [UInt8]) -> [UInt8]? { content.readNote(key) }
    func scanNotes(prefix: [UInt8], _ body: ([UInt8], [UInt8]) throws -> Bool) throws {
        try content.scanNotes(prefix: prefix, body)
    }
}

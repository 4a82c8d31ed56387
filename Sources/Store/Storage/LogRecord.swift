import ByteCoding
import Raft

/// One record of the log: what one write makes durable, all of it or nothing.
///
///     checksum      4, CRC-32C of the file's salt and of all that follows
///     length        4, of the content
///     sequence      8, one more than that of the record before
///     predecessor   4, the checksum of the record before; 0 for the log's first
///     parts         1, which of these the content has, in this order
///     zeros         3
///     hard state    term 8, vote 8, commit 8
///     base          index 8, term 8: the last entry that the log does not hold any more
///     end           index 8, term 8, sequence before the last reset 8: where the log ended when this file was begun
///     metadata      length 4, bytes
///     entries       first index 8, count 4; each: term 8, kind 1, length 4, payload
///
/// Integers are little-endian. Zeros fill a record up to a multiple of eight bytes, and zeros in the place of one mean that there is none yet.
struct LogRecord: Equatable {
    struct Parts: OptionSet {
        let rawValue: UInt8
        static let hardState = Parts(rawValue: 1)
        static let base = Parts(rawValue: 2)
        /// The base is a snapshot's, and no entry of before remains.
        static let reset = Parts(rawValue: 4)
        static let end = Parts(rawValue: 8)
        static let metadata = Parts(rawValue: 16)
        static let entries = Parts(rawValue: 32)
        static let known = Parts(rawValue: 63)
    }

    struct Position: Equatable {
        var index = LogIndex.zero
        var term = Term.zero
    }

    struct End: Equatable {
        var last = Position()
        /// 0 if the log was never reset.
        var sequenceBeforeReset: UInt64 = 0
    }

    var hardState: HardState?
    var base: Position?
    var isReset = false
    var end: End?
    var metadata: [UInt8]?
    /// Contiguous.
    var entries: [Entry] = []

    static let headerSize = 24
    static let alignment = 8
    private static let entryHeaderSize = 13

    private var parts: Parts {
        var parts: Parts = []
        if hardState != nil { parts.insert(.hardState) }
        if base != nil { parts.insert(.base) }
        if isReset { parts.insert(.reset) }
        if end != nil { parts.insert(.end) }
        if metadata != nil { parts.insert(.metadata) }
        if !entries.isEmpty { parts.insert(.entries) }
        return parts
    }

    /// How many bytes it takes in a file.
    var size: Int {
        var size = Self.headerSize
        if hardState != nil { size += 24 }
        if base != nil { size += 16 }
        if end != nil { size += 24 }
        if let metadata { size += 4 + metadata.count }
        if !entries.isEmpty { size += 12 }
        size += entries.reduce(0) { $0 + Self.entryHeaderSize + $1.payload.count }
        return Self.aligned(size)
    }

    /// Whether a record's header can have these parts and this length. This cheap check rejects most invalid bytes without a
    /// checksum.
    static func couldHave(parts: UInt32, length: Int) -> Bool {
        guard parts <= Parts.known.rawValue else { return false }
        let parts = Parts(rawValue: UInt8(parts))
        var least = 0
        if parts.contains(.hardState) { least += 24 }
        if parts.contains(.base) { least += 16 }
        if parts.contains(.end) { least += 24 }
        if parts.contains(.metadata) { least += 4 }
        if parts.contains(.entries) { least += 12 + entryHeaderSize }
        return parts.isDisjoint(with: [.metadata, .entries]) ? length == least : length >= least
    }

    static func aligned(_ size: Int) -> Int { (size + alignment - 1) / alignment * alignment }

    /// Appends the record to `bytes`, `size` of them, and answers its checksum.
    func encode(into bytes: inout [UInt8], after predecessor: RecordMark, salt: LogSalt) -> RecordMark {
        let start = bytes.count
        let size = size
        bytes.reserveCapacity(start + size)
        bytes.appendPacked { header in
            header.littleEndian(UInt64(0))
            header.littleEndian(predecessor.sequence + 1)
            header.littleEndian(predecessor.checksum)
            header.littleEndian(UInt32(parts.rawValue))
        }
        if let hardState {
            bytes.appendLittleEndian(hardState.term.rawValue)
            bytes.appendLittleEndian(hardState.vote.rawValue)
            bytes.appendLittleEndian(hardState.commit.rawValue)
        }
        if let base { Self.append(base, to: &bytes) }
        if let end {
            Self.append(end.last, to: &bytes)
            bytes.appendLittleEndian(end.sequenceBeforeReset)
        }
        if let metadata {
            bytes.appendLittleEndian(UInt32(metadata.count))
            bytes.append(contentsOf: metadata)
        }
        if let first = entries.first {
            bytes.appendLittleEndian(first.index.rawValue)
            bytes.appendLittleEndian(UInt32(entries.count))
        }
        for entry in entries {
            entry.payload.withUnsafeBytes { payload in
                bytes.appendPacked { header in
                    header.littleEndian(entry.term.rawValue)
                    header.littleEndian(entry.kind.rawValue)
                    header.littleEndian(UInt32(payload.count))
                }
                bytes.append(contentsOf: payload)
            }
        }
        let length = UInt32(bytes.count - start - Self.headerSize)
        bytes.append(contentsOf: repeatElement(0, count: start + size - bytes.count))
        let checksum = bytes.withUnsafeMutableBytes { bytes in
            bytes.storeBytes(of: length.littleEndian, toByteOffset: start + 4, as: UInt32.self)
            let checksum = salt.checksum(UnsafeRawBufferPointer(rebasing: bytes[(start + 4)...]))
            bytes.storeBytes(of: checksum.littleEndian, toByteOffset: start, as: UInt32.self)
            return checksum
        }
        return RecordMark(sequence: predecessor.sequence + 1, checksum: checksum)
    }

    private static func append(_ position: Position, to bytes: inout [UInt8]) {
        bytes.appendLittleEndian(position.index.rawValue)
        bytes.appendLittleEndian(position.term.rawValue)
    }

    init(
        hardState: HardState? = nil, base: Position? = nil, isReset: Bool = false, end: End? = nil,
        metadata: [UInt8]? = nil, entries: [Entry] = []
    ) {
        self.hardState = hardState
        self.base = base
        self.isReset = isReset
        self.end = end
        self.metadata = metadata
        self.entries = entries
    }

    /// Reads a record's content; nil if it has another form than this program writes.
    init?(_ content: UnsafeRawBufferPointer, parts: UInt8) {
        var reader = ByteReader(content)
        let parts = Parts(rawValue: parts)
        guard parts.isSubset(of: .known), !parts.contains(.reset) || parts.contains(.base) else { return nil }
        isReset = parts.contains(.reset)
        if parts.contains(.hardState) {
            guard let term: UInt64 = reader.littleEndian(), let vote: UInt64 = reader.littleEndian(),
                let commit: UInt64 = reader.littleEndian()
            else { return nil }
            hardState = HardState(term: Term(term), vote: MemberID(vote), commit: LogIndex(commit))
        }
        if parts.contains(.base) {
            guard let position = Self.position(&reader) else { return nil }
            base = position
        }
        if parts.contains(.end) {
            guard let last = Self.position(&reader), let sequence: UInt64 = reader.littleEndian() else { return nil }
            end = End(last: last, sequenceBeforeReset: sequence)
        }
        if parts.contains(.metadata) {
            guard let length: UInt32 = reader.littleEndian(), let bytes = reader.slice(Int(length)) else { return nil }
            metadata = [UInt8](bytes)
        }
        if parts.contains(.entries) {
            guard let read = Self.entries(&reader) else { return nil }
            entries = read
        }
        guard reader.remaining == 0 else { return nil }
    }

    private static func position(_ reader: inout ByteReader) -> Position? {
        guard let index: UInt64 = reader.littleEndian(), let term: UInt64 = reader.littleEndian() else { return nil }
        return Position(index: LogIndex(index), term: Term(term))
    }

    private static func entries(_ reader: inout ByteReader) -> [Entry]? {
        guard let first: UInt64 = reader.littleEndian(), let count: UInt32 = reader.littleEndian(), count > 0,
            Int(count) <= reader.remaining / entryHeaderSize, first > 0, first < UInt64(Int64.max)
        else { return nil }
        var entries: [Entry] = []
        entries.reserveCapacity(Int(count))
        for position in 0..<UInt64(count) {
            guard let term: UInt64 = reader.littleEndian(), let kind: UInt8 = reader.littleEndian(),
                let kind = Entry.Kind(rawValue: kind), let length: UInt32 = reader.littleEndian(),
                let payload = reader.slice(Int(length))
            else { return nil }
            entries.append(
                Entry(term: Term(term), index: LogIndex(first + position), kind: kind, payload: [UInt8](payload)))
        }
        return entries
    }
}

/// Identifies the record that the next one must follow. It includes the checksum, because sequence numbers alone would not
/// reveal a part of the log that comes from an older copy.
struct RecordMark: Equatable {
    var sequence: UInt64 = 0
    var checksum: UInt32 = 0
}

/// A random number for each file, which seeds the checksums of its records. Files are reused, so old data from clients
/// follows the last record. Without the salt, a client could craft a value that later passes for the next record.
struct LogSalt: Equatable {
    let value: UInt64
    private let start: UInt32

    init(_ value: UInt64) {
        self.value = value
        start = withUnsafeBytes(of: value.littleEndian) { CRC32C.checksum($0) }
    }

    func checksum(_ bytes: UnsafeRawBufferPointer) -> UInt32 { CRC32C.checksum(bytes, continuing: start) }
}

/// A small value stored with a format byte and a checksum: marks and notes.
enum SealedNote {
    static let format: UInt8 = 1

    static func seal(_ content: [UInt8]) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(5 + content.count)
        bytes.append(format)
        bytes.appendLittleEndian(content.withUnsafeBytes { CRC32C.checksum($0) })
        bytes += content
        return bytes
    }

    /// Returns the content, or nil if the format or the checksum is wrong.
    static func open(_ bytes: [UInt8]) -> [UInt8]? {
        bytes.withUnsafeBytes { bytes in
            var reader = ByteReader(bytes)
            guard reader.littleEndian(UInt8.self) == format, let checksum: UInt32 = reader.littleEndian(),
                let content = reader.slice(reader.remaining), CRC32C.checksum(content) == checksum
            else { return nil }
            return [UInt8](content)
        }
    }
}

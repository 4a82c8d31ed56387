import ByteCoding
import Raft

/// A file of the log. It has its full size from the beginning, so that a sync need not make a new size durable, and is used
/// again when the log has been trimmed beyond it: overwriting is twice as fast as appending
/// (docs/contributing/decisions/storage.md).
///
/// Its header, before the records:
///
///     format        1, 1
///     checksum      4, CRC-32C of what follows
///     number        8, as in its name
///     salt          8; 0 if the log has not got there yet (`LogFileSupply`)
///     sequence      8, of the last record of the file before
///     predecessor   4, the checksum of that record
///     zeros         7
struct LogSegment {
    let number: UInt64
    let path: String
    let size: Int
    /// The highest index that is stored in this file or an older one, and not replaced by a newer file. The file can be
    /// released once the log is trimmed up to this index.
    var last = LogIndex.zero

    /// The start of the file.
    struct Header: Equatable {
        static let size = 40
        var number: UInt64
        var salt: LogSalt
        var predecessor: RecordMark

        var encoded: [UInt8] {
            var content: [UInt8] = []
            content.appendLittleEndian(number)
            content.appendLittleEndian(salt.value)
            content.appendLittleEndian(predecessor.sequence)
            content.appendLittleEndian(predecessor.checksum)
            let sealed = SealedNote.seal(content)
            return sealed + [UInt8](repeating: 0, count: Self.size - sealed.count)
        }

        init(number: UInt64, salt: LogSalt, predecessor: RecordMark) {
            self.number = number
            self.salt = salt
            self.predecessor = predecessor
        }

        /// nil if the bytes do not begin with one.
        init?(_ bytes: UnsafeRawBufferPointer) {
            guard bytes.count >= Self.size, bytes[33..<Self.size].allSatisfy({ $0 == 0 }),
                let content = SealedNote.open([UInt8](bytes[..<33]))
            else { return nil }
            let values: (UInt64, UInt64, UInt64, UInt32)? = content.withUnsafeBytes { content in
                var reader = ByteReader(content)
                guard let number: UInt64 = reader.littleEndian(), let salt: UInt64 = reader.littleEndian(),
                    let sequence: UInt64 = reader.littleEndian(), let checksum: UInt32 = reader.littleEndian()
                else { return nil }
                return (number, salt, sequence, checksum)
            }
            guard let values else { return nil }
            self.init(
                number: values.0, salt: LogSalt(values.1),
                predecessor: RecordMark(sequence: values.2, checksum: values.3))
        }
    }

    static let suffix = ".log"
    /// The suffix of a file that is being made.
    static let newSuffix = ".new"

    static func name(_ number: UInt64) -> String { Files.digits(number) + suffix }
}

/// The records of a file, one after the other.
struct LogSegmentReader {
    enum Item: Equatable {
        case record(mark: RecordMark, parts: UInt8, content: Range<Int>)
        /// The end of the file's records: zeros follow, or there is no space for another record.
        case end
        /// The bytes there are no record, or not the expected one.
        case invalid
    }

    private let bytes: UnsafeRawBufferPointer
    private let salt: LogSalt
    /// The record before, which the next has to follow.
    private(set) var mark: RecordMark
    /// Where the next record begins.
    private(set) var offset = LogSegment.Header.size
    /// False to skip the checks, for a test that shows what the checksums are for.
    private let checks: Bool

    init(_ bytes: UnsafeRawBufferPointer, _ header: LogSegment.Header, checks: Bool = true) {
        self.bytes = bytes
        self.checks = checks
        salt = header.salt
        mark = header.predecessor
    }

    mutating func next() -> Item {
        let item = item(at: offset)
        guard case .record(let mark, _, let content) = item else { return item }
        let isDue = mark.sequence == self.mark.sequence + 1 && predecessor(at: offset) == self.mark.checksum
        guard isDue || !checks else { return .invalid }
        self.mark = mark
        offset = LogRecord.aligned(content.upperBound)
        return item
    }

    /// Whether a valid record with a higher sequence number follows the current offset. If so, the record at the offset is
    /// damaged and not just torn, because each record is synced before the next is written.
    func hasLaterRecords() -> Bool {
        var offset = offset + LogRecord.alignment
        while offset + LogRecord.headerSize <= bytes.count {
            let sequence = sequence(at: offset)
            if sequence > mark.sequence, sequence - mark.sequence < 1 << 32, case .record = item(at: offset) {
                return true
            }
            offset += LogRecord.alignment
        }
        return false
    }

    private func item(at offset: Int) -> Item {
        guard offset + LogRecord.headerSize <= bytes.count else {
            return bytes[min(offset, bytes.count)...].allSatisfy { $0 == 0 } ? .end : .invalid
        }
        var reader = ByteReader(UnsafeRawBufferPointer(rebasing: bytes[offset..<offset + LogRecord.headerSize]))
        guard let checksum: UInt32 = reader.littleEndian(), let length: UInt32 = reader.littleEndian(),
            let sequence: UInt64 = reader.littleEndian(), let predecessor: UInt32 = reader.littleEndian(),
            let parts: UInt32 = reader.littleEndian()
        else { return .end }
        if checksum == 0, length == 0, sequence == 0, predecessor == 0, parts == 0 { return .end }
        let start = offset + LogRecord.headerSize
        let content = start..<start + Int(length)
        let end = LogRecord.aligned(content.upperBound)
        guard end <= bytes.count, LogRecord.couldHave(parts: parts, length: Int(length)) || !checks else {
            return .invalid
        }
        let isWhole = salt.checksum(UnsafeRawBufferPointer(rebasing: bytes[offset + 4..<end])) == checksum
        guard isWhole || !checks else { return .invalid }
        return .record(
            mark: RecordMark(sequence: sequence, checksum: checksum), parts: UInt8(truncatingIfNeeded: parts),
            content: content)
    }

    private func sequence(at offset: Int) -> UInt64 {
        UInt64(littleEndian: bytes.loadUnaligned(fromByteOffset: offset + 8, as: UInt64.self))
    }

    private func predecessor(at offset: Int) -> UInt32 {
        UInt32(littleEndian: bytes.loadUnaligned(fromByteOffset: offset + 16, as: UInt32.self))
    }
}

import ByteCoding
import Raft
import Synchronization

/// The state at one applied index, to be streamed to another member. Holds that moment on disk while it lives.
///
/// The stream is a sequence of chunks, each of which checks on its own and knows its place:
///
///     format     1 byte, 1
///     checksum   4, CRC-32C of all that follows
///     sequence   8, from 0
///     kind       1
///     content    mark (kind 0, the first): the applied mark
///                data (kind 1): pairs of key length 4, value length 4, key, value, in key order
///                end  (kind 2, the last): the number of pairs 8, CRC-32C of all former chunks' checksums 4
public final class StateSnapshot: Sendable {
    /// The snapshot's applied index, term and configuration.
    public let mark: AppliedMark
    /// Tells this snapshot from all others.
    public let id = SnapshotID(.random(in: 1 ... .max))
    private let stream: Mutex<Stream>

    init(_ snapshot: Snapshot, of files: StateFiles, mark: AppliedMark) {
        self.mark = mark
        stream = Mutex(Stream(snapshot, of: files.database, mark: mark, id: id))
    }

    /// The next chunk, of about `maxBytes` at most, but with at least one record in it; nil after the last.
    /// Callable from any thread; waits for the disk.
    public func nextChunk(maxBytes: Int = 1 << 20) throws -> [UInt8]? {
        try stream.withLock { try $0.next(maxBytes: maxBytes) }
    }

    /// Continues from the receiver's position. Returns false, and changes nothing, for a position in another snapshot.
    public func seek(to position: SnapshotPosition) -> Bool {
        guard position.id == id else { return false }
        stream.withLock { $0.seek(to: position) }
        return true
    }

    /// Goes back to the first chunk, and holds no memory until that is asked for.
    public func rewind() { _ = seek(to: SnapshotPosition(startOf: id)) }

    private struct Stream: ~Copyable {
        private enum Phase { case mark, data, end, done }

        /// A cursor keeps the write buffers and the files of its time, and such files count against the quota. So it
        /// is replaced after this many chunks.
        private static let chunksPerCursor: UInt64 = 16

        private let snapshot: Snapshot
        private let database: Database
        private let mark: AppliedMark
        private var cursor: Cursor?
        private var position: SnapshotPosition
        private var phase = Phase.mark

        init(_ snapshot: Snapshot, of database: Database, mark: AppliedMark, id: SnapshotID) {
            self.snapshot = snapshot
            self.database = database
            self.mark = mark
            position = SnapshotPosition(startOf: id)
        }

        mutating func seek(to position: SnapshotPosition) {
            self.position = position
            phase = position.framing.sequence == 0 ? .mark : .data
            cursor = nil
        }

        mutating func next(maxBytes: Int) throws -> [UInt8]? {
            switch phase {
            case .mark:
                phase = .data
                return position.framing.seal(.mark, mark.encoded(configuration: mark.configuration.encoded))
            case .data:
                let content = try readPairs(maxBytes: maxBytes)
                return content.isEmpty ? try next(maxBytes: maxBytes) : position.framing.seal(.data, content)
            case .end:
                phase = .done
                var content: [UInt8] = []
                content.appendLittleEndian(position.pairs)
                content.appendLittleEndian(position.framing.chain)
                return position.framing.seal(.end, content)
            case .done:
                return nil
            }
        }

        private mutating func takeCursor() -> Cursor {
            if let open = cursor.take() { return open }
            return database.cursor(
                from: position.lastKey + [0], to: StateFormat.markKey + [0], of: snapshot, fillCache: false,
                readBytes: 256 << 10)
        }

        private mutating func readPairs(maxBytes: Int) throws -> [UInt8] {
            // The cursor may have been made on another thread.
            Database.disableTimersOnThisThread()
            var cursor = takeCursor()
            var content: [UInt8] = []
            // The last record passes the limit, and growing for it would copy the whole chunk.
            content.reserveCapacity(maxBytes + 8192)
            repeat {
                guard try cursor.advance() else {
                    phase = .end
                    return content
                }
                position.pairs += 1
                cursor.withEntry { key, value in
                    content.appendPacked { sizes in
                        sizes.littleEndian(UInt32(key.count))
                        sizes.littleEndian(UInt32(value.count))
                    }
                    content.append(contentsOf: key)
                    content.append(contentsOf: value)
                }
            } while content.count < maxBytes
            position.lastKey = cursor.withEntry { key, _ in [UInt8](key) }
            if !position.framing.sequence.isMultiple(of: Self.chunksPerCursor) { self.cursor = consume cursor }
            return content
        }
    }
}

/// The frame around each chunk, kept in step on both sides.
struct SnapshotFraming: Equatable {
    enum Kind: UInt8 { case mark, data, end }
    static let format: UInt8 = 1
    private static let headerSize = 14

    private(set) var sequence: UInt64 = 0
    /// CRC-32C of the checksums of all chunks so far.
    private(set) var chain: UInt32 = 0

    mutating func seal(_ kind: Kind, _ content: [UInt8]) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(Self.headerSize + content.count)
        bytes.append(Self.format)
        bytes.appendLittleEndian(UInt32(0))
        bytes.appendLittleEndian(sequence)
        bytes.append(kind.rawValue)
        bytes.append(contentsOf: content)
        let checksum = bytes.withUnsafeMutableBytes { bytes in
            let checksum = CRC32C.checksum(UnsafeRawBufferPointer(rebasing: bytes[5...]))
            bytes.storeBytes(of: checksum.littleEndian, toByteOffset: 1, as: UInt32.self)
            return checksum
        }
        advance(past: checksum)
        return bytes
    }

    /// The content of the next chunk, or in words what is wrong with it.
    mutating func open(_ bytes: UnsafeRawBufferPointer) -> Result<(kind: Kind, content: UnsafeRawBufferPointer), Flaw> {
        var reader = ByteReader(bytes)
        guard let format: UInt8 = reader.littleEndian(), let checksum: UInt32 = reader.littleEndian() else {
            return .failure(Flaw("a chunk is too short"))
        }
        guard format == Self.format else { return .failure(Flaw("a chunk has the unknown format \(format)")) }
        guard CRC32C.checksum(UnsafeRawBufferPointer(rebasing: bytes[reader.offset...])) == checksum else {
            return .failure(Flaw("chunk \(sequence) does not match its checksum"))
        }
        guard let number: UInt64 = reader.littleEndian(), let kind: UInt8 = reader.littleEndian(),
            let kind = Kind(rawValue: kind), let content = reader.slice(reader.remaining)
        else { return .failure(Flaw("chunk \(sequence) is malformed")) }
        guard number == sequence else { return .failure(Flaw("chunk \(number) came where chunk \(sequence) was due")) }
        advance(past: checksum)
        return .success((kind, content))
    }

    struct Flaw: Error {
        let description: String
        init(_ description: String) { self.description = description }
    }

    private mutating func advance(past checksum: UInt32) {
        sequence += 1
        chain = withUnsafeBytes(of: checksum.littleEndian) { CRC32C.checksum($0, continuing: chain) }
    }
}

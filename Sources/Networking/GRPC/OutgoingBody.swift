import NIOCore

/// A stream's pending output: framed messages in order, then the way it ends.
struct OutgoingBody {
    /// How the sending side of a stream ends after its last message.
    enum End: Equatable {
        /// The last DATA frame closes the stream (a client's half close).
        case halfClose
        /// Trailers with this status follow (a server's answer).
        case trailers(GRPCStatus)
    }

    enum Pulled: Equatable {
        case bytes(Int)
        /// `bytes` were the last ones.
        case lastBytes(Int, End)
        /// Nothing to send now; more may be appended.
        case nothing
    }

    private var buffer: ByteBuffer
    private(set) var end: End?

    init(capacity: Int = 0) { buffer = ByteBufferAllocator().buffer(capacity: capacity) }

    /// Bytes appended and not yet pulled.
    var bufferedBytes: Int { buffer.readableBytes }
    var isEmpty: Bool { buffer.readableBytes == 0 }

    /// Appends one message: the prefix and what `write` adds to the buffer.
    /// - Parameter gzip: whether the message may be compressed.
    mutating func append(gzip: Bool = false, _ write: (inout ByteBuffer) -> Void) {
        precondition(end == nil, "a message after the end of the stream")
        if buffer.readerIndex > 0 { reclaim() }
        let start = buffer.writerIndex
        buffer.writeWithUnsafeMutableBytes(minimumWritableBytes: MessageReader.prefixBytes) { room in
            for index in 0..<MessageReader.prefixBytes { room[index] = 0 }
            return MessageReader.prefixBytes
        }
        write(&buffer)
        if gzip { compress(from: start) }
        let length = buffer.writerIndex - start - MessageReader.prefixBytes
        buffer.setInteger(UInt32(length), at: start + 1)
    }

    /// Appends bytes that are no message of gRPC.
    mutating func append(plain bytes: ByteBuffer) {
        precondition(end == nil, "bytes after the end of the stream")
        if buffer.readableBytes == 0 {
            buffer = bytes
        } else {
            reclaim()
            buffer.writeImmutableBuffer(bytes)
        }
    }

    /// Appends a message that was written elsewhere; when nothing waits before it, without a copy.
    mutating func append(_ message: BulkMessage, after head: ByteBuffer) {
        precondition(end == nil, "a message after the end of the stream")
        var whole = message.removeFramed(after: head)
        if buffer.readableBytes == 0 {
            buffer = whole
        } else {
            reclaim()
            buffer.writeBuffer(&whole)
        }
    }

    /// Puts the message that begins at `start` in its short form, if it has one and is worth the time.
    private mutating func compress(from start: Int) {
        let text = start + MessageReader.prefixBytes
        let length = buffer.writerIndex - text
        guard (Gzip.leastBytes...Gzip.mostBytes).contains(length) else { return }
        let short = buffer.withUnsafeReadableBytes { bytes in
            Gzip.compress(UnsafeRawBufferPointer(rebasing: bytes[(bytes.count - length)...]))
        }
        guard let short else { return }
        buffer.moveWriterIndex(to: text)
        buffer.writeImmutableBuffer(short)
        buffer.setInteger(UInt8(1), at: start)
    }

    mutating func finish(_ end: End) {
        precondition(self.end == nil, "a stream ends once")
        self.end = end
    }

    /// Copies the next bytes to `destination`.
    mutating func pull(into destination: UnsafeMutableRawBufferPointer) -> Pulled {
        let count = min(buffer.readableBytes, destination.count)
        if count > 0 {
            buffer.withUnsafeReadableBytes { destination.copyMemory(from: .init(rebasing: $0[..<count])) }
            buffer.moveReaderIndex(forwardBy: count)
        }
        if buffer.readableBytes == 0, let end { return .lastBytes(count, end) }
        return count > 0 ? .bytes(count) : .nothing
    }

    /// Drops everything unsent and releases the memory.
    mutating func discard() { buffer = ByteBuffer() }

    /// Resets it for another stream; the memory stays if it is little.
    mutating func renew() {
        end = nil
        if buffer.capacity <= 4096 { buffer.clear() } else { discard() }
    }

    private mutating func reclaim() {
        if buffer.readableBytes == 0 {
            buffer.clear()
        } else if buffer.readerIndex > 1 << 16 && buffer.readerIndex > buffer.readableBytes {
            buffer.discardReadBytes()
        }
    }
}

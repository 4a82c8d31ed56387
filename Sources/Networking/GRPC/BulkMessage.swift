import NIOConcurrencyHelpers
import NIOCore

/// A large message that can be encoded on any thread, and is sent without another copy. It reserves space in front for the
/// bytes that only the call's event loop can supply.
public final class BulkMessage: Sendable {
    /// How many bytes can go in front.
    public static let headroom = 128

    /// The number of bytes written.
    public let byteCount: Int
    /// Begins with space for the prefix and the head. Taken out once, so that it has one owner and is not copied when they are filled in.
    private let buffer: NIOLockedValueBox<ByteBuffer>

    public init(_ write: (inout ByteBuffer) throws -> Void) rethrows {
        var buffer = ByteBufferAllocator().buffer(capacity: 1 << 12)
        let room = MessageReader.prefixBytes + Self.headroom
        buffer.writeRepeatingByte(0, count: room)
        buffer.moveReaderIndex(to: room)
        try write(&buffer)
        byteCount = buffer.readableBytes
        self.buffer = NIOLockedValueBox(buffer)
    }

    /// Returns the message ready to send: gRPC's prefix, `head`, and the written bytes. The buffer moves to the caller, so
    /// call this only once.
    func removeFramed(after head: ByteBuffer) -> ByteBuffer {
        precondition(
            head.readableBytes <= Self.headroom, "\(head.readableBytes) bytes do not fit in front of a message")
        var taken = removeBody()
        let length = head.readableBytes + taken.readableBytes
        let start = taken.readerIndex - head.readableBytes - MessageReader.prefixBytes
        taken.setInteger(UInt8(0), at: start)
        taken.setInteger(UInt32(length), at: start + 1)
        taken.setBuffer(head, at: start + MessageReader.prefixBytes)
        taken.moveReaderIndex(to: start)
        return taken
    }

    /// Takes the written bytes. It is gone from here then.
    func removeBody() -> ByteBuffer {
        buffer.withLockedValue { buffer in
            var taken = ByteBuffer()
            swap(&taken, &buffer)
            return taken
        }
    }
}

import EtcdAPI
import GRPC
import NIOCore

/// Looks at single fields of a protobuf message, so that a large answer passes without being decoded.
extension ByteBuffer {
    /// Encodes a message. That fails only past 2 GiB, which no message that was received can reach.
    init(encoding message: some SwiftProtobuf.Message) {
        let bytes: [UInt8] = (try? message.serializedBytes()) ?? []
        self.init(bytes: bytes)
    }

    /// Returns the first field of this number that holds bytes or a message, and all that follows it.
    func split(atField number: UInt64) -> (field: ByteBuffer, rest: ByteBuffer)? {
        let place: (offset: Int, count: Int)? = withUnsafeReadableBytes { bytes in
            var reader = ProtoReader(bytes)
            while let (field, value) = try? reader.next() {
                guard field == number, case .bytes(let found) = value else { continue }
                guard let start = found.baseAddress, let base = bytes.baseAddress else { return nil }
                return (start - base, found.count)
            }
            return nil
        }
        var rest = self
        guard let place, rest.readSlice(length: place.offset) != nil, let field = rest.readSlice(length: place.count)
        else { return nil }
        return (field, rest)
    }

    func field(_ number: UInt64) -> ByteBuffer? { split(atField: number)?.field }

    /// Returns an integer field, or 0 if there is none.
    func integerField(_ number: UInt64) -> Int64 {
        withUnsafeReadableBytes { bytes in
            var reader = ProtoReader(bytes)
            while let (field, value) = try? reader.next() {
                if field == number, case .varint(let found) = value { return Int64(bitPattern: found) }
            }
            return 0
        }
    }

    /// The revision in an answer's header, or 0 if there is none.
    var headerRevision: Int64 { field(1)?.integerField(3) ?? 0 }

    mutating func writeField(_ number: UInt64, _ message: ByteBuffer) {
        writeVarint(number << 3 | 2)
        writeVarint(UInt64(message.readableBytes))
        writeImmutableBuffer(message)
    }
}

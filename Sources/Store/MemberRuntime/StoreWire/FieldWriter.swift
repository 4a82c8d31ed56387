import ByteCoding
import NIOCore

/// Writes protobuf fields straight into a buffer, for the answers that are too frequent to build as messages first.
/// Fields at their default are left out, as proto3 has it.
extension ByteBuffer {
    /// Reserves `bytes` once and lets `write` fill them. This avoids the buffer's capacity check for every byte.
    @inline(__always)
    mutating func writeFields(atMost bytes: Int, _ write: (inout FieldWriter) -> Void) {
        writeWithUnsafeMutableBytes(minimumWritableBytes: bytes) { room in
            var writer = FieldWriter(room)
            write(&writer)
            return writer.count
        }
    }

    package mutating func writeVarint(_ value: UInt64) {
        writeFields(atMost: Varint.largestByteCount) { $0.varint(value) }
    }

    /// - Parameter field: the field's number, at most 15 (one tag byte).
    package mutating func writeVarintField(_ field: UInt8, _ value: UInt64) {
        if value == 0 { return }
        writeFields(atMost: FieldWriter.largestVarintField) { $0.varint(field, value) }
    }

    package mutating func writeBytesField(_ field: UInt8, _ bytes: [UInt8]) {
        writeFields(atMost: FieldWriter.largestVarintField + bytes.count) { $0.bytes(field, bytes) }
    }
}

/// Writes fields into memory that has space for them.
struct FieldWriter {
    /// The size of the largest varint with its tag.
    static let largestVarintField = 11

    private let room: UnsafeMutableRawBufferPointer
    private(set) var count = 0

    fileprivate init(_ room: UnsafeMutableRawBufferPointer) { self.room = room }

    @inline(__always)
    mutating func varint(_ value: UInt64) {
        precondition(room.count &- count >= Varint.largestByteCount, "more fields than there was said to be")
        Varint.encode(value) { append($0) }
    }

    @inline(__always)
    mutating func varint(_ field: UInt8, _ value: UInt64) {
        if value == 0 { return }
        tag(field, type: 0)
        varint(value)
    }

    @inline(__always)
    mutating func bytes(_ field: UInt8, _ bytes: [UInt8]) {
        tag(field, type: 2)
        varint(UInt64(bytes.count))
        precondition(room.count &- count >= bytes.count, "more fields than there was said to be")
        bytes.withUnsafeBytes { UnsafeMutableRawBufferPointer(rebasing: room[count...]).copyMemory(from: $0) }
        count &+= bytes.count
    }

    /// Writes the tag and the length of a message whose fields follow.
    @inline(__always)
    mutating func beginNested(_ field: UInt8, bytes: Int) {
        tag(field, type: 2)
        varint(UInt64(bytes))
    }

    @inline(__always)
    mutating func tag(_ field: UInt8, type: UInt8) {
        precondition(room.count > count, "more fields than there was said to be")
        append(field << 3 | type)
    }

    /// The caller has seen that there is space.
    @inline(__always)
    private mutating func append(_ byte: UInt8) {
        room[count] = byte
        count &+= 1
    }
}

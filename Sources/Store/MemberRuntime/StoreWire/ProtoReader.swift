import ByteCoding
import GRPC
import NIOCore

/// Reads the fields of one protobuf message from untrusted bytes.
package struct ProtoReader {
    private var reader: ByteReader

    /// - Parameter bytes: must outlive the reader.
    package init(_ bytes: UnsafeRawBufferPointer) { reader = ByteReader(bytes) }

    package enum Value {
        case varint(UInt64)
        case bytes(UnsafeRawBufferPointer)
        /// A fixed-width field or a group. No message here has one, so it is skipped.
        case fixed
    }

    /// The next field, or nil at the end.
    @inline(__always)
    package mutating func next() throws(GRPCStatus) -> (field: UInt64, value: Value)? {
        guard !reader.isAtEnd else { return nil }
        let tag = try tag()
        return (tag >> 3, tag & 7 == 3 ? try skipGroup(tag >> 3) : try value(tag & 7))
    }

    @inline(__always)
    private mutating func tag() throws(GRPCStatus) -> UInt64 {
        let tag = try varint()
        guard tag >> 3 != 0, tag <= UInt64(UInt32.max) else { throw .malformed }
        return tag
    }

    @inline(__always)
    private mutating func value(_ wireType: UInt64) throws(GRPCStatus) -> Value {
        switch wireType {
        case 0: return .varint(try varint())
        case 1: return try skip(8)
        case 2:
            guard let bytes = reader.prefixedSlice() else { throw .malformed }
            return .bytes(bytes)
        case 5: return try skip(4)
        default: throw .malformed
        }
    }

    /// Passes over a group, an old way to nest fields that none of the messages here uses.
    private mutating func skipGroup(_ field: UInt64) throws(GRPCStatus) -> Value {
        var open = [field]
        while let innermost = open.last {
            let tag = try tag()
            switch tag & 7 {
            case 3 where open.count < 100: open.append(tag >> 3)
            case 4 where tag >> 3 == innermost: open.removeLast()
            default: _ = try value(tag & 7)
            }
        }
        return .fixed
    }

    private mutating func skip(_ count: Int) throws(GRPCStatus) -> Value {
        guard reader.slice(count) != nil else { throw .malformed }
        return .fixed
    }

    @inline(__always)
    private mutating func varint() throws(GRPCStatus) -> UInt64 {
        guard let value = reader.varint() else { throw .malformed }
        return value
    }
}

extension ByteBuffer {
    /// Reads the message's fields in place.
    package func withProtoReader<Value>(
        _ body: (inout ProtoReader) throws(GRPCStatus) -> Value
    ) throws(GRPCStatus) -> Value {
        let result: Result<Value, GRPCStatus> = withUnsafeReadableBytes { bytes in
            var reader = ProtoReader(bytes)
            do throws(GRPCStatus) { return .success(try body(&reader)) } catch { return .failure(error) }
        }
        return try result.get()
    }
}

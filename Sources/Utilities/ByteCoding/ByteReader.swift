/// Reads values from untrusted bytes, front to back. A read returns nil if the bytes do not hold its value.
///
/// The reader borrows the memory, as do the buffers that it returns. Read an array inside `withUnsafeBytes`.
public struct ByteReader {
    /// All the bytes, including the ones that are read already.
    public let bytes: UnsafeRawBufferPointer
    /// Stays in `0...bytes.count`, so the arithmetic on it cannot overflow.
    @usableFromInline var position: Int

    /// Starts at the first of `bytes`, which must outlive the reader.
    @inlinable public init(_ bytes: UnsafeRawBufferPointer) {
        self.bytes = bytes
        position = 0
    }

    /// The number of bytes that are read.
    @inlinable public var offset: Int { position }

    /// The number of bytes that are left.
    @inlinable public var remaining: Int { bytes.count &- position }

    /// Whether all bytes are read.
    @inlinable public var isAtEnd: Bool { position == bytes.count }

    /// Reads one byte.
    @inlinable @inline(__always)
    public mutating func byte() -> UInt8? {
        guard position < bytes.count else { return nil }
        defer { position &+= 1 }
        return bytes[position]
    }

    /// Reads an integer whose lowest byte comes first.
    @inlinable @inline(__always)
    public mutating func littleEndian<Value: FixedWidthInteger>(_: Value.Type = Value.self) -> Value? {
        guard let field = slice(MemoryLayout<Value>.size) else { return nil }
        return Value(littleEndian: field.loadUnaligned(as: Value.self))
    }

    /// Reads an integer whose highest byte comes first.
    @inlinable @inline(__always)
    public mutating func bigEndian<Value: FixedWidthInteger>(_: Value.Type = Value.self) -> Value? {
        littleEndian(Value.self)?.byteSwapped
    }

    /// Reads a ``Varint`` of at most ten bytes, and drops bits past the 64th as protobuf does.
    /// After a failure the reader is positioned after the bytes that it tried.
    @inlinable @inline(__always)
    public mutating func varint() -> UInt64? {
        guard let first = byte() else { return nil }
        if first < 0x80 { return UInt64(first) }
        var value = UInt64(first & 0x7f)
        var shift: UInt64 = 7
        while shift < 64, let next = byte() {
            value |= UInt64(next & 0x7f) &<< shift
            if next < 0x80 { return value }
            shift &+= 7
        }
        return nil
    }

    /// Reads `count` bytes without copying them.
    @inlinable @inline(__always)
    public mutating func slice(_ count: Int) -> UnsafeRawBufferPointer? {
        guard count >= 0, count <= remaining else { return nil }
        defer { position &+= count }
        return UnsafeRawBufferPointer(start: bytes.baseAddress?.advanced(by: position), count: count)
    }

    /// Reads a varint and then that many bytes, without copying them.
    @inlinable @inline(__always)
    public mutating func prefixedSlice() -> UnsafeRawBufferPointer? {
        guard let count = varint(), let count = Int(exactly: count) else { return nil }
        return slice(count)
    }

    /// Reads all bytes that are left, without copying them.
    @inlinable @inline(__always)
    public mutating func rest() -> UnsafeRawBufferPointer {
        defer { position = bytes.count }
        return UnsafeRawBufferPointer(start: bytes.baseAddress?.advanced(by: position), count: remaining)
    }
}

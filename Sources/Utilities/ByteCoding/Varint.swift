/// An integer in groups of seven bits, the lowest first, as protobuf and RocksDB write it. The highest bit of a byte says that more follow.
public enum Varint {
    /// The number of bytes that the largest value needs.
    @inlinable public static var largestByteCount: Int { 10 }

    /// The number of bytes that `value` needs.
    @inlinable public static func byteCount(of value: UInt64) -> Int {
        value == 0 ? 1 : (70 &- value.leadingZeroBitCount) / 7
    }

    /// Passes the bytes of `value` to `write`, in order.
    @inlinable @inline(__always)
    public static func encode(_ value: UInt64, _ write: (UInt8) -> Void) {
        var rest = value
        while rest >= 0x80 {
            write(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        write(UInt8(truncatingIfNeeded: rest))
    }

    /// Writes `value` at `offset` and moves the offset behind it. The caller has made space.
    @inlinable @inline(__always)
    public static func write(_ value: UInt64, to memory: UnsafeMutableRawPointer, at offset: inout Int) {
        encode(value) { byte in
            memory.storeBytes(of: byte, toByteOffset: offset, as: UInt8.self)
            offset &+= 1
        }
    }
}

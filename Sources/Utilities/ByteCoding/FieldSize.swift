/// The encoded size of a protobuf field whose number is at most 15, so that its tag is one byte.
public enum FieldSize {
    /// The size of an integer field. Zero is left out.
    @inlinable public static func integer(_ value: UInt64) -> Int { value == 0 ? 0 : 1 + Varint.byteCount(of: value) }

    /// The size of a signed integer field, which protobuf writes as its bit pattern.
    @inlinable public static func integer(_ value: Int64) -> Int { integer(UInt64(bitPattern: value)) }

    /// The size of a Boolean field. False is left out.
    @inlinable public static func flag(_ value: Bool) -> Int { value ? 2 : 0 }

    /// The size of a field that holds `count` bytes, or a message of that size. It is written even if it is empty.
    @inlinable public static func bytes(_ count: Int) -> Int { 1 + Varint.byteCount(of: UInt64(count)) + count }
}

extension [UInt8] {
    /// Appends an integer with its lowest byte first.
    @inlinable public mutating func appendLittleEndian(_ value: some FixedWidthInteger) {
        Swift.withUnsafeBytes(of: value.littleEndian) { append(contentsOf: $0) }
    }

    /// Appends an integer with its highest byte first, so that keys sort by it.
    @inlinable public mutating func appendBigEndian(_ value: some FixedWidthInteger) {
        Swift.withUnsafeBytes(of: value.bigEndian) { append(contentsOf: $0) }
    }

    /// Appends a ``Varint``.
    @inlinable public mutating func appendVarint(_ value: UInt64) {
        Varint.encode(value) { append($0) }
    }

    /// Appends the length of `bytes` as a varint and then the bytes, as ``ByteReader/prefixedSlice()`` reads them.
    @inlinable public mutating func appendPrefixed(_ bytes: some Collection<UInt8>) {
        appendVarint(UInt64(bytes.count))
        append(contentsOf: bytes)
    }
}

import ByteCoding

/// Compares two byte strings in the order of their bytes: negative, zero or positive, as `memcmp` answers.
@inline(__always)
func compareBytes(_ a: [UInt8], _ b: [UInt8]) -> Int {
    a.withUnsafeBytes { a in b.withUnsafeBytes { b in compareBytes(a, b) } }
}

@inline(__always)
func compareBytes(_ a: UnsafeRawBufferPointer, _ b: UnsafeRawBufferPointer) -> Int {
    let shared = min(a.count, b.count)
    let difference = compareBytes(a, b, count: shared)
    return difference != 0 ? difference : a.count - b.count
}

/// Compares the first `count` bytes of both, eight at a time.
@inline(__always)
func compareBytes(_ a: UnsafeRawBufferPointer, _ b: UnsafeRawBufferPointer, count: Int) -> Int {
    var offset = 0
    while offset &+ 8 <= count {
        let x = UInt64(bigEndian: a.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
        let y = UInt64(bigEndian: b.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
        if x != y { return x < y ? -1 : 1 }
        offset &+= 8
    }
    while offset < count {
        if a[offset] != b[offset] { return a[offset] < b[offset] ? -1 : 1 }
        offset &+= 1
    }
    return 0
}

/// The bytes were not a value of the expected format: damage on disk, or a peer that speaks another language.
public struct CodecError: Error, Sendable, Equatable, CustomStringConvertible {
    public var description: String
    public init(_ description: String) { self.description = description }
}

/// The store's reads throw, and say where the bytes went wrong.
extension ByteReader {
    @inline(__always)
    mutating func requireByte() throws(CodecError) -> UInt8 {
        guard let byte = byte() else { throw endedEarly }
        return byte
    }

    /// Refuses bits past the 64th, because the store never writes them.
    @inline(__always)
    mutating func requireVarint() throws(CodecError) -> UInt64 {
        if !isAtEnd, bytes[offset] < 0x80 { return UInt64(try requireByte()) }
        return try requireLongVarint()
    }

    private mutating func requireLongVarint() throws(CodecError) -> UInt64 {
        let start = offset
        let value = varint()
        if offset &- start == Varint.largestByteCount, bytes[offset - 1] > 1 {
            throw CodecError("an integer before \(offset) has more than 64 bits")
        }
        guard let value else { throw endedEarly }
        return value
    }

    mutating func requireInteger() throws(CodecError) -> Int64 { Int64(bitPattern: try requireVarint()) }

    /// Reads a length, skips that many bytes, and returns where they are.
    mutating func requireRange() throws(CodecError) -> Range<Int> {
        let length = try requireVarint()
        let start = offset
        guard let count = Int(exactly: length), slice(count) != nil else {
            throw CodecError("\(length) bytes are announced at \(offset) of \(bytes.count)")
        }
        return start..<offset
    }

    mutating func requireArray() throws(CodecError) -> [UInt8] {
        let range = try requireRange()
        return range.isEmpty ? [] : Array(UnsafeRawBufferPointer(rebasing: bytes[range]))
    }

    /// Reads a number of elements of which each takes at least one byte.
    mutating func requireElementCount() throws(CodecError) -> Int {
        let count = try requireVarint()
        guard count <= UInt64(remaining) else {
            throw CodecError("\(count) elements are announced at \(offset) of \(bytes.count)")
        }
        return Int(count)
    }

    private var endedEarly: CodecError { CodecError("the bytes end at \(offset) inside a value") }
}

extension Int64 {
    init(bigEndianBytes bytes: some Collection<UInt8>) {
        self = bytes.prefix(8).reduce(0) { $0 << 8 | Int64($1) }
    }
}

import ByteCoding

/// The content of pages 0 and 1. The page with the higher transaction counts.
package struct BoltMeta: Equatable, Sendable {
    var pageBytes: Int
    var root: UInt64
    var freeList: UInt64
    var pageCount: UInt64
    var transaction: UInt64

    static let encodedBytes = 64
    private static let magic: UInt32 = 0xED0C_DAED
    private static let version: UInt32 = 2

    /// The size of all pages.
    package var fileBytes: Int { Int(pageCount) * pageBytes }

    var encoded: [UInt8] {
        var bytes: [UInt8] = []
        for field in [Self.magic, Self.version, UInt32(pageBytes), 0] { bytes.appendLittleEndian(field) }
        for field in [root, 0, freeList, pageCount, transaction] { bytes.appendLittleEndian(field) }
        bytes.appendLittleEndian(Self.checksum(bytes))
        return bytes
    }

    /// Returns nil if the bytes do not begin with bbolt's magic number.
    static func decode(_ bytes: UnsafeRawBufferPointer) throws -> BoltMeta? {
        var reader = ByteReader(bytes)
        guard reader.littleEndian() == magic else { return nil }
        guard let format: UInt32 = reader.littleEndian(), let pageBytes: UInt32 = reader.littleEndian(),
            reader.slice(4) != nil, let root: UInt64 = reader.littleEndian(), reader.slice(8) != nil,
            let freeList: UInt64 = reader.littleEndian(), let pageCount: UInt64 = reader.littleEndian(),
            let transaction: UInt64 = reader.littleEndian(),
            reader.littleEndian() == checksum(bytes.prefix(encodedBytes - 8))
        else { throw BoltError.damaged("a meta page does not match its checksum") }
        guard format == version else { throw BoltError.foreign("it is a bbolt file of version \(format), not 2") }
        guard 512...1 << 20 ~= pageBytes, pageBytes.nonzeroBitCount == 1, pageCount < 1 << 40 else {
            throw BoltError.damaged("it claims \(pageCount) pages of \(pageBytes) bytes")
        }
        return BoltMeta(
            pageBytes: Int(pageBytes), root: root, freeList: freeList, pageCount: pageCount, transaction: transaction)
    }

    /// FNV-1a of 64 bits.
    private static func checksum(_ bytes: some Sequence<UInt8>) -> UInt64 {
        bytes.reduce(0xcbf2_9ce4_8422_2325) { ($0 ^ UInt64($1)) &* 0x100_0000_01b3 }
    }
}

import Testing

@testable import ByteCoding

@Suite struct CRC32CTests {
    /// Vectors of RFC 3720, appendix B.4, and the usual check value.
    @Test(
        arguments: [
            (Array("123456789".utf8), 0xe306_9283), ([UInt8](repeating: 0, count: 32), 0x8a91_36aa),
            ([UInt8](repeating: 0xff, count: 32), 0x62a8_ab43), (Array(0..<32), 0x46dd_794e), ([], 0),
        ] as [([UInt8], UInt32)])
    func itHasTheStandardsValues(bytes: [UInt8], expected: UInt32) {
        #expect(bytes.withUnsafeBytes { CRC32C.checksum($0) } == expected)
        #expect(bytes.withUnsafeBytes { CRC32C.tabledChecksum($0) } == expected)
        let (head, tail) = (Array(bytes.prefix(5)), Array(bytes.dropFirst(5)))
        let first = head.withUnsafeBytes { CRC32C.checksum($0) }
        #expect(tail.withUnsafeBytes { CRC32C.checksum($0, continuing: first) } == expected)
    }

    /// From 3 KiB on, the instruction works on three strips at a time.
    @Test(arguments: [3_071, 3_072, 3_073, 6_143, 6_144, 6_157, 1_000_003] as [UInt64])
    func theTablesAgreeWithTheInstructionOnLongInput(count: UInt64) {
        let bytes = (0...count).map { UInt8(truncatingIfNeeded: ($0 * 2_654_435_761) >> 13) }
        bytes.dropFirst().withUnsafeBytes { part in
            #expect(CRC32C.tabledChecksum(part, continuing: 7) == CRC32C.checksum(part, continuing: 7))
        }
    }

    @Test func theTablesAgreeWithTheInstructionAtEveryLengthAndAlignment() {
        let bytes = (0..<48).map { UInt8(truncatingIfNeeded: $0 * 151) }
        for start in 0..<8 {
            for end in start...bytes.count {
                bytes[start..<end].withUnsafeBytes { part in
                    #expect(CRC32C.tabledChecksum(part, continuing: 7) == CRC32C.checksum(part, continuing: 7))
                }
            }
        }
    }
}

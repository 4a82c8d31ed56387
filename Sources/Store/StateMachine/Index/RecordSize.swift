/// The size of a record in 16 bits, for a sum over all records that need not be exact: up to 2,047 bytes it is, above that it is less by a thousandth at
/// most. (The upper five bits say by how many places the others are to be shifted.)
struct RecordSize: Sendable {
    private let code: UInt16

    /// A record's overhead in a file: its key there, and lengths.
    private static let overhead = 20
    private static let largest = 2047 << 31

    init(recordBytes count: Int) {
        let count = min(count, Self.largest)
        let shift = max(0, Int.bitWidth - count.leadingZeroBitCount - 11)
        code = UInt16(shift << 11 | count >> shift)
    }

    init(bits: UInt16) { code = bits }
    var bits: UInt16 { code }

    var storedBytes: Int { Int(code & 2047) << Int(code >> 11) + Self.overhead }
}

/// A record's approximate size in 16 bits, for the sum over all records. It is exact up to 2,047 bytes, and at most a
/// thousandth too small above that. The lower 11 bits are a mantissa, and the upper five say how far it is shifted left.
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

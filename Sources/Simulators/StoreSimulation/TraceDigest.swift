/// A running hash over what happened.
struct TraceDigest {
    private(set) var value: UInt64 = 0xcbf2_9ce4_8422_2325

    mutating func add(_ word: UInt64) {
        value = (value ^ word) &* 0x9e37_79b9_7f4a_7c15
        value ^= value >> 29
    }

    mutating func add(_ a: UInt64, _ b: UInt64, _ c: UInt64) {
        add(a)
        add(b)
        add(c)
    }

    mutating func add(_ bytes: [UInt8]) {
        var word = UInt64(bytes.count)
        for byte in bytes { word = (word &* 0x100_0000_01b3) ^ UInt64(byte) }
        add(word)
    }
}

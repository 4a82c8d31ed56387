/// The keys and values of a run, and the numbers by which the checker of histories knows them: their order is the same.
///
/// This type decides by itself which keys a range holds, because the store is under test.
package struct KeySpace {
    /// In order.
    package let keys: [[UInt8]]
    private let hasLargeValues: Bool

    package init(_ swarm: Swarm) {
        keys = (0..<swarm.keys).map { [UInt8(ascii: "k"), UInt8(ascii: "a") + UInt8($0)] }
        hasLargeValues = swarm.largeValues
    }

    package static let all = (key: Array("k".utf8), rangeEnd: Array("l".utf8))

    package func number(of key: [UInt8]) -> Int? { keys.firstIndex(of: key) }

    /// The keys in a request's range: one, those before an end, or all that follow if the end is one byte 0.
    package func numbers(_ key: [UInt8], _ rangeEnd: [UInt8]) -> Range<Int> {
        if rangeEnd.isEmpty { return number(of: key).map { $0..<$0 + 1 } ?? 0..<0 }
        let first = place(of: key)
        return first..<max(first, rangeEnd == [0] ? keys.count : place(of: rangeEnd))
    }

    private func place(of bound: [UInt8]) -> Int {
        keys.firstIndex { !$0.lexicographicallyPrecedes(bound) } ?? keys.count
    }

    /// 0 is the empty value. Large ones are filled up to a length that follows from the number.
    package func value(_ number: UInt64) -> [UInt8] {
        guard number > 0 else { return [] }
        let filling = filling(of: number)
        return [UInt8](unsafeUninitializedCapacity: 8 + filling) { bytes, count in
            for place in 0..<8 { bytes[place] = UInt8(truncatingIfNeeded: number >> UInt64(56 - 8 * place)) }
            for place in 8..<8 + filling { bytes[place] = UInt8(truncatingIfNeeded: number) }
            count = 8 + filling
        }
    }

    /// nil if it is none of a client's.
    package func number(ofValue value: [UInt8]) -> UInt64? {
        if value.isEmpty { return 0 }
        guard value.count >= 8 else { return nil }
        let number = value[..<8].reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
        return number > 0 && value.count == 8 + filling(of: number) ? number : nil
    }

    private func filling(of number: UInt64) -> Int {
        hasLargeValues ? Int(truncatingIfNeeded: (number &* 0x9e37_79b9_7f4a_7c15) >> 53) : 0
    }
}

// # SeededRandom: numbers that look random and repeat from a seed
//
// Raft spreads its timeouts with them, and simulations and tests replay a failure by its seed. Recorded seeds depend on the exact
// sequence, so it must not change. The numbers are predictable: do not use them for secrets.

/// The generator SplitMix64. (Steele, Lea, Flood, 2014.)
public struct SplitMix64: RandomNumberGenerator, Sendable {
    @usableFromInline var state: UInt64

    /// Starts the sequence of `seed`.
    @inlinable public init(seed: UInt64) { state = seed }

    /// Returns the next number of the sequence.
    @inlinable public mutating func next() -> UInt64 {
        skip(1)
        var mixed = state
        mixed = (mixed ^ (mixed >> 30)) &* 0xbf58_476d_1ce4_e5b9
        mixed = (mixed ^ (mixed >> 27)) &* 0x94d0_49bb_1331_11eb
        return mixed ^ (mixed >> 31)
    }

    /// Returns the next number modulo `bound`, which must be positive.
    @inlinable public mutating func next(below bound: Int) -> Int { Int(next() % UInt64(bound)) }

    /// Skips `count` numbers in constant time.
    @inlinable public mutating func skip(_ count: UInt64) { state &+= count &* 0x9e37_79b9_7f4a_7c15 }
}

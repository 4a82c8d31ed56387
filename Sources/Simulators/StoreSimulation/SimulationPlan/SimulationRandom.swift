import SeededRandom

/// The source of everything random in a run.
package struct SimulationRandom {
    private var generator: SplitMix64

    package init(seed: UInt64) {
        // Neighbouring seeds must not begin alike.
        var first = SplitMix64(seed: seed)
        generator = SplitMix64(seed: first.next())
    }

    package mutating func next() -> UInt64 { generator.next() }

    /// A stream of its own: what is drawn from it changes nothing here.
    package mutating func branch() -> SimulationRandom { SimulationRandom(seed: next()) }

    /// Uniform in `0 ..< bound`.
    package mutating func below(_ bound: Int64) -> Int64 { Int64(next().multipliedFullWidth(by: UInt64(bound)).high) }
    package mutating func below(_ bound: Int) -> Int { Int(below(Int64(bound))) }
    package mutating func between(_ low: Int64, _ high: Int64) -> Int64 { low + below(high - low + 1) }
    package mutating func between(_ low: Int, _ high: Int) -> Int { low + below(high - low + 1) }

    package mutating func chance(perMille: Int) -> Bool { perMille > 0 && below(1000) < perMille }

    package mutating func pick<Value>(_ values: [Value]) -> Value { values[below(values.count)] }
}

import Synchronization

/// The results of the comparisons of hashes that this member has led.
package final class CorruptionMetrics: Sendable {
    package enum Outcome: String, CaseIterable, Sendable {
        case sound, incomplete, suspected, corrupt, split
    }

    /// True while this member leads and knows of a difference for which no member can be blamed.
    package let isSplit = Atomic(false)
    private let counts = Mutex<[Outcome: Int]>([:])

    package func count(_ outcome: Outcome) { counts.withLock { $0[outcome, default: 0] += 1 } }

    package func total(_ outcome: Outcome) -> Int { counts.withLock { $0[outcome] ?? 0 } }
}

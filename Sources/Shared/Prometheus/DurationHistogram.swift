import Synchronization

/// Counts of durations in buckets that double from the first bound, as all of etcd's do.
package final class DurationHistogram: Sendable {
    package struct Counts {
        /// The last bucket counts the durations above all bounds.
        package var buckets: [UInt64]
        package var sumNanoseconds: Int64 = 0
    }
    /// In nanoseconds.
    package let firstBound: Int64
    private let boundCount: Int
    private let counts: Mutex<Counts>

    /// - Parameters:
    ///   - firstBound: in nanoseconds.
    ///   - boundCount: how many buckets have a bound.
    package init(firstBound: Int64 = 1_000_000, boundCount: Int = 14) {
        self.firstBound = firstBound
        self.boundCount = boundCount
        counts = Mutex(Counts(buckets: [UInt64](repeating: 0, count: boundCount + 1)))
    }

    package var current: Counts { counts.withLock { $0 } }
    package var boundsInSeconds: [Double] { (0..<boundCount).map { Double(firstBound << Int64($0)) / 1e9 } }

    package func observe(_ duration: Duration) { observe(nanoseconds: Int64(duration / .nanoseconds(1))) }

    /// Records `count` durations of the same length.
    package func observe(nanoseconds: Int64, count: Int = 1) {
        var bucket = 0
        while bucket < boundCount, nanoseconds > firstBound << Int64(bucket) { bucket += 1 }
        counts.withLock {
            $0.buckets[bucket] += UInt64(count)
            $0.sumNanoseconds += nanoseconds * Int64(count)
        }
    }
}

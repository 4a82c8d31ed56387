import Synchronization

/// Counts of durations in buckets.
package final class DurationHistogram: Sendable {
    package struct Counts {
        /// The last bucket counts the durations above all bounds.
        package var buckets: [UInt64]
        package var sumNanoseconds: Int64 = 0
    }
    /// In nanoseconds.
    package let bounds: [Int64]
    private let counts: Mutex<Counts>

    /// - Parameter bounds: in nanoseconds, ascending.
    package init(bounds: [Int64]) {
        self.bounds = bounds
        counts = Mutex(Counts(buckets: [UInt64](repeating: 0, count: bounds.count + 1)))
    }

    /// Makes buckets that double from the first bound, as etcd's own do.
    ///
    /// - Parameters:
    ///   - firstBound: in nanoseconds.
    ///   - boundCount: how many buckets have a bound.
    package convenience init(firstBound: Int64 = 1_000_000, boundCount: Int = 14) {
        self.init(bounds: (0..<boundCount).map { firstBound << Int64($0) })
    }

    package var current: Counts { counts.withLock { $0 } }
    package var boundsInSeconds: [Double] { bounds.map { Double($0) / 1e9 } }

    package func observe(_ duration: Duration) { observe(nanoseconds: Int64(duration / .nanoseconds(1))) }

    /// Records `count` durations of the same length.
    package func observe(nanoseconds: Int64, count: Int = 1) {
        var bucket = 0
        while bucket < bounds.count, nanoseconds > bounds[bucket] { bucket += 1 }
        counts.withLock {
            $0.buckets[bucket] += UInt64(count)
            $0.sumNanoseconds += nanoseconds * Int64(count)
        }
    }
}

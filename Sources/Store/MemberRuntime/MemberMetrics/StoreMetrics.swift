import Replica
import Synchronization

#if canImport(Glibc)
    import Glibc
#endif

/// The figures of the store that no request has to update: the apply stage copies them twice a second, and for a scrape.
package final class StoreMetrics: Sendable {
    package struct Figures: Sendable {
        package var totals = StoreTotals()
        package var authRevision: UInt64 = 0
        /// The watches that are behind the store, or paused because their client is slow.
        package var slowWatches = 0
        /// The views of the state that large reads, hashes and snapshots hold.
        package var openViews = 0
        /// The members that a comparison of hashes has stopped.
        package var quarantinedMembers: [UInt64] = []
    }

    package let figures = Mutex(Figures())
    /// One observation for each slice of a compaction's removal, during which the apply stage does nothing else.
    package let compactionPauses = DurationHistogram(firstBound: 1_000_000, boundCount: 13)
    /// One observation for each removal, from its first slice to its last.
    package let compactions = DurationHistogram(firstBound: 100_000_000, boundCount: 14)
    /// The end of the last removal in seconds since 1970; 0 for none since the start.
    package let lastCompactionTime = Atomic<Int>(0)
    private let removalStart = Mutex<Int64?>(nil)

    /// Records one slice of a compaction's removal. The times are nanoseconds of the monotonic clock.
    package func recordRemoval(from start: Int64, to end: Int64, isLast: Bool) {
        compactionPauses.observe(nanoseconds: end - start)
        let first = removalStart.withLock { stored in
            let first = stored ?? start
            stored = isLast ? nil : first
            return first
        }
        guard isLast else { return }
        compactions.observe(nanoseconds: end - first)
        lastCompactionTime.store(time(nil), ordering: .relaxed)
    }
}

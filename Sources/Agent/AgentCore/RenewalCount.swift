/// Tells from a lease's remaining time whether somebody renews it. Nobody renews the lease of a machine's last boot.
package struct RenewalCount: Sendable {
    /// One renewal proves nothing, because it may have been on its way when its sender died.
    private static let proof = 2

    private var last: (remaining: Duration, term: UInt64)?
    private var renewals = 0

    package init() {}

    /// Whether the lease's holder is certainly alive.
    package var isHolderAlive: Bool { renewals >= Self.proof }

    /// Records the store's answer about the lease.
    package mutating func observe(remaining: Duration, term: UInt64) {
        defer { last = (remaining, term) }
        guard let last else { return }
        if term != last.term {
            // A new leader starts the time of every lease again.
            renewals = 0
        } else if remaining > last.remaining {
            renewals += 1
        }
    }
}

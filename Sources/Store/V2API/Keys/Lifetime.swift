/// A node's TTL.
struct Lifetime: Equatable {
    /// About 3,000 years. Its end still has a year of four digits, and no sum of milliseconds overflows.
    static let longestSeconds: Int64 = 100_000_000_000

    let seconds: Int64
    /// The end since 1970, by the clock of the gulpd that took the request.
    let endMilliseconds: Int64

    /// The time that is left. It stays within the TTL, however much the clocks differ.
    func remainingMilliseconds(nowMilliseconds now: Int64) -> Int64 {
        min(max(0, endMilliseconds - now), seconds * 1000)
    }

    /// The remainder for answers, rounded up. Clients take 0 for a node without a TTL.
    func shownSeconds(nowMilliseconds now: Int64) -> Int64 {
        max(1, (remainingMilliseconds(nowMilliseconds: now) + 999) / 1000)
    }
}

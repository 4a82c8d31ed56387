typealias Instant = ContinuousClock.Instant

/// How fast a leader's transfers may be together.
package enum TransferRate: Sendable, Equatable {
    case unlimited
    case fixed(bytesPerSecond: Int)
    /// Unlimited while the leader is idle. The limit falls as its clients get busy, down to the given rate.
    case yielding(leastBytesPerSecond: Int)
}

/// Spreads bytes over time, so that they leave at no more than a given rate.
struct Pacer {
    private let rate: TransferRate
    private var bookedUntil: Instant?
    var clients = ClientLoad()

    /// A sender that comes late may make up this much time. A longer pause earns no burst.
    static let slack = Duration.milliseconds(50)

    init(_ rate: TransferRate) { self.rate = rate }

    /// Books the time that `bytes` take, behind all earlier bookings, and returns its end.
    mutating func book(_ bytes: Int, now: Instant) -> Instant {
        let time: Duration
        switch rate {
        case .unlimited: return now
        case .fixed(let limit): time = .seconds(bytes) / limit
        case .yielding(let least): time = .seconds(bytes) / least * clients.share
        }
        let end = max(bookedUntil ?? now, now - Self.slack) + time
        bookedUntil = end
        return end
    }
}

typealias Instant = ContinuousClock.Instant

/// Spreads bytes over time, so that they leave at no more than a given rate.
struct Pacer {
    private let bytesPerSecond: Int?
    private var bookedUntil: Instant?

    /// A sender that comes late may make up this much time. A longer pause earns no burst.
    static let slack = Duration.milliseconds(50)

    /// - Parameter bytesPerSecond: nil for no limit.
    init(bytesPerSecond: Int?) { self.bytesPerSecond = bytesPerSecond }

    /// Books the time that `bytes` take, behind all earlier bookings, and returns its end.
    mutating func book(_ bytes: Int, now: Instant) -> Instant {
        guard let bytesPerSecond else { return now }
        let end = max(bookedUntil ?? now, now - Self.slack) + Duration.seconds(bytes) / bytesPerSecond
        bookedUntil = end
        return end
    }
}

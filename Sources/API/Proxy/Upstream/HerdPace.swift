import NIOCore

/// Spreads the connections that the proxies of a large fleet make when they all lose their member at once.
///
/// Each new connection costs a voter a TLS handshake. If thousands come together, each waits so long that its proxy
/// tries the next voter too, and the renewals wait behind them all. In a small cluster every delay here is zero.
struct HerdPace {
    /// About the time that a voter needs to take on one proxy.
    private static let timePerClient = TimeAmount.microseconds(600)
    /// A lease of ten seconds has more than six left when its renewal fails.
    private static let widestSpread = TimeAmount.seconds(2)
    /// A herd that is served within the head start of one probe does no harm.
    private static let narrowestSpread = TimeAmount.milliseconds(250)
    private static let largestCrowd: Int64 = 1_000_000

    /// The number of clients that would look for another member together with this proxy.
    private(set) var crowd: Int64 = 0

    /// The time over which the member's clients are spread.
    var spread: TimeAmount {
        let needed = Self.timePerClient * crowd
        return needed < Self.narrowestSpread ? .zero : min(needed, Self.widestSpread)
    }

    /// Records the member's number of clients. It falls slowly here, because a member that has just returned has few.
    mutating func record(crowd reported: Int64) { crowd = max(min(reported, Self.largestCrowd), crowd * 9 / 10) }

    /// Returns a random part of the spread.
    func jitter() -> TimeAmount { .nanoseconds(.random(in: 0...spread.nanoseconds)) }

    /// Returns how long a member that is still connected gets to find its quorum again. Most often the cause is an
    /// election, and no other member would do better.
    func patience() -> TimeAmount { .nanoseconds(.random(in: spread.nanoseconds / 2...spread.nanoseconds)) }
}

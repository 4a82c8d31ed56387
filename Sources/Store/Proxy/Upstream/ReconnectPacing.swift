import NIOCore

/// Spreads the connections that the proxies of a large fleet make when they all lose their member at once.
///
/// Each new connection costs a voter a TLS handshake. If thousands come together, each waits so long that its proxy
/// tries the next voter too, and the voters never catch up. So every wait of a proxy grows with the fleet, and the whole
/// fleet asks a voter for no more handshakes than it can compute. In a small cluster every delay here is zero.
struct ReconnectPacing {
    /// If all proxies can reconnect within the head start of one probe, they need not be spread out.
    private static let narrowestSpread = TimeAmount.milliseconds(250)
    private static let largestCrowd: Int64 = 1_000_000
    private static let longestLeaseSeconds: Int64 = 3_600
    /// Voters have other work too, and some machines take several times as long for a handshake.
    private static let margin = 4

    /// The number of clients that would look for another member together with this proxy.
    private(set) var crowd: Int64 = 0
    /// About the time that a voter needs to take on one proxy.
    private var timePerClient = TimeAmount.zero
    /// The extremes of the node's own leases in seconds: the agent's, and that of its offer to self-repair.
    private var shortestLease = longestLeaseSeconds
    private var longestLease: Int64 = 0

    /// The time over which the member's clients are spread.
    var spread: TimeAmount { timeForAll < Self.narrowestSpread ? .zero : min(timeForAll * Self.margin, widestSpread) }

    /// The lease in seconds that would outlast the reconnection of all clients; nil if one of the node's own does.
    var advisedLeaseSeconds: Int64? {
        // The lease is 3.5 times the time for all handshakes. When one of three voters fails, the other two must accept its
        // clients within the remaining two thirds of the lease, beside their other work.
        let advised = (timeForAll * 7).nanoseconds / 2 / 1_000_000_000
        return advised > longestLease ? advised : nil
    }

    private var timeForAll: TimeAmount { timePerClient * crowd }

    /// A lease has two thirds left when its renewal fails, which is time for three tries.
    private var widestSpread: TimeAmount { .milliseconds(shortestLease * 200) }

    /// Records what the answer to a renewal has shown. The crowd falls slowly here, because a member that has just
    /// returned has few clients.
    mutating func record(crowd reported: Int64, leaseSeconds seconds: Int64, usesTLS: Bool) {
        // The answer for a lease that has ended tells nothing of its length.
        guard seconds > 0 else { return }
        crowd = max(min(reported, Self.largestCrowd), crowd * 9 / 10)
        timePerClient = usesTLS ? .milliseconds(5) : .microseconds(600)
        shortestLease = min(shortestLease, seconds)
        longestLease = max(longestLease, seconds)
    }

    /// Returns a random part of the spread.
    func jitter() -> TimeAmount { .nanoseconds(.random(in: 0...spread.nanoseconds)) }

    /// Returns how long to wait for one voter before another is tried. Most often the cause of the trouble is an
    /// election or the herd itself, and no other voter would do better.
    func gap() -> TimeAmount { .nanoseconds(.random(in: spread.nanoseconds / 2...spread.nanoseconds)) }
}

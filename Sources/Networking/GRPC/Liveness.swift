import NIOCore

/// Whether a client asks too often whether the server lives, by the rules of grpc-go's servers, which etcd is one of: pings need a
/// call that is open and so much time between them, unless something was answered meanwhile. Two too many are forgiven.
struct PingAllowance {
    /// 0 for no such rule.
    let minimumInterval: TimeAmount
    private var lastPing: NIODeadline?
    private var strikes = 0
    /// Something was sent since the last ping.
    var hasAnswered = false

    private static let forgiven = 2
    /// The shortest interval between the pings of a client without calls.
    private static let idleInterval = TimeAmount.hours(2)

    init(minimumInterval: TimeAmount) { self.minimumInterval = minimumInterval }

    /// - Returns: false if the client has asked too often.
    mutating func admitsPing(at now: NIODeadline, hasCalls: Bool) -> Bool {
        defer { lastPing = now }
        if hasAnswered {
            hasAnswered = false
            strikes = 0
            return true
        }
        guard minimumInterval > .zero else { return true }
        let interval = hasCalls ? minimumInterval : Self.idleInterval
        if let lastPing, now - lastPing < interval { strikes += 1 }
        return strikes <= Self.forgiven
    }
}

/// When a silent client is asked whether it lives: after an interval without a byte, noticed by looking four times in it.
struct SilenceWatch {
    private var silentLooks = 0
    private static let looksPerInterval = 4

    /// How long to wait between two looks.
    static func pause(interval: TimeAmount) -> TimeAmount {
        .nanoseconds(max(1, interval.nanoseconds / Int64(looksPerInterval)))
    }

    /// - Parameter hasRead: whether anything came since the last look.
    /// - Returns: true when the client is to be asked now.
    mutating func look(hasRead: Bool) -> Bool {
        silentLooks = hasRead ? 0 : silentLooks + 1
        return silentLooks == Self.looksPerInterval
    }
}

import NIOCore

/// Decides when a proxy checks its member, and when an answer counts as late.
///
/// Each search for another member costs the voters new connections. If the whole cluster is slow, a thousand proxies
/// that search would slow it further. So the limit for lateness grows with the time that the last check took.
struct CheckPace {
    /// The ``ReconnectPacing/spread``. The checks of a large fleet are rarer, so that their sum does not grow with it.
    var spread = TimeAmount.zero
    private(set) var lateAfter = TimeAmount.milliseconds(500)
    private var checkedAt = NIODeadline.distantPast
    private var vouchedAt = NIODeadline.distantPast

    /// Records that a renewal has shown all that a check would: a quorum, and an unchanged list of members.
    mutating func recordVouching(at time: NIODeadline) { vouchedAt = max(vouchedAt, time) }

    mutating func recordCheck(from start: NIODeadline, to end: NIODeadline) {
        checkedAt = end
        lateAfter = min(max((end - start) * 4, .milliseconds(500)), .seconds(2))
    }

    /// When the next check is due if there is no doubt. Renewals do not put it off for ever: in a store without writes
    /// they cannot show that the member has stopped applying its log.
    var nextRegularCheck: NIODeadline {
        min(max(checkedAt, vouchedAt) + .seconds(5) + spread, checkedAt + .seconds(600))
    }

    /// - Parameter hasDoubt: whether an answer is late or the last check has failed.
    func isCheckDue(_ now: NIODeadline, hasDoubt: Bool) -> Bool {
        // A search waits for at least half of the spread, so several checks can still call it off.
        now >= (hasDoubt ? checkedAt + max(lateAfter, .nanoseconds(spread.nanoseconds / 8)) : nextRegularCheck)
    }
}

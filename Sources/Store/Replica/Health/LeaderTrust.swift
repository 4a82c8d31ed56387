/// A follower's record of how steadily its leader's messages arrive. It begins anew with each term.
///
/// A bad link lets a message through now and then, and each restarts Raft's election timeout. The leader's own
/// resignation would have to pass the same link.
struct LeaderTrust: Sendable {
    private let limits: HealthLimits
    /// Each tick without a message raises it, and each tick with one lowers it.
    private var doubt = 0
    private var silentTicks = 0
    private var steadyTicks = 0
    /// The longest time for which no tick has found the leader silent.
    private(set) var longestSteadyTicks = 0

    init(_ limits: HealthLimits) { self.limits = limits }

    /// Whether the leader is silent now, and has been for most of the recent time.
    var isLost: Bool { doubt >= limits.election && silentTicks > limits.silence }

    mutating func recordMessage() { silentTicks = 0 }

    mutating func tick() {
        doubt = silentTicks == 0 ? max(0, doubt - 1) : min(limits.sickAfter, doubt + 1)
        silentTicks += 1
        steadyTicks = silentTicks > limits.silence ? 0 : steadyTicks + 1
        longestSteadyTicks = max(longestSteadyTicks, steadyTicks)
    }
}

/// The time after a resignation in which the next one needs stronger evidence, so that the lead does not go round.
///
/// It doubles with each resignation. Every new leader restarts all leases, so a lead that kept moving at a fixed pace
/// would keep longer leases from ever ending.
struct QuietPeriod: Sendable {
    private let shortest: Int
    /// The ticks of the latest period; 0 before the first.
    private var length = 0
    private var end = 0
    /// The term of the latest resignation, which each of its heartbeats repeats.
    private var term = Term.zero

    init(_ limits: HealthLimits) { shortest = 30 * limits.election }

    /// A leader that was responsive for this many ticks may resign during the period too. At first these are two
    /// election timeouts.
    var proofOfHealth: Int { length / 15 }

    /// Whether the period began with the resignation of an earlier leader than this term's, and still lasts.
    func protectsLeader(of term: Term, atTick tick: Int) -> Bool { tick < end && term != self.term }

    mutating func recordResignation(in term: Term, atTick tick: Int) {
        guard term > self.term else { return }
        self.term = term
        let followsSoon = tick < end + length
        length = followsSoon ? min(2 * length, 64 * shortest) : shortest
        end = tick + length
    }
}

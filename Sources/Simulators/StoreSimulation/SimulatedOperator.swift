/// The cluster's operator. It changes the members one step after another, asks again when there is no answer, and never
/// uses an id twice.
struct SimulatedOperator {
    /// Each is one change of the configuration; the next waits for it.
    var steps: [[MemberListChange]] = []
    var askAgainAt: Int64 = 0
    private(set) var timesAsked = 0
    /// Whether the current step removes the member that was the leader when the step was requested.
    var removesLeader = false
    /// Where the last answer is awaited.
    var awaited: (place: Int, request: RequestID)?
    /// Changes that were asked for, and may yet be made.
    private(set) var open: [(change: ConfChangeV2, requests: [RequestID])] = []
    /// Machines of removed members, and when each is shut down.
    var departures: [(place: Int, time: Int64)] = []
    /// The successors of members with damaged disks.
    var replacements: [MemberID] = []
    /// The number of alarms that were active at the operator's last check.
    var alarms = 0
    var random: SimulationRandom
    private var lastMember: UInt64
    private var requests: UInt64 = 0

    private static let requestBits: UInt64 = 3 << 62

    init(founders: Int, _ random: inout SimulationRandom) {
        lastMember = UInt64(founders)
        self.random = random.branch()
    }

    static func isOwn(_ request: RequestID) -> Bool { request.rawValue & requestBits == requestBits }

    mutating func newRequest() -> RequestID {
        requests += 1
        return RequestID(Self.requestBits | requests)
    }

    mutating func newMember() -> MemberID {
        lastMember += 1
        return MemberID(lastMember)
    }

    mutating func asked(_ request: RequestID, _ changes: [MemberListChange]) {
        timesAsked += 1
        let change = ConfChangeV2(changes: changes.map(\.memberChange))
        if let position = open.firstIndex(where: { $0.change == change }) {
            open[position].requests.append(request)
        } else {
            open.append((change, [request]))
            // Assume that the oldest request had no effect.
            if open.count > 12 { open.removeFirst() }
        }
    }

    /// Its outcome is known, or it will never have one.
    mutating func close(_ isKnown: (RequestID) -> Bool) {
        for position in open.indices { open[position].requests.removeAll(where: isKnown) }
        open.removeAll { $0.requests.isEmpty }
    }

    mutating func finishStep() {
        steps.removeFirst()
        timesAsked = 0
        askAgainAt = 0
        removesLeader = false
    }

    mutating func giveUp() {
        steps = []
        timesAsked = 0
        askAgainAt = 0
    }
}

/// A packet between members.
final class Parcel {
    enum Content {
        case messages([Message])
        /// A state and the message it travels beside.
        case snapshot(Message, StateImage)
        /// A question that only the leader can answer, for a request at the sender.
        case question(ReadQuestion, token: UInt64)
        /// nil if the member did not lead.
        case answer(token: UInt64, ClientReply?)
    }
    let from: Int
    let to: Int
    let content: Content
    /// The addressed member; nil for any member at that place.
    var recipient: MemberID? {
        switch content {
        case .messages(let messages): messages.first?.to
        case .snapshot(let message, _): message.to
        case .question, .answer: nil
        }
    }
    init(from: Int, to: Int, _ content: Content) {
        self.from = from
        self.to = to
        self.content = content
    }
}

/// Decides what becomes of a parcel: which links are cut, what is lost, how long the rest takes.
struct SimulatedNetwork {
    private let swarm: Swarm
    private let places: Int
    /// How many partitions cut a link; row `from`, column `to`.
    private var cuts: [Int]
    /// The time until which a link is cut in any case.
    private var cutUntil: [Int64]
    /// For each place, the chance that its links lose a message, and until when.
    private var lossyLinks: [(perMille: Int, until: Int64)]
    private var lastArrival: [Int64]
    private var loss: Chance
    private var straggling: Chance
    private var duplication: Chance
    private var snapshotLoss: Chance
    /// Nothing is lost, late or doubled any more; links may still be cut.
    private var isCalm = false

    init(_ swarm: Swarm, places: Int, _ random: inout SimulationRandom) {
        self.swarm = swarm
        self.places = places
        cuts = Array(repeating: 0, count: places * places)
        cutUntil = Array(repeating: 0, count: places * places)
        lossyLinks = Array(repeating: (0, 0), count: places)
        lastArrival = Array(repeating: 0, count: places * places)
        loss = Chance(perMille: swarm.loss, &random)
        straggling = Chance(perMille: swarm.straggling, &random)
        duplication = Chance(perMille: swarm.duplication, &random)
        snapshotLoss = Chance(perMille: swarm.snapshotLoss, &random)
    }

    func isCut(from: Int, to: Int, now: Int64) -> Bool {
        cuts[from * places + to] > 0 || now < cutUntil[from * places + to]
    }

    mutating func cut(_ links: [Link], until end: Int64) {
        for link in links { cutUntil[link.from * places + link.to] = max(cutUntil[link.from * places + link.to], end) }
    }

    mutating func lose(perMille: Int, at place: Int, until end: Int64) { lossyLinks[place] = (perMille, end) }

    mutating func cut(_ links: [Link]) { for link in links { cuts[link.from * places + link.to] += 1 } }
    mutating func repair(_ links: [Link]) { for link in links { cuts[link.from * places + link.to] -= 1 } }

    /// The faults are over, and all links whole.
    mutating func calm() {
        isCalm = true
        cutUntil = Array(repeating: 0, count: places * places)
        lossyLinks = Array(repeating: (0, 0), count: places)
        cuts = Array(repeating: 0, count: places * places)
    }

    /// When it arrives; nil for never.
    mutating func arrival(
        from: Int, to: Int, now: Int64, _ random: inout SimulationRandom, _ census: inout Census
    ) -> Int64? {
        let lossy = lossyLinks[now < lossyLinks[from].until ? from : to]
        let isLostOnBadLink = now < lossy.until && random.chance(perMille: lossy.perMille)
        if isCut(from: from, to: to, now: now) || isLostOnBadLink || (!isCalm && loss.strikes()) {
            census.count(.messagesLost)
            return nil
        }
        var delay = swarm.latency + (swarm.jitter > 0 ? random.below(swarm.jitter) : 0)
        if !isCalm, straggling.strikes() { delay += straggling.random.below(swarm.straggleDelay) }
        let time = now + delay
        if time < lastArrival[from * places + to] {
            census.count(.messagesReordered)
        } else {
            lastArrival[from * places + to] = time
        }
        return time
    }

    mutating func losesSnapshot() -> Bool { !isCalm && snapshotLoss.strikes() }

    /// Decides whether a parcel is delivered twice. A proposal is duplicated only if members apply it once anyway
    /// (`mayBeRepeated`). Production never resends other proposals, and a TCP connection does not duplicate them.
    mutating func duplicates(_ messages: [Message]) -> Bool {
        !isCalm && duplication.strikes()
            && !messages.contains { $0.kind == .propose && !$0.entries.allSatisfy(\.mayBeRepeated) }
    }
}

/// The network path from one member to another. The opposite direction is another link.
struct Link {
    var from: Int
    var to: Int
}

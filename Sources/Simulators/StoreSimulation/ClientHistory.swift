import Linearizability

/// The requests and answers of all clients of a run. At the end, a model that shares nothing with `StateMachine` judges
/// whether one sequential store could have produced them.
///
/// Every request that may change something is in it from when it reached a member, answered or not; every read and every refusal
/// once it is answered. Reads of earlier revisions, reads that may be stale, and the keys of leases bear witness of the revision
/// they tell of. So do the watches that show everything, which is what makes a judgement certain and quick
/// (`KeyValueHistory.check`). Answers without a revision are checked at once: see `Circumstances`.
struct ClientHistory {
    private typealias Model = KeyValueModel

    var circumstances = Circumstances()
    private var history: KeyValueHistory
    private let terms: ModelTerms
    private let space: KeySpace
    private let swarm: Swarm
    private let slowestClock: Int64
    /// Whether a watch has shown a revision whole.
    private var isWatched: [Bool] = []
    /// The pseudo-client that revokes expired leases.
    private static let members = -1

    init(_ swarm: Swarm) {
        self.swarm = swarm
        space = KeySpace(swarm)
        terms = ModelTerms(space)
        history = KeyValueHistory(keys: swarm.keys)
        slowestClock = swarm.isTurmoil ? 400 : Int64(swarm.drift)
    }

    // MARK: Requests

    /// A request has reached a member.
    ///
    /// - Returns: which operation it is, if it may change keys.
    mutating func sent(_ request: ClientRequest, by client: Int, at time: Int64) -> Int? {
        guard case .write(let command) = request else { return nil }
        circumstances.sent(command)
        if case .leaseGrant(let grant) = command {
            // The lease may expire at any time after its grant, so record an unanswered revocation. The oracle checks that
            // it does not expire early.
            _ = history.call(.revoke(lease: grant.id), by: Self.members, at: time)
        }
        return terms.call(command).map { history.call($0, by: client, at: time) }
    }

    /// It will never take effect.
    mutating func dropped(_ pending: SimulatedClient.Pending, at now: Int64) {
        guard case .write(let command) = pending.request else { return }
        circumstances.settled(command)
        if let operation = pending.operation {
            history.answer(operation, .refused(.other("dropped"), revision: nil), at: now)
        }
    }

    // MARK: Answers

    mutating func answered(
        _ pending: SimulatedClient.Pending, _ reply: ClientReply, by client: Int, at now: Int64,
        _ memory: inout ClientMemory
    ) throws {
        switch (pending.request, reply.content) {
        case (.write(let command), .written(let outcome)):
            try circumstances.check(
                outcome, of: command, revision: reply.revision, since: pending.sentAt,
                compactedBefore: pending.compacted, now: now)
            if case .failure(let error) = outcome, error == .noSpace || error == .corrupt {
                memory.wasRefusedByAlarm = true
            }
            guard let operation = pending.operation else { return }
            var pastReads: [ModelTerms.PastRead] = []
            let answer = try terms.answer(outcome, to: command, revision: reply.revision, &pastReads)
            history.answer(operation, answer, at: now)
            bearWitness(pastReads, by: client, at: now)
        case (.read(let question, let isSerializable), .read(let answer)):
            try read(
                question, answer, reply.revision, isSerializable: isSerializable, pending, by: client, at: now, &memory)
        default:
            throw Violation("a request is answered like another: \(pending.request) with \(reply.content)")
        }
    }

    private mutating func read(
        _ question: ReadQuestion, _ answer: ReadAnswer, _ revision: Int64, isSerializable: Bool,
        _ pending: SimulatedClient.Pending, by client: Int, at now: Int64, _ memory: inout ClientMemory
    ) throws {
        let start = pending.sentAt
        let compacted = isSerializable ? nil : pending.compacted
        switch (question, answer) {
        case (.range(let query), .range(let result)):
            try circumstances.check(
                result.error, reading: query.revision > 0 ? [query.revision] : [], revision: revision,
                compactedBefore: compacted)
            guard case .success(let range) = result else { return }
            let page = try terms.page(range, of: query)
            remember(page, of: query, &memory)
            if isSerializable {
                let state = query.revision > 0 ? query.revision : revision
                history.witness(.read(terms.query(query), page), at: state, by: client, seenAt: now)
                history.reach(revision, by: client, at: now)
            } else {
                history.append(
                    .query(terms.query(query)), by: client, calledAt: start, .done(.page(page), revision: revision),
                    at: now)
            }
        case (.transaction(let transaction), .transaction(let result)):
            var pastReads: [ModelTerms.PastRead] = []
            guard case .success(let result) = result else {
                return try circumstances.check(
                    result.error, reading: transaction.pastRevisions, revision: revision, compactedBefore: compacted)
            }
            let outcome = try terms.outcome(result, of: transaction, revision: revision, &pastReads)
            try circumstances.check(
                nil, reading: pastReads.map(\.revision), revision: revision, compactedBefore: compacted)
            let call = terms.transaction(transaction)
            if isSerializable {
                history.witness(.answered(call, outcome), at: revision, by: client, seenAt: now)
            } else {
                history.append(
                    .transaction(call), by: client, calledAt: start, .done(outcome, revision: revision), at: now)
            }
            bearWitness(pastReads, by: client, at: now)
        case (.hashKV(let asked), .hashKV(let result)):
            try circumstances.check(
                result.error, reading: asked > 0 ? [asked] : [], revision: revision, compactedBefore: compacted)
        case (.leases, .leases(let ids)):
            try circumstances.check(leases: ids, since: start, now: now)
        case (.alarms, .alarms(let alarms)):
            try circumstances.check(alarms: alarms, since: start)
            memory.alarms = alarms
        case (.renewLease(let id), .renewed(let result)):
            try circumstances.check(result, of: id, since: start, now: now)
        case (.timeToLive(let id, let withKeys), .timeToLive(let result)):
            try circumstances.check(
                result, of: id, since: start, now: now, drift: slowestClock, electionTimeout: swarm.electionTimeout)
            // A lease that is gone has taken its keys with it.
            let keys = withKeys || result.error != nil ? try terms.numbers(of: (try? result.get().keys) ?? []) : nil
            if let keys { history.witness(.attached(lease: id, keys), at: revision, by: client, seenAt: now) }
        default:
            throw Violation("a question is answered like another: \(question) with \(answer)")
        }
    }

    private mutating func bearWitness(_ reads: [ModelTerms.PastRead], by client: Int, at now: Int64) {
        for read in reads { history.witness(.read(read.query, read.page), at: read.revision, by: client, seenAt: now) }
    }

    private func remember(_ page: KeyValueModel.Page, of query: RangeQuery, _ memory: inout ClientMemory) {
        if query.revision <= 0, page.count == page.found.count {
            for key in space.numbers(query.key, query.rangeEnd) { memory.seen[key] = nil }
        }
        for found in page.found { memory.seen[found.key] = found }
    }

    // MARK: Watches

    /// A watch of everything has shown these events, all there were.
    mutating func watched(_ events: ArraySlice<KnownEvent>, by client: Int, at now: Int64) throws {
        var rest = events
        while let revision = rest.first?.revision {
            let changes = rest.prefix { $0.revision == revision }
            rest = rest.dropFirst(changes.count)
            while isWatched.count <= Int(revision) { isWatched.append(false) }
            // Record each revision only once. Every watch is checked separately against the same events.
            if isWatched[Int(revision)] { continue }
            isWatched[Int(revision)] = true
            history.witness(
                .changes(0..<space.keys.count, try changes.map(terms.change)), at: revision, by: client, seenAt: now)
        }
    }

    // MARK: The end

    /// - Parameter last: everything, as a member has it at the end.
    /// - Returns: whether the history was judged at all.
    mutating func judge(_ last: RangeResult, at now: Int64) throws -> Bool {
        let everything = RangeQuery(key: KeySpace.all.key, rangeEnd: KeySpace.all.rangeEnd)
        let page = try terms.page(last, of: everything)
        if let found = page.found.first(where: { $0.lease != 0 }) {
            throw Violation("all leases have ended, and key \(found.key) of lease \(found.lease) is still there")
        }
        history.witness(.read(terms.query(everything), page), at: last.revision, by: Self.members, seenAt: now)
        switch history.check(maximumSteps: 300_000) {
        case .linearizable: return true
        case .undecided: return false
        case .violated(let explanation):
            let text = explanation.description.split(separator: "\n").joined(separator: "; ")
            throw Violation("what clients saw is not linearizable: \(text)")
        }
    }
}

extension Result {
    var error: Failure? { if case .failure(let error) = self { error } else { nil } }
}

extension TransactionCommand {
    /// The earlier states that its reads ask for.
    fileprivate var pastRevisions: [Int64] {
        (success + failure).flatMap { operation -> [Int64] in
            switch operation {
            case .range(let query): query.revision > 0 ? [query.revision] : []
            case .transaction(let nested): nested.pastRevisions
            case .put, .deleteRange: []
            }
        }
    }
}

/// A broken invariant. Thrown or recorded, it ends the run.
struct Violation: Error, CustomStringConvertible {
    let description: String
    init(_ description: String) { self.description = description }
}

/// A change that happened, as every watch must show it.
struct KnownEvent {
    var revision: Int64
    var key: [UInt8]
    var isDelete: Bool
    /// The stored record; of a deletion what a watch shows.
    var record: [UInt8]
    /// The encoded `mvccpb.Event`, without and with the record before, if there was one.
    var shown: [UInt8]
    var shownWithPrevious: [UInt8]

    /// - Parameter previous: what was there before; a watch shows it only of a key that the revision did not create.
    init(revision: Int64, key: [UInt8], isDelete: Bool, record: [UInt8], previous: [UInt8]?) throws {
        self.revision = revision
        self.key = key
        self.isDelete = isDelete
        self.record = record
        // Type 1 for a deletion, the record as field 2, the one before as field 3.
        shown = (isDelete ? [0x08, 1] : []) + Self.field(2, record)
        let isCreated = try !isDelete && KeyValueRecord(decoding: record).createRevision == revision
        shownWithPrevious = shown + (isCreated ? [] : previous.map { Self.field(3, $0) } ?? [])
    }

    private static func field(_ number: UInt8, _ bytes: [UInt8]) -> [UInt8] {
        var field = [number << 3 | 2]
        var length = bytes.count
        while length >= 0x80 {
            field.append(UInt8(length & 0x7f) | 0x80)
            length >>= 7
        }
        field.append(UInt8(length))
        return field + bytes
    }
}

/// Knows what happened: the one log that all members must apply, and a store of its own that applies it first.
///
/// - Election safety: a term has one leader (Raft paper, figure 3; so below), and a member one vote in it.
/// - Leader completeness: a new leader's log reaches at least to whatever was committed in earlier terms and applied.
/// - A leader counts copies of its own term's entries alone, and nothing is applied before it is durable in the member's
///   own log.
/// - Log matching: an entry's index and term determine its payload and the term before it.
/// - State machine safety: members apply the same entries, and have the same state at the same index.
/// - A lease does not run out before the time that was promised when it was granted or renewed.
/// - A proposal changes something only if `AccessModel` admits its caller at its index.
/// - Every answer is that of the one log, and a request that was refused for good is not in it; reads show the state of their
///   revision, and that is not older than anything that was acknowledged before they were asked.
///
/// Since it applies the log by the same code as the members, what that code gets wrong everywhere it cannot see: that is for
/// `ClientHistory`.
struct Oracle {
    /// Members compare their whole states at the multiples of this index.
    static let digestInterval: UInt64 = 200

    private(set) var log: [Entry] = []
    private var reference: Store<MemoryHistory>
    private(set) var events: [KnownEvent] = []
    /// Per key, which events changed it.
    private var eventsOfKey: [[UInt8]: [Int]] = [:]
    private var outcomes: [UInt64: (outcome: CommandOutcome, revision: Int64)] = [:]
    /// The reference's revision after each entry.
    private var revisions: [Int64] = []
    /// Leases in use, and how long at least they must live.
    private var protected: [Int64: Int64] = [:]
    /// When clocks leapt ahead, and how far: a lease may end sooner by that.
    private var leaps: [(time: Int64, length: Int64)] = []
    /// The members and the configuration as the log has decided them.
    private var membership: ApplyMachine<MemoryHistory>
    private var configurations: [(from: LogIndex, configuration: ConfState)] = []
    private var membershipRequests: Set<RequestID> = []
    private var sessions = ExpectedSessions()
    private(set) var access = AccessLedger()
    /// Proposals that the session rules have skipped, although no copy of them was applied before.
    private var leftOut: [Proposal] = []
    /// The protocol version that the members have agreed on.
    private(set) var clusterVersion = ProtocolVersion.first
    /// As ``digests``, over all that is replicated and not of the store alone.
    private var replicaDigests: [UInt64: UInt64] = [:]
    private var digests: [UInt64: UInt64] = [:]
    /// By the revision and the compaction that they are of.
    private var hashes: [[Int64]: UInt32] = [:]
    private var refusedRequests: Set<UInt64> = []
    /// For each term: its leader, the end of that leader's log at its election, and the last applied index when the oracle
    /// first saw it lead.
    private var leaders: [UInt64: (member: MemberID, lastIndex: LogIndex, applied: LogIndex)] = [:]
    private var votes: [UInt64: [MemberID: MemberID]] = [:]
    /// By index: the entries of each term that were ever appended there.
    private var appended: [[(entry: Entry, previousTerm: Term)]] = []
    private var firstViolation: Violation?

    init() throws {
        reference = try Store(history: MemoryHistory())
        membership = try ApplyMachine(
            id: .none, history: MemoryHistory(), applied: .zero, term: .zero, configuration: ConfState())
    }

    mutating func found(_ members: [MemberAttributes]) {
        membership.bootstrap(members)
        configurations = [(.zero, membership.configuration)]
    }

    var configuration: ConfState { membership.configuration }
    func configuration(at index: LogIndex) -> ConfState {
        configurations.last { $0.from <= index }?.configuration ?? membership.configuration
    }
    var members: [MemberAttributes] { membership.members }
    var removedMembers: [MemberID] { membership.removedMembers }
    var alarms: [Alarm] { reference.alarms }
    /// Whether a change of the members came to its end.
    func hasApplied(_ request: RequestID) -> Bool { membershipRequests.contains(request) }

    var lastApplied: LogIndex { LogIndex(UInt64(log.count)) }
    var revision: Int64 { reference.revision }
    /// The store's revision after an entry that some member has applied.
    func revision(at index: LogIndex) -> Int64 { revisions[Int(index.rawValue) - 1] }
    var compactedRevision: Int64 { reference.compactedRevision }
    var leases: [Int64] { reference.leases.ids }

    /// The first violation noted where none could be thrown.
    mutating func takeViolation() -> Violation? { firstViolation.take() }

    private mutating func recordViolation(_ description: String) {
        if firstViolation == nil { firstViolation = Violation(description) }
    }

    // MARK: Consensus

    /// - Parameter lastIndex: where the member's log ended when it was elected.
    /// - Returns: whether the term had no leader yet.
    mutating func checkLeader(_ member: MemberID, _ term: Term, lastIndex: LogIndex) -> Bool {
        if let known = leaders[term.rawValue] {
            if known.member != member { recordViolation("term \(term) has two leaders, \(known.member) and \(member)") }
            return false
        }
        // The last vote it needed, its own perhaps, may have been so slow that a later term already has a leader.
        // That leader's commits bind only its successors; the entries applied before it led are of earlier terms.
        let committed = leaders.lazy.filter { $0.key > term.rawValue }.map(\.value.applied).min() ?? lastApplied
        leaders[term.rawValue] = (member, lastIndex, lastApplied)
        if lastIndex < committed {
            recordViolation(
                "member \(member) leads term \(term) with a log that ended at \(lastIndex); applied is \(committed)")
        }
        return true
    }

    /// A leader's commit index rises. Entries of earlier terms commit only with one of its own. (Dissertation, 3.6.2.)
    mutating func checkCommit(of leader: MemberID, _ term: Term, to index: LogIndex) {
        guard let known = leaders[term.rawValue], known.member == leader, index <= known.lastIndex else { return }
        recordViolation("member \(leader), leader of term \(term), commits up to \(index), an entry of an earlier term")
    }

    /// Entries are about to be applied.
    /// - Parameter log: what of the member's log is synced.
    func checkDurable(_ entries: [Entry], by member: MemberID, in log: SimulatedLog) throws {
        // A member that forgot that a change of the members was committed would campaign with the old majority.
        for entry in entries where entry.kind != .normal && log.hardState.commit < entry.index {
            throw Violation("member \(member) applies a change of the members before its commit index is durable")
        }
        for entry in entries where log.term(at: entry.index) != entry.term {
            throw Violation("member \(member) applies entry \(entry.index) before it is durable in its log")
        }
    }

    /// A vote leaves its member.
    mutating func checkVote(of member: MemberID, for candidate: MemberID, _ term: Term) {
        let known = votes[term.rawValue, default: [:]].updateValue(candidate, forKey: member)
        if let known, known != candidate {
            recordViolation(
                "member \(member) votes for \(candidate) in term \(term), and has voted for \(known) before")
        }
    }

    /// A member asks for votes. Its own counts only later, when it is durable; one that it gave before binds it.
    mutating func checkCampaign(of member: MemberID, _ term: Term) {
        if let known = votes[term.rawValue]?[member] {
            recordViolation("member \(member) campaigns in term \(term), in which it has voted for \(known)")
        }
    }

    /// - Parameter entries: about to be written by a member.
    mutating func checkAppended(_ entries: [Entry], by member: MemberID) {
        var previousTerm: Term?
        for entry in entries {
            defer { previousTerm = entry.term }
            let index = Int(entry.index.rawValue)
            while appended.count <= index { appended.append([]) }
            guard let position = appended[index].firstIndex(where: { $0.entry.term == entry.term }) else {
                appended[index].append((entry, previousTerm ?? .zero))
                continue
            }
            let known = appended[index][position]
            if known.entry != entry {
                recordViolation(
                    "member \(member) appends another entry \(entry.index) of term \(entry.term) than is known")
            }
            guard let previousTerm else { continue }
            if known.previousTerm == .zero {
                appended[index][position].previousTerm = previousTerm
            } else if known.previousTerm != previousTerm {
                recordViolation(
                    "before entry \(entry.index) of term \(entry.term), member \(member) has another term than is known"
                )
            }
        }
    }

    // MARK: Commands

    /// A member is about to apply entries. Entries that no member has applied yet are applied here.
    mutating func observe(_ entries: [Entry], by member: MemberID, now: Int64) throws {
        for entry in entries {
            let position = Int(entry.index.rawValue) - 1
            guard position >= log.count else {
                if log[position] != entry {
                    throw Violation(
                        "member \(member) applies another entry \(entry.index) (term \(entry.term)) than was applied before "
                            + "(term \(log[position].term))")
                }
                continue
            }
            guard position == log.count else {
                throw Violation("member \(member) applies entry \(entry.index); nobody has applied those before it")
            }
            log.append(entry)
            if entry.kind == .normal {
                if !entry.payload.isEmpty { try apply(Proposal(decoding: entry.payload), now: now) }
            } else {
                try changeMembers(entry)
            }
            revisions.append(reference.revision)
        }
    }

    private mutating func changeMembers(_ entry: Entry) throws {
        // `ApplyMachine` needs consecutive indexes, so the entries between two membership changes are passed to it as empty
        // ones.
        let proposal = try ConfChangeV2(entry).flatMap { try $0.context.isEmpty ? nil : Proposal(decoding: $0.context) }
        if let proposal, !sessions.admit(proposal, members: members) { return }
        let skipped = (membership.applied.rawValue + 1)..<entry.index.rawValue
        _ = try membership.apply(skipped.map { Entry(term: entry.term, index: LogIndex($0), payload: []) } + [entry])
        configurations.append((entry.index, membership.configuration))
        if let proposal { membershipRequests.insert(proposal.requestID) }
    }

    /// A clock has leapt ahead. A member that reads it soon after takes the leap for elapsed time; a gap of more than a
    /// second is noticed, and given back to the leases.
    mutating func clockLeapt(by length: Int64, at time: Int64) { leaps.append((time, min(length, 1_000_000))) }

    /// Returns the earliest time at which a lease that was promised until `promised` may expire, allowing for recent clock
    /// jumps.
    func earliestEnd(_ promised: Int64) -> Int64 {
        leaps.reduce(promised) { $1.time > promised - 20_000_000 ? $0 - $1.length : $0 }
    }

    /// Until this time no member may let a lease run out.
    mutating func protect(_ lease: Int64, until time: Int64) { protected[lease] = max(protected[lease] ?? 0, time) }

    mutating func takeLeftOut() -> [Proposal] {
        if leftOut.isEmpty { return [] }
        defer { leftOut = [] }
        return leftOut
    }

    /// A request was refused, and will never be in the log.
    mutating func refused(_ request: RequestID) { refusedRequests.insert(request.rawValue) }

    private mutating func apply(_ proposal: Proposal, now: Int64) throws {
        guard sessions.admit(proposal, members: members) else {
            let isAnswered = outcomes[proposal.requestID.rawValue] != nil || access.verdicts[proposal.requestID] != nil
            if !isAnswered { leftOut.append(proposal) }
            return
        }
        if case .protocolVersion(let version) = proposal.command { clusterVersion = max(clusterVersion, version) }
        if case .auth(let command) = proposal.command { return try apply(command, of: proposal) }
        guard case .store(let command) = proposal.command else { return }
        if refusedRequests.contains(proposal.requestID.rawValue) {
            throw Violation("request \(proposal.requestID.rawValue) was refused, and is applied nevertheless")
        }
        guard access.admits(command, of: proposal, reference.leases) else { return }
        if case .leaseRevoke(let revoke) = command, reference.leases.contains(revoke.id),
            let time = protected.removeValue(forKey: revoke.id).map(earliestEnd), now < time,
            ClientAddress(proposal.requestID) == nil
        {
            throw Violation("lease \(revoke.id) ran out \((time - now) / 1_000) ms before its time")
        }
        let before = reference.revision
        let outcome = try reference.apply(command)
        var last = before
        for event in reference.takeEvents() {
            guard event.revision.main == last || event.revision.main == last + 1, event.revision.main > before else {
                throw Violation("revision \(event.revision.main) follows \(last)")
            }
            last = event.revision.main
            // One transaction may change a key twice. Both events then show the record from before the transaction as the
            // previous one.
            let former = eventsOfKey[event.key]?.last { events[$0].revision < event.revision.main }.map { events[$0] }
            eventsOfKey[event.key, default: []].append(events.count)
            let record =
                event.isDelete
                ? KeyValueRecord(key: event.key, modRevision: event.revision.main).encoded() : event.record
            events.append(
                try KnownEvent(
                    revision: event.revision.main, key: event.key, isDelete: event.isDelete, record: record,
                    previous: former.flatMap { $0.isDelete ? nil : $0.record }))
        }
        guard last == reference.revision else { throw Violation("revision \(reference.revision) has no event") }
        guard outcomes.updateValue((outcome, reference.revision), forKey: proposal.requestID.rawValue) == nil else {
            throw Violation("request \(proposal.requestID.rawValue) was applied twice")
        }
    }

    private mutating func apply(_ command: AuthCommand, of proposal: Proposal) throws {
        clusterVersion = max(clusterVersion, .logins)
        guard access.apply(command, of: proposal, at: lastApplied) else { return }
        guard reference.apply(auth: command) == nil, access.model.matches(reference.auth) else {
            throw Violation("the users and roles are not the model's after \(command)")
        }
    }

    /// After a member has applied something.
    mutating func checkState(
        _ machine: ApplyMachine<SimulatedHistory>, of member: MemberID, _ census: inout Census
    ) throws {
        let index = machine.applied.rawValue
        guard index > 0, Int(index) <= revisions.count else { return }
        let expected = revisions[Int(index) - 1]
        guard machine.store.revision == expected else {
            throw Violation(
                "member \(member) has revision \(machine.store.revision) at index \(index), not \(expected)")
        }
        guard machine.configuration == configuration(at: machine.applied) else {
            throw Violation("member \(member) has another configuration at index \(index) than is known")
        }
        if index % Self.digestInterval == 0 { try compareDigest(machine, of: member, &census) }
    }

    mutating func compareDigest(
        _ machine: ApplyMachine<SimulatedHistory>, of member: MemberID, _ census: inout Census
    ) throws {
        let digest = try machine.store.digest()
        let index = machine.applied.rawValue
        census.count(.digestsCompared)
        let known = try digests[index] ?? (machine.applied == lastApplied ? reference.digest() : digest)
        digests[index] = known
        if known != digest { throw Violation("member \(member) has another state at index \(index) than is known") }
        let whole = try machine.digest(store: digest)
        if replicaDigests.updateValue(whole, forKey: index) ?? whole != whole {
            throw Violation("member \(member) knows of other sessions or versions at index \(index) than is known")
        }
    }

    // MARK: Answers

    /// - Parameter floor: the newest revision that was acknowledged, or read, before the request was sent.
    func checkAnswer(_ request: RequestID, _ outcome: CommandOutcome, revision: Int64, floor: Int64) throws {
        guard let known = outcomes[request.rawValue] else {
            throw Violation("request \(request.rawValue) was answered but never applied")
        }
        guard known.outcome == outcome, known.revision == revision else {
            throw Violation("request \(request.rawValue) was answered otherwise than it was applied")
        }
        guard revision >= floor else {
            throw Violation("a write at revision \(revision) was asked for after revision \(floor) was acknowledged")
        }
    }

    /// - Parameter revision: the store's, as the answer says.
    mutating func checkRead(_ answer: ReadAnswer, of request: ClientRequest, revision: Int64, floor: Int64) throws {
        guard case .read(let question, let isSerializable) = request else {
            throw Violation("a write is answered like a read: \(request)")
        }
        guard isSerializable || revision >= floor else {
            throw Violation("a read at revision \(revision) was asked for after revision \(floor) was acknowledged")
        }
        guard revision <= self.revision else {
            throw Violation("a read at revision \(revision), which is not applied")
        }
        switch (question, answer) {
        case (.range(var query), .range(.success(let result))):
            if query.revision <= 0 { query.revision = revision }
            // A revision that has since been compacted cannot be compared.
            guard case .success(let expected) = try reference.range(query) else { return }
            guard result.kvs == expected.kvs, result.more == expected.more, result.count == expected.count,
                result.revision == revision
            else { throw Violation("a read at revision \(revision) does not show what was written: \(query)") }
        case (.hashKV, .hashKV(.success(let result))):
            // If no key exists at the revision, etcd's hash also covers records that compaction has not removed yet. Members
            // may differ then, so skip the comparison.
            let living = RangeQuery(key: [0], rangeEnd: [0], revision: result.hashRevision, countOnly: true)
            guard case .success(let found) = try reference.range(living), found.count > 0 else { return }
            let state = [result.hashRevision, result.compactedRevision]
            guard hashes[state, default: result.hash] == result.hash else {
                throw Violation("members have different hashes of revision \(state[0]), compacted at \(state[1])")
            }
            hashes[state] = result.hash
        default: break
        }
    }

    /// Where a watch from a revision begins.
    func firstEvent(from revision: Int64) -> Int {
        var low = 0
        var high = events.count
        while low < high {
            let middle = (low + high) / 2
            if events[middle].revision < revision { low = middle + 1 } else { high = middle }
        }
        return low
    }
}

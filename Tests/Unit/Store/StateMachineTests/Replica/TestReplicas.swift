@testable import Replica

/// One whole replica, both machines, on a disk as fast as asked: effects are performed as the drivers would.
struct TestReplica {
    let id: MemberID
    var consensus: ConsensusMachine
    var apply: ApplyMachine<MemoryHistory>
    /// The messages in flight. A snapshot comes with its state.
    var sent: [(message: Message, state: MemoryHistory?)] = []
    var answers: [Answer] = []
    var refused: [(requestID: RequestID, reason: RefusalReason)] = []
    var removed: [MemberID] = []
    /// Proposals made again by this member, and entries that were left out here.
    var proposedAgain = 0
    var repeated = 0
    /// Every entry applied, for tests that look into the log.
    var entries: [Entry] = []
    /// While it is set, the apply stage is stuck, and committed entries gather here.
    var stuckEntries: [Entry]?
    /// Its messages have no notes on health, like those of release 0.5.
    var sendsNoHealthNotes = false

    mutating func settle() throws {
        while true {
            let effects = consensus.takeEffects()
            let isIdle = !effects.needsAppend && effects.committed.isEmpty && effects.leadership == nil
            refused += effects.refusedProposals
            proposedAgain += effects.proposedAgain
            for var message in effects.messages {
                if sendsNoHealthNotes, message.kind == .heartbeat || message.kind == .heartbeatResponse {
                    (message.healthNote, message.index) = ([], .zero)
                }
                sent.append((message, nil))
            }
            if effects.confirmedLeadership != nil, stuckEntries == nil { consensus.applyStageResponded() }
            for request in effects.snapshotsToSend {
                var message = request
                message.snapshot = SnapshotMetadata(
                    index: apply.applied, term: apply.appliedTerm, configuration: apply.configuration)
                sent.append((message, apply.store.history))
            }
            if let last = effects.entriesToAppend.last { consensus.appended(term: last.term, index: last.index) }
            sent += effects.messagesAfterAppend.filter { $0.to != id }.map { ($0, nil) }
            consensus.votesSaved(effects.messagesAfterAppend.count(where: \.grantsVote))
            consensus.receive(effects.messagesAfterAppend.filter { $0.to == id })
            try applyCommitted(effects.committed)
            if isIdle { return }
        }
    }

    mutating func resumeApplying() throws { try applyCommitted(stuckEntries.take() ?? []) }

    private mutating func applyCommitted(_ committed: [Entry]) throws {
        guard stuckEntries == nil else {
            stuckEntries?.append(contentsOf: committed)
            return
        }
        guard let last = committed.last else { return }
        entries += committed
        let batch = try apply.apply(committed)
        answers += batch.answers
        removed += batch.removed
        repeated += batch.repeated
        if let version = batch.clusterVersion { consensus.clusterSpeaks(version) }
        consensus.proposalsOutdated(batch.outdated)
        for change in batch.membershipChanges { consensus.applyConfChange(change) }
        consensus.applied(upTo: last.index)
    }

    mutating func receive(_ message: Message, _ state: MemoryHistory?) throws {
        consensus.receive([message])
        guard let state, let metadata = message.snapshot else { return }
        // The effects before it, then those that say whether Raft wants this very one.
        let effects = consensus.takeEffects()
        sent += (effects.messages + effects.messagesAfterAppend).filter { $0.to != id }.map { ($0, nil) }
        guard effects.snapshotToInstall == metadata else { return }
        try apply.replaceState(
            state, applied: metadata.index, term: metadata.term, configuration: metadata.configuration)
        consensus.stateReplaced(ownSession: apply.session(of: id))
        consensus.snapshotInstalled(index: metadata.index)
    }

    func answer(to request: UInt64) -> Answer.Outcome? { answers.last { $0.requestID == RequestID(request) }?.outcome }
}

/// Replicas that hear each other at once, those cut off aside. Members 1 to `founders` found the cluster.
struct TestReplicas {
    var members: [UInt64: TestReplica] = [:]
    var isolated: Set<UInt64> = []
    private let adjust: (inout ConsensusMachine.Configuration) -> Void

    init(_ founders: Int, _ adjust: @escaping (inout ConsensusMachine.Configuration) -> Void = { _ in }) throws {
        self.adjust = adjust
        let ids = (1...UInt64(founders)).map(MemberID.init(_:))
        for id in ids { try start(id.rawValue, founders: ids.map(TestReplicas.attributes)) }
    }

    static func attributes(_ id: MemberID) -> MemberAttributes {
        MemberAttributes(
            id: id, name: "m\(id.rawValue)", peerURLs: ["http://m\(id.rawValue):2380"], clientURLs: [])
    }

    /// A member with an empty disk; without founders it joins.
    mutating func start(
        _ number: UInt64, founders: [MemberAttributes] = [], speaking version: ProtocolVersion = .current
    ) throws {
        let id = MemberID(number)
        var apply = try ApplyMachine(
            id: id, history: MemoryHistory(), applied: .zero, term: .zero, configuration: ConfState(),
            speaking: version)
        if !founders.isEmpty { apply.bootstrap(founders) }
        try start(id, apply, term: .zero, run: 1)
    }

    /// The member stops, and starts again with all that it had applied.
    mutating func restart(_ number: UInt64, run: UInt64, speaking version: ProtocolVersion = .current) throws {
        let former = self[number]
        let apply = try ApplyMachine(
            id: former.id, history: former.apply.store.history, applied: former.apply.applied,
            term: former.apply.appliedTerm, configuration: former.apply.configuration, speaking: version)
        try start(former.id, apply, term: former.consensus.status.term, run: run)
    }

    private mutating func start(
        _ id: MemberID, _ apply: ApplyMachine<MemoryHistory>, term: Term, run: UInt64
    ) throws {
        var configuration = ConsensusMachine.Configuration(raft: RaftConfiguration(id: id, randomSeed: id.rawValue))
        configuration.clusterVersion = apply.clusterVersion
        adjust(&configuration)
        members[id.rawValue] = TestReplica(
            id: id,
            consensus: try ConsensusMachine(
                configuration,
                initial: InitialState(
                    hardState: HardState(term: term, commit: apply.applied), configuration: apply.configuration,
                    base: (apply.applied, apply.appliedTerm), applied: apply.applied),
                startCount: run << 32 | id.rawValue),
            apply: apply)
    }

    subscript(_ number: UInt64) -> TestReplica {
        get { members[number]! }
        set { members[number] = newValue }
    }

    private var numbers: [UInt64] { members.keys.sorted() }

    mutating func exchange() throws {
        var isBusy = true
        while isBusy {
            isBusy = false
            for number in numbers {
                try members[number]?.settle()
                let sent = members[number]?.sent ?? []
                members[number]?.sent = []
                for (message, state) in sent
                where !isolated.contains(message.to.rawValue) && !isolated.contains(message.from.rawValue) {
                    try members[message.to.rawValue]?.receive(message, state)
                    isBusy = true
                }
            }
        }
    }

    mutating func elect(_ number: UInt64) throws {
        try members[number]?.consensus.campaign()
        try exchange()
    }

    mutating func tick(_ count: Int = 1, only: [UInt64]? = nil) throws {
        for _ in 0..<count {
            for number in numbers where only?.contains(number) ?? true { members[number]?.consensus.tick() }
            try exchange()
        }
    }

    mutating func change(_ request: UInt64, on member: UInt64, _ changes: MemberListChange...) throws {
        members[member]?.consensus.proposeMembershipChange(
            MembershipProposal(requestID: RequestID(request), changes: changes))
        try exchange()
        // The leader waits for answers to its next heartbeats.
        for _ in 0..<20 where members.values.contains(where: { !$0.consensus.waitingChanges.isEmpty }) { try tick() }
    }

    mutating func put(_ request: UInt64, on member: UInt64, _ key: String) throws {
        try propose(request, on: member, .store(.put(PutCommand(key: Array(key.utf8), value: [1]))))
    }

    mutating func propose(_ request: UInt64, on member: UInt64, _ command: ReplicatedCommand) throws {
        let proposal = Proposal(origin: MemberID(member), requestID: RequestID(request), command: command)
        members[member]?.consensus.propose([
            ProposedEntry(requestID: RequestID(request), payload: proposal.encoded())
        ])
        try exchange()
    }

    /// Does the drivers' periodic work: members publish their versions, and the leader raises the cluster's through the
    /// log.
    mutating func agreeOnVersion() throws {
        for _ in 0..<3 {
            for number in numbers where self[number].apply.publicationIsDue {
                var member = TestReplicas.attributes(MemberID(number))
                member.clientURLs = ["http://m\(number):2379"]
                member.protocolVersion = .current
                try propose(0, on: number, .publish(member))
            }
            try tick()
        }
        for number in numbers {
            let leadership = self[number].consensus.leadership
            self[number].apply.leadershipChanged(isLeader: leadership.isLeader, now: 0, electionTimeout: 0)
            if let version = self[number].apply.versionToRaise {
                try propose(0, on: number, .protocolVersion(version))
            }
        }
        try tick(2)
    }
}

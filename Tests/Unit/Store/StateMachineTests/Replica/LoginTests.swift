import Testing

@testable import Replica
@testable import StateMachine

/// Callers in the log, watches that lose their right, and the version that logins need.
@Suite struct LoginTests {
    private typealias Step = (caller: Caller, command: ReplicatedCommand)

    private var machine: ApplyMachine<MemoryHistory>
    private let ann = Caller.certificate("ann")
    private let key = Array("k".utf8)
    private static let takings: [AuthCommand] = [
        .revokeRole(user: "ann", role: "app"), .deleteRole("app"), .deleteUser("ann"),
        .revokePermission(role: "app", key: Array("k".utf8), rangeEnd: []),
        .grantPermission(role: "app", Permission(.write, key: Array("k".utf8))),
        .changePassword("ann", passwordHash: [2]),
    ]

    /// Logins are ready, and still off.
    init() throws {
        machine = try Self.machine(MemoryHistory())
        machine.bootstrap([1, 2, 3].map { TestReplicas.attributes(MemberID($0)) })
        let commands: [AuthCommand] = [
            .addUser("root", passwordHash: [0]), .grantRole(user: "root", role: "root"),
            .addUser("ann", passwordHash: [1]), .addRole("app"), .grantRole(user: "ann", role: "app"),
            .grantPermission(role: "app", Permission(.readWrite, key: key)),
        ]
        try apply(commands.map { (.anonymous, .auth($0)) })
    }

    private static func machine(
        _ history: MemoryHistory, speaking version: ProtocolVersion = .current
    ) throws -> ApplyMachine<MemoryHistory> {
        try ApplyMachine(
            id: MemberID(1), history: history, applied: .zero, term: .zero, configuration: ConfState(),
            speaking: version)
    }

    private func put(by caller: Caller = .member) -> Step { (caller, .store(.put(PutCommand(key: key, value: [1])))) }
    private func change(_ command: AuthCommand) -> Step { (.member, .auth(command)) }

    @discardableResult
    private mutating func apply(_ steps: [Step], from origin: UInt64 = 1) throws -> AppliedBatch {
        let first = machine.applied.rawValue + 1
        let entries = zip(first..., steps).map { index, step in
            let proposal = Proposal(
                origin: MemberID(origin), requestID: RequestID(index), caller: step.caller, command: step.command)
            return Entry(term: Term(1), index: LogIndex(index), payload: proposal.encoded())
        }
        let batch = try machine.apply(entries)
        machine.commit { history, _, _, _ in history.commit() }
        return batch
    }

    private mutating func watch(by caller: Caller, from revision: Int64 = 0) throws -> WatchID {
        try machine.createWatch(WatchRequest(key: key, startRevision: revision, caller: caller)).get()
    }

    private func refusals(_ batch: AppliedBatch) -> [AuthError?] {
        batch.answers.map { if case .refused(let error) = $0.outcome { error } else { nil } }
    }

    @Test mutating func aWriteIsJudgedByTheStateBeforeItsEntry() throws {
        let batch = try apply([
            put(by: .anonymous), change(.enable), put(by: .anonymous), put(by: ann), (ann, .auth(.disable)),
            change(.deleteRole("app")), put(by: ann), put(),
        ])
        #expect(refusals(batch) == [nil, nil, .userEmpty, nil, .permissionDenied, nil, .permissionDenied, nil])
        #expect(machine.store.revision == 4 && batch.changedAuth)
    }

    @Test mutating func onlyRootChangesTheMembersButANewClusterCanBeForced() throws {
        try apply([change(.enable)])
        for (caller, count) in [(Caller.anonymous, 3), (ann, 3), (.certificate("root"), 2)] {
            let proposal = MembershipProposal(requestID: RequestID(1), caller: caller, changes: [.remove(MemberID(3))])
            let payload = proposal.confChange(origin: MemberID(1)).encoded()
            let batch = try machine.apply([
                Entry(term: Term(1), index: machine.applied.next, kind: .confChangeV2, payload: payload)
            ])
            #expect(machine.members.count == count && batch.membershipChanges.count == 3 - count)
        }
        _ = try machine.forceSoleMembership(after: [], term: Term(2))
        #expect(machine.members.map(\.id) == [MemberID(1)] && machine.store.auth.isEnabled)
    }

    @Test mutating func everyMemberLearnsOfALogin() throws {
        try apply([change(.enable)])
        let revision = machine.store.auth.revision
        let batch = try apply([(.anonymous, .auth(.login("ann", revision: revision - 1, token: [7])))], from: 2)
        let expected = GrantedLogin(caller: .simpleToken("ann", revision: revision), token: [7], index: machine.applied)
        #expect(batch.logins == [expected] && batch.answers.isEmpty && !batch.changedAuth)
    }

    @Test(arguments: takings) mutating func aWatchSeesNothingAfterItsRightHasGone(by taking: AuthCommand) throws {
        try apply([change(.enable), put(), put()])
        let caller = Caller.signedToken("ann", revision: machine.store.auth.revision)
        let (live, behind, far) = (
            try watch(by: caller), try watch(by: caller, from: 3), try watch(by: caller, from: 1)
        )
        machine.nearWatchRevisions = 2
        let reading = machine.beginCatchUp()
        // The right comes back within the batch.
        let batch = try apply([
            change(.addRole("other")), put(), change(taking), put(), change(.grantRole(user: "ann", role: "root")),
            put(),
        ])
        #expect(batch.endedWatches.map(\.watch) == [live, behind, far] && batch.deliveries.map(\.watch) == [live])
        guard case .events(let events) = batch.deliveries.first?.content else { throw CodecError("no events") }
        #expect(events.count == 1)
        let late = machine.finishCatchUp(try #require(reading).read(.long)) + (try machine.catchUpWatches())
        #expect(late.isEmpty && machine.watches.count == 0)
    }

    @Test mutating func switchingLoginsOnEndsTheWatchesWithoutARight() throws {
        let (anonymous, named) = (try watch(by: .anonymous), try watch(by: ann))
        let batch = try apply([change(.enable), put()])
        #expect(batch.endedWatches == [EndedWatch(watch: anonymous, reason: .userEmpty)])
        #expect(batch.deliveries.map(\.watch) == [named])
        let refused = machine.createWatch(WatchRequest(key: key, rangeEnd: [0], caller: ann))
        #expect(refused == .failure(.auth(.permissionDenied)))
    }

    @Test mutating func anInstalledStateEndsTheWatchesThatItForbids() throws {
        try apply([change(.enable)])
        var follower = machine
        let watch = try follower.createWatch(WatchRequest(key: key, caller: ann)).get()
        try apply([change(.deleteUser("ann")), put()])
        let ended = try follower.replaceState(
            machine.store.history, applied: machine.applied, term: Term(1), configuration: machine.configuration)
        let deliveries = try follower.catchUpWatches()
        #expect(ended == [EndedWatch(watch: watch, reason: .permissionDenied)] && deliveries.isEmpty)
    }

    @Test func anOlderProgramRefusesDataWithUsers() throws {
        var (restored, plain) = (MemoryHistory(), MemoryHistory())
        restored.restoreAuth(machine.store.auth)
        plain.restoreAuth(AuthState())
        for history in [machine.store.history, restored] {
            #expect(try Self.machine(history).store.auth == machine.store.auth)
            #expect(throws: ProtocolVersionError(cluster: .logins, spoken: .sessions)) {
                try Self.machine(history, speaking: .sessions)
            }
        }
        #expect(try Self.machine(plain, speaking: .first).store.auth.isPristine)
    }

    @Test mutating func loginsWaitForTheLastMember() throws {
        machine = try Self.machine(MemoryHistory())
        #expect(machine.loginsObstacle != nil)
        var members = [1, 2].map { TestReplicas.attributes(MemberID($0)) }
        machine.bootstrap(members)
        (members[0].protocolVersion, members[1].protocolVersion) = (.logins, .sessions)
        try apply(members.map { (.anonymous, .publish($0)) })
        #expect(machine.loginsObstacle?.message.contains("never started: m2; upgrade") == true)
        members[1].protocolVersion = .logins
        try apply([(.anonymous, .publish(members[1]))])
        #expect(machine.loginsObstacle == nil)
        let batch = try apply([change(.addRole("app"))])
        #expect(batch.clusterVersion == .logins)
    }

    @Test func callersAreReadBackAndOlderProgramsAcceptTheNameless() throws {
        func encoded(_ caller: Caller) -> [UInt8] {
            Proposal(origin: MemberID(1), requestID: RequestID(2), caller: caller, command: put().command).encoded()
        }
        let callers: [Caller] = [
            .anonymous, .member, ann, .signedToken("\0", revision: 0), .simpleToken("größe", revision: 1 << 50),
            .confined(prefix: [0xff, 0]), .certificate(""),
        ]
        for caller in callers { #expect(try Proposal(decoding: encoded(caller)).caller == caller) }
        #expect(encoded(.anonymous)[17..<27].allSatisfy { $0 == 0 } && encoded(.member)[17..<25].allSatisfy { $0 == 0 })
        let long = Caller.certificate(AuthName(String(repeating: "n", count: 70_000)))
        #expect(try Proposal(decoding: encoded(long)).caller == .certificate(""))
        #expect(try Proposal(decoding: encoded(.signedToken("ann", revision: .max))).caller.name == "ann")
        var unknown = encoded(ann)
        unknown[24] = 9
        #expect(throws: ProposalError.unknownCaller) { try Proposal(decoding: unknown) }
    }
}

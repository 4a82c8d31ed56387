import SeededRandom
import Testing

@testable import Replica
@testable import StateMachine

/// The rights of a secure cluster's identities, which follow from the store's own keys.
@Suite struct PrincipalTests {
    private var machine: ApplyMachine<MemoryHistory>
    private let worker = Caller.principal(Principal(.worker, name: "w1", keyID: "key1"))
    /// The component `shop.web.0` on `w1`.
    private var web = Caller.anonymous
    private static let assignment = "/megam/agents/w1/assignments/shop.web.0"

    /// Two workers run one assembly each, and logins are on.
    init() throws {
        machine = try Self.machine(MemoryHistory())
        machine.bootstrap([TestReplicas.attributes(MemberID(1))])
        try write("/app/shop/of-an-earlier-launch")
        try write("/megam/assemblies/shop/spec")
        try admit("w1", key: "key1")
        try write(Self.assignment)
        web = component(assignment: machine.store.revision)
        try apply(
            [AuthCommand.addUser("root", passwordHash: nil), .grantRole(user: "root", role: "root"), .enable].map {
                (.member, .auth($0))
            })
        try admit("w2", key: "key2")
        try write("/megam/agents/w2/assignments/bank.db.0")
    }

    private static func machine(_ history: MemoryHistory) throws -> ApplyMachine<MemoryHistory> {
        try ApplyMachine(id: MemberID(1), history: history, applied: .zero, term: .zero, configuration: ConfState())
    }

    private func component(assignment: Int64, role: Principal.Role = .componentOnWorker, key: AuthName = "key1")
        -> Caller
    {
        .principal(Principal(role, name: "w1", keyID: key, instance: "shop.web.0", assignment: assignment))
    }

    private func program(_ role: Principal.Role) -> Caller { .principal(Principal(role, name: "v1", keyID: "key0")) }

    @discardableResult
    private mutating func apply(_ steps: [(Caller, ReplicatedCommand)]) throws -> AppliedBatch {
        let entries = zip((machine.applied.rawValue + 1)..., steps).map { index, step in
            let proposal = Proposal(origin: MemberID(1), requestID: RequestID(index), caller: step.0, command: step.1)
            return Entry(term: Term(1), index: LogIndex(index), payload: proposal.encoded())
        }
        let batch = try machine.apply(entries)
        machine.commit { history, _, _, _ in history.commit() }
        return batch
    }

    private func put(_ key: String, _ value: String = "", lease: Int64 = 0) -> PutCommand {
        PutCommand(key: Array(key.utf8), value: Array(value.utf8), lease: lease)
    }

    private func deletion(_ key: String) -> StoreCommand { .deleteRange(DeleteRangeCommand(key: Array(key.utf8))) }
    private func read(_ key: String) -> RangeQuery { RangeQuery(key: Array(key.utf8)) }

    private mutating func write(_ key: String, _ value: String = "", lease: Int64 = 0) throws {
        try apply([(.member, .store(.put(put(key, value, lease: lease))))])
    }

    private mutating func delete(_ key: String) throws { try apply([(.member, .store(deletion(key)))]) }

    private mutating func admit(_ name: String, key: String) throws {
        try write(
            "/gulp/trust/machines/" + name,
            #"{"hosts":["\"machine\":{\"id\":\"forged"],"machine":{"id":"\#(key)","name":"\#(name)"}}"#)
    }

    private func permits(_ request: AccessRequest, _ caller: Caller) -> Bool {
        machine.store.refusal(of: request, by: caller) == nil
    }

    /// Such as "rwd" for reading, putting and deleting.
    private func rights(_ caller: Caller, _ key: String) -> String {
        let requests: [AccessRequest] = [.range(read(key)), .command(.put(put(key))), .command(deletion(key))]
        return String(zip("rwd", requests).filter { permits($0.1, caller) }.map(\.0))
    }

    @Test func eachIdentityReachesItsOwnKeys() {
        let callers = [worker, web, program(.engine), program(.gateway), program(.analytics)]
        let table: KeyValuePairs<String, [String]> = [
            "/app/shop/queues/a": ["rwd", "rwd", "rwd", "rwd", ""],
            "/app/shop/bindings/web": ["r", "r", "rwd", "rwd", ""],
            "/app/shop/secrets/a": ["r", "r", "rwd", "rwd", ""],
            "/app/shop/secrets": ["rwd", "rwd", "rwd", "rwd", ""],
            "/app/shop": ["", "", "rwd", "rwd", ""],
            "/app/shop2/a": ["", "", "rwd", "rwd", ""],
            "/app/bank/a": ["", "", "rwd", "rwd", ""],
            "/megam/cluster": ["r", "", "rwd", "rwd", "r"],
            "/megam/nodes/w1": ["rwd", "", "rwd", "rwd", "r"],
            "/megam/nodes/w11": ["r", "", "rwd", "rwd", "r"],
            "/megam/agents/w1/alive": ["rwd", "", "rwd", "rwd", "r"],
            "/megam/agents/w1/assignments/bank.db.0": ["r", "", "rwd", "rwd", "r"],
            "/megam/agents/w1/preflights/bank.db.0": ["r", "", "rwd", "rwd", "r"],
            "/megam/agents/w1/deletions/shop": ["rd", "", "rwd", "rwd", "r"],
            "/megam/agents/w1/adoption": ["rd", "", "rwd", "rwd", "r"],
            "/megam/agents/w2/alive": ["r", "", "rwd", "rwd", "r"],
            "/megam/agents/w2/assignments/alive": ["", "", "rwd", "rwd", "r"],
            "/megam/reports/w1/shop.web.0": ["rwd", "", "rwd", "rwd", "r"],
            "/megam/reports/w2/bank.db.0": ["", "", "rwd", "rwd", "r"],
            "/megam/assemblies/shop/spec": ["", "", "rwd", "rwd", "r"],
            "/megam/assemblies/shop/events/1": ["r", "", "rwd", "rwd", "r"],
            "/megam/secrets/shop/a": ["r", "", "rwd", "rwd", "r"],
            "/megam/secrets/bank/a": ["", "", "rwd", "rwd", "r"],
            "/megam/analytics/record": ["", "", "rwd", "rwd", "rwd"],
            "/camp/plans/1": ["", "", "", "rwd", ""],
            "/gulp/standbys/1": ["", "", "rwd", "rwd", ""],
            "/gulp/retired/w1": ["r", "", "rwd", "rwd", ""],
            "/gulp/trust/public/state": ["r", "", "r", "r", "r"],
            "/gulp/trust/public/revoked/key1": ["r", "", "r", "r", "r"],
            "/gulp/trust/machines/w1": ["", "", "r", "r", ""],
            "/gulp/trust/keyring": ["", "", "", "", ""],
            "/gulp/trust/tickets/1": ["", "", "", "", ""],
            "/payroll": ["", "", "", "", ""],
        ]
        for (key, expected) in table { #expect(callers.map { rights($0, key) } == expected, "\(key)") }
        for caller in callers {
            for request in [AccessRequest.auth(.addRole("a")), .snapshot, .hash, .leaseList, .userList] {
                #expect(!permits(request, caller))
            }
            #expect(permits(.changeMembers, caller) == [program(.engine), program(.gateway)].contains(caller))
        }
    }

    @Test mutating func aWorkerNeedsTheRecordOfItsOwnKey() throws {
        for key in ["key2", "forged", ""] {
            #expect(!permits(.status, .principal(Principal(.worker, name: "w1", keyID: AuthName(key)))))
        }
        let assignment = web.assignment
        #expect(!permits(.status, component(assignment: assignment, role: .componentOnVoter, key: "key2")))
        try delete("/gulp/trust/machines/w1")
        #expect(!permits(.status, worker) && !permits(.status, web))
        #expect(permits(.status, component(assignment: assignment, role: .componentOnVoter)))
        try admit("w1", key: "key1")
        #expect(rights(worker, "/app/shop/a") == "rwd" && rights(web, "/app/shop/a") == "rwd")
    }

    @Test mutating func aComponentEndsWithItsAssignmentAndNotWithAChangeOfIt() throws {
        let request = WatchRequest(key: Array("/app/shop/a".utf8), caller: web)
        let watch = try machine.createWatch(request).get()
        let value = ReplicatedCommand.store(.put(put("/app/shop/a")))
        let assign = ReplicatedCommand.store(.put(put(Self.assignment, "changed")))
        let batch = try apply([
            (.member, assign), (web, value), (.member, .store(deletion(Self.assignment))), (.member, assign),
            (web, value), (worker, value),
        ])
        let refused = batch.answers.map { if case .refused = $0.outcome { true } else { false } }
        #expect(refused == [false, false, false, false, true, false])
        #expect(batch.changedRoster && batch.endedWatches == [EndedWatch(watch: watch, reason: .permissionDenied)])
        guard case .events(let events)? = batch.deliveries.first?.content else { throw CodecError("no events") }
        #expect(events.count == 1)
    }

    @Test mutating func theEndOfAnAssignmentJudgesOnlyTheWatchesOfItsNode() throws {
        for name in (2...40).map({ "w\($0)" }) {
            try admit(name, key: "key-" + name)
            let caller = Caller.principal(Principal(.worker, name: AuthName(name), keyID: AuthName("key-" + name)))
            _ = try machine.createWatch(WatchRequest(key: Array("/megam/agents/\(name)/a".utf8), caller: caller)).get()
        }
        let own = try [worker, web].map {
            try machine.createWatch(WatchRequest(key: Array("/app/shop/a".utf8), caller: $0)).get()
        }
        let before = machine.watches.judgements
        let batch = try apply([(.member, .store(deletion(Self.assignment)))])
        #expect(batch.endedWatches.map(\.watch) == own)
        #expect(machine.watches.judgements - before == 2)
    }

    @Test mutating func aRevocationEndsAMachineItsComponentsAndAPerson() throws {
        let person = Caller.principal(Principal(.person, name: "root", keyID: "key9"))
        #expect(permits(.snapshot, person))
        #expect(!permits(.status, .principal(Principal(.person, name: "nobody", keyID: "key9"))))
        for caller in [worker, web, person] {
            _ = try machine.createWatch(WatchRequest(key: Array("/app/shop/a".utf8), caller: caller)).get()
        }
        let batch = try apply(
            ["key1", "key9"].map { (.member, .store(.put(put("/gulp/trust/public/revoked/" + $0)))) })
        #expect(batch.endedWatches.count == 3)
        #expect(![worker, web, person].contains { permits(.status, $0) })
    }

    @Test mutating func onlyAWorkerThatWasAdmittedAsADoorReadsTheRoutes() throws {
        let labels = [
            (#""x":"a,\"door\":\"true\"""#, false), (#""a":"b","door":"true""#, true), (#""door":"no""#, false),
        ]
        for (text, isDoor) in labels {
            try write("/gulp/trust/machines/w1", #"{"labels":{\#(text)},"machine":{"id":"key1","name":"w1"}}"#)
            let found = ["/megam/routes/bank", "/megam/doors/w1", "/megam/doors/w2"].map { rights(worker, $0) }
            #expect(found == (isDoor ? ["r", "rwd", ""] : ["", "", ""]))
        }
    }

    @Test mutating func aComponentSeesNoHistoryFromBeforeItsLaunch() throws {
        var query = read("/app/shop/of-an-earlier-launch")
        for (revision, isVisible) in [(Int64(2), false), (3, true), (0, true)] {
            query.revision = revision
            let nested = TransactionCommand(failure: [.transaction(TransactionCommand(success: [.range(query)]))])
            #expect(permits(.range(query), web) == isVisible)
            #expect(permits(.command(.transaction(nested)), web) == isVisible)
        }
        let watch = try machine.createWatch(WatchRequest(key: query.key, startRevision: 1, caller: web)).get()
        #expect(machine.watches.request(of: watch)?.startRevision == 3)
    }

    @Test mutating func aWorkerAnswersAPreflightAndCannotInventOne() throws {
        let key = "/megam/agents/w1/preflights/bank.db.0"
        func attempt(_ key: String, _ target: Compare.Target, _ result: Compare.Result = .equal) -> TransactionCommand {
            TransactionCommand(compares: [Compare(key: Array(key.utf8), target, result)], success: [.put(put(key))])
        }
        var inFailure = attempt(key, .modRevision(7))
        swap(&inFailure.success, &inFailure.failure)
        var ofAnotherKey = attempt(Self.assignment, .modRevision(7))
        ofAnotherKey.success = [.put(put(key))]
        let permitted = [
            attempt(key, .modRevision(7)), attempt("/megam/cluster", .createRevision(0)),
            TransactionCommand(success: [.transaction(attempt(key, .modRevision(7)))]),
        ]
        let forbidden = [
            attempt(key, .modRevision(0)), attempt(key, .modRevision(7), .less), inFailure, ofAnotherKey,
            attempt("/megam/cluster", .createRevision(7)), attempt(Self.assignment, .modRevision(7)),
            attempt("/megam/agents/w2/preflights/bank.db.0", .modRevision(7)),
        ]
        #expect(permitted.allSatisfy { permits(.command(.transaction($0)), worker) })
        #expect(!forbidden.contains { permits(.command(.transaction($0)), worker) })

        try write(key)
        #expect(rights(worker, "/app/bank/secrets/a") == "r" && rights(worker, "/app/bank/a") == "")
        try delete(key)
        #expect(rights(worker, "/app/bank/secrets/a") == "")
    }

    @Test mutating func aRoleLetsTheNodesOfOneAssemblyReadAnOutsideSecret() throws {
        let permission = Permission(.readWrite, key: Array("/vault/a".utf8))
        try apply(
            [AuthCommand.addRole("secrets:shop"), .grantPermission(role: "secrets:shop", permission)].map {
                (.member, .auth($0))
            })
        let other = Caller.principal(Principal(.worker, name: "w2", keyID: "key2"))
        #expect([worker, web, other].map { rights($0, "/vault/a") } == ["r", "", ""])
        #expect(rights(worker, "/vault/b") == "")
    }

    @Test mutating func nobodyEndsOrJoinsTheLeaseOfAnother() throws {
        for (lease, key) in [(Int64(1), "/megam/agents/w1/alive"), (2, "/megam/agents/w2/alive"), (3, "/app/shop/a")] {
            try apply([(.member, .store(.leaseGrant(LeaseGrantCommand(id: lease, ttl: 60))))])
            try write(key, lease: lease)
        }
        for (caller, expected) in [(worker, [true, false, true]), (web, [false, false, true])] {
            #expect((1...3).map { permits(.command(.leaseRevoke(LeaseRevokeCommand(id: $0))), caller) } == expected)
            #expect((1...3).map { permits(.command(.put(put("/app/shop/b", lease: $0))), caller) } == expected)
        }
    }

    /// A member that has restarted must come to the same verdicts as one that has followed every entry.
    @Test mutating func aRosterFromTheKeysEqualsOneThatFollowedTheLog() throws {
        var random = SplitMix64(seed: 29)
        let keys = [
            Self.assignment, "/megam/agents/w1/assignments/shop.web.1", "/megam/agents/w1/assignments/bank.db.0",
            "/megam/agents/w1/preflights/bank.db.0", "/megam/agents/w1/assignments/.x",
            "/megam/agents/w1/assignments/a/b",
            "/megam/agents//assignments/", "/gulp/trust/machines/w1", "/gulp/trust/public/revoked/key1",
            "/megam/assemblies/shop/spec",
        ]
        var seen: Set<String> = []
        for _ in 0..<300 {
            let key = try #require(keys.randomElement(using: &random))
            if Bool.random(using: &random) {
                try write(key, #"{"machine":{"id":"key\#(Int.random(in: 0...3, using: &random) == 0 ? 2 : 1)"}}"#)
            } else {
                try delete(key)
            }
            var restarted = self
            restarted.machine = try Self.machine(machine.store.history)
            let stored = try machine.store.range(read(Self.assignment)).get().kvs.first
            let current = component(assignment: try stored.map { try KeyValueLayout($0).createRevision } ?? 0)
            func verdicts(_ tests: Self) -> String {
                let probes = ["/app/shop/a", "/app/bank/a", "/app/bank/secrets/a", "/app//a", "/app/a/b/c"]
                return [worker, current].flatMap { caller in probes.map { tests.rights(caller, $0) } }.joined(
                    separator: ",")
            }
            #expect(verdicts(self) == verdicts(restarted))
            #expect(
                machine.store.auth.firstVisibleRevision(for: current)
                    == restarted.machine.store.auth.firstVisibleRevision(for: current))
            seen.insert(verdicts(self))
        }
        #expect(seen.count >= 6)
    }

    @Test func aPrincipalSurvivesTheLogAndDamagedBytesAreRefused() throws {
        var random = SplitMix64(seed: 30)
        for role in Principal.Role.allCases {
            let caller = component(assignment: 1 << 40, role: role)
            let proposal = Proposal(
                origin: MemberID(1), requestID: RequestID(1), caller: caller, command: .store(.put(put("a"))))
            let bytes = proposal.encoded()
            #expect(try Proposal(decoding: bytes).caller == caller)
            for count in 0..<50 { #expect(throws: (any Error).self) { try Proposal(decoding: Array(bytes[..<count])) } }
            for _ in 0..<200 {
                var damaged = bytes
                damaged[Int.random(in: 17..<bytes.count, using: &random)] = UInt8.random(in: 0...255, using: &random)
                _ = try? Proposal(decoding: damaged)
            }
        }
    }
}

extension Caller {
    fileprivate var assignment: Int64 { if case .principal(let principal) = self { principal.assignment } else { 0 } }
}

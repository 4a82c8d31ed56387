import SeededRandom
import Testing

@testable import StateMachine

/// Ann may read and write `a/`, read `r/`, and write `w/`. Lease 1 holds a key of hers, lease 2 also a secret one.
@Suite struct AccessTests {
    private var store: MemoryStore
    private let ann = Caller.certificate("ann")
    private static let rootOnly: [AccessRequest] = [
        .command(.compact(CompactCommand(revision: 1))),
        .command(.alarm(AlarmCommand(.deactivate, Alarm(.noSpace, member: 1)))), .command(.leaseCheckpoint([])),
        .changeMembers, .moveLeader, .downgrade, .defragment, .snapshot, .hash, .auth(.disable),
        .auth(.changePassword("ann", passwordHash: [1])), .authStatus, .userList, .roleList, .userGet("root"),
        .roleGet("root"),
    ]
    private static let loginOnly: [AccessRequest] = [
        .memberList, .status, .alarmList, .command(.leaseGrant(LeaseGrantCommand(id: 9, ttl: 5))),
        .leaseTimeToLive(2, withKeys: false), .leaseKeepAlive(9), .command(.leaseRevoke(LeaseRevokeCommand(id: 9))),
        .command(.transaction(TransactionCommand())),
    ]

    init() throws {
        store = try MemoryStore(history: MemoryHistory())
        for id: Int64 in 1...2 { try store.run(.leaseGrant(LeaseGrantCommand(id: id, ttl: 60))) }
        try store.run(put("a/1", "", lease: 1), put("a/2", "", lease: 2), put("secret", "", lease: 2))
        try change(
            .addUser("root", passwordHash: [0]), .grantRole(user: "root", role: "root"),
            .addUser("ann", passwordHash: [1]), .addRole("app"), .grantRole(user: "ann", role: "app"),
            grant(.readWrite, "a/", "a0"), grant(.read, "r/", "r0"), grant(.write, "w/", "w0"), .enable)
    }

    private func grant(_ kind: Permission.Kind, _ key: String, _ end: String = "") -> AuthCommand {
        .grantPermission(role: "app", Permission(kind, key: bytes(key), rangeEnd: bytes(end)))
    }

    private mutating func change(_ commands: AuthCommand...) throws {
        for command in commands { if let error = store.apply(auth: command) { throw error } }
    }

    private func may(_ request: AccessRequest) -> Bool { store.refusal(of: request, by: ann) == nil }

    private func read(_ key: String, _ end: String = "") -> AccessRequest {
        .range(RangeQuery(key: bytes(key), rangeEnd: bytes(end)))
    }

    @Test func aRangeMustBeCoveredWhole() {
        #expect(may(read("a/x")) && may(read("a/", "a0")) && may(read("r/1", "r/5")))
        #expect(!may(read("a/", "a1")) && !may(read("a0")) && !may(read("a/", "r0")) && !may(read("w/1")))
        #expect(may(.command(delete("w/", "w0"))) && !may(.command(delete("r/1"))) && !may(.command(put("r/1", ""))))
    }

    /// CVE-2026-33343 and CVE-2026-44283.
    @Test(arguments: [0, 1, 2, 100]) func everyOperationIsJudgedInBothBranchesAtAnyDepth(depth: Int) {
        let cases: [(operation: Operation, isPermitted: Bool)] = [
            (.put(PutCommand(key: bytes("w/1"), value: [])), true),
            (.put(PutCommand(key: bytes("w/1"), value: [], previousKV: true)), false),
            (.put(PutCommand(key: bytes("a/1"), value: [], lease: 1, previousKV: true)), true),
            (.put(PutCommand(key: bytes("a/1"), value: [], lease: 2)), false),
            (.put(PutCommand(key: bytes("r/1"), value: [])), false),
            (.deleteRange(DeleteRangeCommand(key: bytes("w/1"))), true),
            (.deleteRange(DeleteRangeCommand(key: bytes("w/1"), previousKV: true)), false),
            (.deleteRange(DeleteRangeCommand(key: bytes("w/1"), rangeEnd: [0])), false),
            (.range(RangeQuery(key: bytes("r/1"))), true), (.range(RangeQuery(key: bytes("secret"))), false),
            (.transaction(TransactionCommand(compares: [Compare(key: bytes("r/1"), .version(0))])), true),
            (.transaction(TransactionCommand(compares: [Compare(key: bytes("w/1"), .version(0))])), false),
            (.transaction(TransactionCommand(compares: [Compare(key: bytes("r/1"), rangeEnd: [0], .lease(0))])), false),
        ]
        for (operation, isPermitted) in cases {
            for var transaction in [TransactionCommand(success: [operation]), TransactionCommand(failure: [operation])]
            {
                for level in 0..<depth {
                    let nested = [Operation.transaction(transaction)]
                    transaction = level % 2 == 0 ? .init(failure: nested) : .init(success: nested)
                }
                #expect(may(.command(.transaction(transaction))) == isPermitted, "\(operation)")
            }
            if case .put(let put) = operation { #expect(may(.command(.put(put))) == isPermitted) }
            if case .deleteRange(let delete) = operation { #expect(may(.command(.deleteRange(delete))) == isPermitted) }
        }
    }

    /// GHSA-xg4h-6gfc-h4m8.
    @Test mutating func aWatchWithoutAnEndNeedsARightWithoutAnEnd() throws {
        let open = AccessRequest.watch(WatchRequest(key: bytes("r/1"), rangeEnd: [0]).range)
        #expect(may(.watch(KeyRange(key: bytes("r/1")))) && !may(open))
        try change(grant(.read, "r0", "\0"))
        #expect(may(open) && !may(.watch(WatchRequest(key: [], rangeEnd: [0]).range)))
    }

    /// CVE-2023-32082.
    @Test mutating func aLeaseNeedsTheRightsToAllItsKeys() throws {
        func requests(_ id: Int64) -> [AccessRequest] {
            [
                .leaseKeepAlive(id), .leaseTimeToLive(id, withKeys: true),
                .command(.leaseRevoke(LeaseRevokeCommand(id: id))),
            ]
        }
        #expect(requests(1).map(may) == [true, true, true] && requests(2).map(may) == [false, false, false])
        #expect(!may(.leaseList))
        // The lease's bounds still include the deleted key.
        try store.run(delete("secret"))
        #expect(requests(2).map(may) == [true, true, true] && may(.leaseList))
        try store.run(put("r/1", "", lease: 1), put("w/1", "", lease: 2))
        #expect(requests(1).map(may) == [false, true, false] && requests(2).map(may) == [true, false, true])
        // A forbidden key between two permitted ones.
        try store.run(put("m", "", lease: 2))
        #expect(!may(.leaseKeepAlive(2)))
    }

    /// CVE-2026-33413.
    @Test func noCallIsOpenToAnybodyButTheLogin() {
        for request in Self.rootOnly + Self.loginOnly + [.leaseList, read("a/1")] {
            #expect(store.refusal(of: request, by: .anonymous) == .userEmpty, "\(request)")
            #expect(store.refusal(of: request, by: .simpleToken("", revision: 0)) == .invalidToken)
            #expect(store.refusal(of: request, by: .certificate("root")) == nil)
            #expect(store.refusal(of: request, by: .member) == nil)
        }
        for request in Self.rootOnly { #expect(store.refusal(of: request, by: ann) == .permissionDenied, "\(request)") }
        for request in Self.loginOnly + [.userGet("ann"), .roleGet("app")] { #expect(may(request), "\(request)") }
        #expect(store.refusal(of: .auth(.login("ann", revision: 9, token: [])), by: .anonymous) == nil)
    }

    @Test func aCertificateOfNoUserOnlyChecksTheHealth() {
        let verdicts = Self.loginOnly.map { store.refusal(of: $0, by: .certificate("probe")) }
        #expect(verdicts == [nil, nil, nil] + Array(repeating: .permissionDenied, count: 5))
        for request in Self.rootOnly { #expect(store.refusal(of: request, by: .certificate("probe")) == .userNotFound) }
    }

    @Test mutating func anOutdatedJWTOfRootMayDoNothing() throws {
        let root = Caller.signedToken("root", revision: store.auth.revision)
        #expect(store.refusal(of: .snapshot, by: root) == nil)
        try change(.addRole("other"))
        for request in Self.rootOnly + Self.loginOnly { #expect(store.refusal(of: request, by: root) == .oldRevision) }
    }

    @Test(
        arguments: [
            [.changePassword("ann", passwordHash: [2])], [.deleteUser("ann")], [.disable, .enable],
            [.deleteUser("ann"), .addUser("ann", passwordHash: [1])],
        ] as [[AuthCommand]])
    mutating func aSimpleTokenIsVoided(by commands: [AuthCommand]) throws {
        let issued = store.auth.revision
        try change(.addRole("other"), .changePassword("root", passwordHash: [2]))
        #expect(store.refusal(of: .status, by: .simpleToken("ann", revision: issued)) == nil)
        for command in commands { try change(command) }
        for store in [store, try MemoryStore(history: store.history)] {
            #expect(store.refusal(of: .status, by: .simpleToken("ann", revision: issued)) == .invalidToken)
            var auth = store.auth
            #expect(auth.apply(.login("ann", revision: issued, token: [1])) != nil)
        }
    }

    @Test func aConfinedCallerReachesItsPrefixOnly() {
        func may(_ request: AccessRequest, _ prefix: [UInt8]) -> Bool {
            store.refusal(of: request, by: .confined(prefix: prefix)) == nil
        }
        #expect(may(read("a/", "a0"), bytes("a/")) && may(.command(put("a/1", "")), bytes("a/")))
        #expect(!may(read("a0"), bytes("a/")) && !may(.command(put("a/1", "", lease: 1)), bytes("a/")))
        for request in Self.rootOnly + Self.loginOnly.dropLast() + [.leaseList] { #expect(!may(request, bytes("a/"))) }
        #expect(!may(read("a"), []) && !may(.range(RangeQuery(key: [2])), [1, 0xff]))
        #expect(may(.range(RangeQuery(key: [0xff], rangeEnd: [0])), [0xff]) && !may(read("a"), [0xff]))
    }

    @Test mutating func twoSpellingsOfOneLetterAreTwoUsers() throws {
        try change(.addUser("\u{e9}", passwordHash: nil), .grantRole(user: "\u{e9}", role: "root"))
        #expect(store.refusal(of: .snapshot, by: .certificate("e\u{301}")) == .userNotFound)
        try change(.addUser("e\u{301}", passwordHash: nil))
        #expect(store.refusal(of: .snapshot, by: .certificate("e\u{301}")) == .permissionDenied)
    }

    @Test mutating func withLoginsOffAnybodyMayDoAnything() throws {
        try change(.disable)
        for request in Self.rootOnly { #expect(store.refusal(of: request, by: .anonymous) == nil) }
    }

    /// Bounds have up to two bytes and keys up to three, so each gap between ranges holds a key that is tried.
    @Test func theUnitedRangesAgreeWithTryingEveryKey() {
        var keys: [[UInt8]] = []
        var longest: [[UInt8]] = [[]]
        for _ in 1...3 {
            longest = longest.flatMap { key in [0, 1, 2].map { key + [$0] } }
            keys += longest
        }
        let bounds = keys.filter { $0.count < 3 }
        var random = SplitMix64(seed: 51)
        func draw() -> KeyRange {
            let end = random.below(4) == 0 ? [] : bounds[random.below(bounds.count)]
            return KeyRange(key: bounds[random.below(bounds.count)], rangeEnd: end)
        }
        var covered = 0
        for _ in 0..<400 {
            let granted = (0..<random.below(7)).map { _ in draw() }
            let united = KeyRangeSet(granted)
            let held = Set(keys.filter { key in granted.contains { $0.contains(key) } })
            #expect(Set(keys.filter(united.contains)) == held, "\(granted)")
            for range in (0..<10).map({ _ in draw() }) {
                let expected = ([range.key] + keys.filter(range.contains)).allSatisfy(held.contains)
                #expect(united.covers(range) == expected, "\(range) in \(granted)")
                if expected { covered += 1 }
            }
        }
        #expect(800..<3200 ~= covered)
    }
}

import SeededRandom
import Testing

@testable import StateMachine

@Suite struct AuthCommandTests {
    private static let permission = Permission(.read, key: bytes("a"), rangeEnd: bytes("c"))

    /// Each command with its error and the auth revision after it.
    private static let script: [(command: AuthCommand, error: AuthError?, revision: UInt64)] = [
        (.disable, nil, 1), (.enable, .rootUserMissing, 1), (.addUser("", passwordHash: []), .userEmpty, 1),
        (.addUser("root", passwordHash: [1]), nil, 2), (.addUser("root", passwordHash: [2]), .userExists, 2),
        (.login("root", revision: 2, token: [1]), .notEnabled, 2), (.enable, .rootRoleMissing, 2),
        (.grantRole(user: "root", role: "root"), nil, 3), (.grantRole(user: "root", role: "root"), nil, 3),
        (.enable, nil, 3), (.enable, nil, 3), (.login("root", revision: 2, token: [1]), nil, 3),
        (.login("ann", revision: 3, token: [1]), .authenticationFailed, 3),
        (.deleteUser("root"), .invalidManagement, 3), (.deleteRole("root"), .invalidManagement, 3),
        (.revokeRole(user: "root", role: "root"), .invalidManagement, 3), (.addRole(""), .roleEmpty, 3),
        (.addRole("app"), nil, 4), (.addRole("app"), .roleExists, 4),
        (.grantRole(user: "ann", role: "app"), .userNotFound, 4), (.addUser("ann", passwordHash: nil), nil, 5),
        (.changePassword("ann", passwordHash: [1]), nil, 6),
        (.login("ann", revision: 6, token: [1]), .authenticationFailed, 6),
        (.grantRole(user: "ann", role: "none"), .roleNotFound, 6),
        (.revokeRole(user: "ann", role: "app"), .roleNotGranted, 6), (.grantRole(user: "ann", role: "app"), nil, 7),
        (.grantPermission(role: "app", Permission(.read, key: [])), .invalidManagement, 7),
        (.grantPermission(role: "app", Permission(.read, key: [2], rangeEnd: [2])), .invalidManagement, 7),
        (.grantPermission(role: "none", permission), .roleNotFound, 7),
        (.grantPermission(role: "app", permission), nil, 8),
        (.revokePermission(role: "app", key: bytes("a"), rangeEnd: []), .permissionNotGranted, 8),
        (.revokePermission(role: "app", key: bytes("a"), rangeEnd: bytes("c")), nil, 9),
        (.deleteRole("app"), nil, 10), (.revokeRole(user: "ann", role: "app"), .roleNotGranted, 10),
        (.changePassword("root", passwordHash: [3]), nil, 11),
        (.login("root", revision: 10, token: [1]), .oldRevision, 11), (.disable, nil, 12), (.disable, nil, 12),
        (.deleteUser("root"), nil, 13), (.deleteUser("root"), .userNotFound, 13),
    ]

    @Test func commandsGiveEtcdsErrorsAndRevisionsAndSurviveARestart() throws {
        var store = try MemoryStore(history: MemoryHistory())
        for (command, error, revision) in Self.script {
            let (before, digest) = (store.auth, try store.digest())
            let outcome = store.apply(auth: command)
            #expect(outcome == error && store.auth.revision == revision, "\(command)")
            #expect(error == nil || store.auth == before)
            #expect(try (store.digest() == digest) == (store.auth == before))
            #expect(try MemoryStore(history: store.history).auth == store.auth, "\(command)")
        }
        #expect(store.revision == 1 && store.auth.userNames == ["ann"])
    }

    @Test func aGrantReplacesTheKindOfAnEqualRange() throws {
        var auth = AuthState()
        let (single, later) = (Permission(.write, key: bytes("a")), Permission(.read, key: bytes("b")))
        var widened = Self.permission
        widened.kind = .readWrite
        for role: AuthName in ["root", "app"] {
            auth.apply(.addRole(role))
            for permission in [later, single, Self.permission, widened] {
                auth.apply(.grantPermission(role: role, permission))
            }
        }
        #expect(auth.roleNames == ["app", "root"])
        #expect(try auth.permissions(ofRole: "app").get() == [single, widened, later])
        #expect(try auth.permissions(ofRole: "root").get() == [Permission(.readWrite, key: [], rangeEnd: [0])])
    }

    @Test func aChangeOfARoleLeavesOtherUsersAndEarlierCopiesAlone() {
        let users = [
            AuthUser(name: "ann", passwordHash: nil, roles: ["app"]), AuthUser(name: "bob", passwordHash: nil),
        ]
        let shared = AuthState(isEnabled: true, revision: 5, users: users, roles: [AuthRole(name: "app")])
        var auth = shared
        auth.apply(.grantPermission(role: "app", Self.permission))
        #expect(auth.accounts[1] === shared.accounts[1])
        let verdicts = [shared, auth].map {
            $0.refusal(of: .range(RangeQuery(key: bytes("b"))), by: .certificate("ann"), leases: LeaseTable())
        }
        #expect(verdicts == [.permissionDenied, nil])
    }

    @Test func eachLimitRefuses() {
        let names = (0..<AuthLimits.users).map { AuthName(String(100_000 + $0)) }
        var users = names.map { AuthUser(name: $0, passwordHash: nil, roles: [names[0]]) }
        users[0].roles = Array(names.prefix(AuthLimits.rolesOfUser))
        var roles = names.map { AuthRole(name: $0) }
        roles[0].permissions = (0..<100).map { Permission(.read, key: [UInt8($0)]) }
        roles[2_000].permissions = names.map { Permission(.read, key: bytes($0.text)) }
        var auth = AuthState(isEnabled: false, revision: 5, users: users, roles: roles)
        let large = Permission(.read, key: Array(repeating: 1, count: AuthLimits.roleBytes + 1))
        let long = AuthName(String(repeating: "n", count: AuthLimits.nameBytes + 1))
        let cases: [(AuthCommand, AuthError)] = [
            (.addUser("ann", passwordHash: nil), .tooManyUsers), (.addRole("app"), .tooManyRoles),
            (.addUser(long, passwordHash: nil), .nameTooLong), (.addRole(long), .nameTooLong),
            (.changePassword(names[0], passwordHash: large.key), .hashTooLong),
            (.grantRole(user: names[0], role: "root"), .tooManyRolesOfUser),
            (.grantRole(user: names[1], role: names[2_000]), .tooManyHeldPermissions),
            (.grantPermission(role: names[0], Self.permission), .tooManyHeldPermissions),
            (.grantPermission(role: names[2_000], Self.permission), .roleTooLarge),
            (.grantPermission(role: names[3_000], large), .roleTooLarge),
        ]
        for (command, error) in cases {
            let outcome = auth.apply(command)
            #expect(outcome == error)
        }
        #expect(auth.revision == 5)
    }

    @Test func commandsAreReadBackAndDamagedOnesDoNoHarm() throws {
        var random = SplitMix64(seed: 51)
        var auth = AuthState()
        var refused = 0
        for (command, _, _) in Self.script {
            var encoded: [UInt8] = []
            command.encode(into: &encoded)
            #expect(try encoded.withUnsafeBytes { try AuthCommand(decoding: $0) } == command)
            for _ in 0..<100 {
                let read = try? damaged(encoded, &random).withUnsafeBytes { try AuthCommand(decoding: $0) }
                if let read { auth.apply(read) } else { refused += 1 }
            }
        }
        #expect(refused > 1_000 && !auth.isPristine)
    }
}

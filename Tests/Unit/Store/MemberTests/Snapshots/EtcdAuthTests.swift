import SeededRandom
import StateMachine
import Testing

@testable import Snapshots

struct EtcdAuthTests {
    private static let buckets: [EtcdBucket] = [.auth, .authRoles, .authUsers]
    private let state = AuthState(
        isEnabled: true, revision: 77,
        users: [
            AuthUser(name: "root", passwordHash: Array("$2a$04$abc".utf8), roles: ["root", "app"]),
            AuthUser(name: "größe", passwordHash: nil), AuthUser(name: "blank", passwordHash: []),
        ],
        roles: [
            AuthRole(name: "empty"),
            AuthRole(
                name: "app",
                permissions: [
                    Permission(.read, key: [], rangeEnd: [0]), Permission(.write, key: [1]),
                    Permission(.readWrite, key: [1], rangeEnd: [0xff]),
                ]),
        ])

    private func add(_ key: [UInt8], _ value: [UInt8], in bucket: EtcdBucket, to auth: inout EtcdAuth) throws {
        try key.withUnsafeBytes { key in try value.withUnsafeBytes { try auth.add(key, $0, in: bucket) } }
    }

    @Test func usersAndRolesAreReadBack() throws {
        var auth = EtcdAuth()
        for bucket in Self.buckets {
            #expect(EtcdAuth.pairs(of: AuthState(), in: bucket).isEmpty)
            for (key, value) in EtcdAuth.pairs(of: state, in: bucket) { try add(key, value, in: bucket, to: &auth) }
        }
        #expect(auth.state == state && auth.obstacle == nil)
    }

    @Test func theOdditiesOfEtcdAreTakenSafely() throws {
        var auth = EtcdAuth()
        // A user of etcd 3.3 has no options, and the role's only permission has the type 7.
        try add([0x61], [0x0a, 1, 0x61, 0x12, 1, 9], in: .authUsers, to: &auth)
        try add([0x61], [0x0a, 1, 0x61, 0x12, 5, 0x08, 7, 0x12, 1, 1], in: .authRoles, to: &auth)
        #expect(
            auth.state.users == [AuthUser(name: "a", passwordHash: [9])] && auth.state.roles == [AuthRole(name: "a")])
        #expect(auth.obstacle == nil)
        try add([0xff], [0x0a, 1, 0xff], in: .authUsers, to: &auth)
        #expect(auth.obstacle?.contains("is not UTF-8") == true)
        #expect(throws: BoltError.damaged("a user is malformed")) {
            try add([0x62], [0x0a, 1, 0x63], in: .authUsers, to: &auth)
        }
    }

    @Test func aMutatedPairIsRefusedOrMakesAStateThatOpens() throws {
        var random = SplitMix64(seed: 51)
        var refused = 0
        for _ in 0..<400 {
            var auth = EtcdAuth()
            for bucket in Self.buckets {
                for (key, var value) in EtcdAuth.pairs(of: state, in: bucket) {
                    value[.random(in: value.indices, using: &random)] = .random(in: 0...255, using: &random)
                    do { try add(key, value, in: bucket, to: &auth) } catch is BoltError { refused += 1 }
                }
            }
            var history = MemoryHistory()
            auth.state.restore(into: &history)
            #expect(try Store(history: history).auth == auth.state)
        }
        #expect(400..<2400 ~= refused)
    }
}

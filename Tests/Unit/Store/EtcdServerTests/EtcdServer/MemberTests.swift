import EtcdAPI
import Foundation
import GRPC
import MemberIdentity
import NIOCore
import Storage
import Testing

@testable import EtcdServer

/// Whole members in this process, over loopback.
@Suite(.serialized) struct MemberTests {
    @Test func aLoneMemberComesBackWithWhatItHadAndMakesItsNewAddressKnown() async throws {
        let cluster = try TestCluster(1)
        try await cluster.start([0])
        var client = try await cluster.client(0)
        let revision = try await client.put("k", Array("v".utf8))
        await client.close()
        await cluster.stop(0)

        // The log still holds how it made itself known before; replaying that is not enough.
        let address = try MemberURL("http://127.0.0.1:20000")
        cluster.reconfigure(0) { $0.advertiseClientURLs = [address] }
        try await cluster.start([0])
        client = try await cluster.client(0)
        #expect(try await client.get("k") == "v")
        #expect(try await client.put("k", Array("w".utf8)) == revision + 1)
        let members: Etcdserverpb_MemberListResponse = try await client.call(
            "Cluster/MemberList", Etcdserverpb_MemberListRequest())
        #expect(members.members.map(\.clientUrls) == [[address.text]])
        // As etcd, this service leaves the revision out of its headers.
        #expect(members.header.revision == 0 && members.header.raftTerm > 0)
        await client.close()
        await cluster.stopAll()
    }

    @Test func thePlatformWritesOnInAFullStore() async throws {
        let cluster = try TestCluster(1) { $0.spaceQuotaBytes = 16 << 20 }
        try await cluster.start([0])
        let client = try await cluster.client(0)
        let full = RPCError(.resourceExhausted, "etcdserver: mvcc: database space exceeded")
        let value = (0..<1_000_000).map { _ in UInt8.random(in: 0...255) }
        var refusal: RPCError?
        for number in 0..<100 where refusal == nil {
            do { _ = try await client.put("k\(number)", value) } catch let error as RPCError { refusal = error }
        }
        #expect(refusal == full)

        let revision = try await client.put("/megam/assemblies/a/wanted", [1])
        let mixed = Etcdserverpb_TxnRequest.with {
            $0.success = ["/megam/a", "other"].map { key in .with { $0.requestPut.key = Data(key.utf8) } }
        }
        await #expect(throws: full) { let _: Etcdserverpb_TxnResponse = try await client.call("KV/Txn", mixed) }
        var own = mixed
        own.success.removeLast()
        own.success.append(.with { $0.requestDeleteRange.key = Data("k1".utf8) })
        let response: Etcdserverpb_TxnResponse = try await client.call("KV/Txn", own)
        #expect(response.header.revision == revision + 1)
        let grant = Etcdserverpb_LeaseGrantRequest.with { $0.ttl = 60 }
        await #expect(throws: full) {
            let _: Etcdserverpb_LeaseGrantResponse = try await client.call("Lease/LeaseGrant", grant)
        }
        let lease: Etcdserverpb_LeaseGrantResponse = try await client.call(
            "Lease/LeaseGrant", grant, metadata: [("gulp-platform", "1")])
        #expect(lease.ttl == 60)
        // The alarm stands as before, and the platform has no more than its reserve.
        let alarms: Etcdserverpb_AlarmResponse = try await client.call(
            "Maintenance/Alarm", Etcdserverpb_AlarmRequest())
        #expect(alarms.alarms.map(\.alarm) == [.nospace])
        await #expect(throws: full) { _ = try await client.put("k", [1]) }
        await #expect(throws: full) {
            for number in 0..<10 { _ = try await client.put("/megam/\(number)", value) }
        }
        await client.close()
        await cluster.stopAll()
    }

    @Test func anAlarmIsRaisedListedHeededAndCleared() async throws {
        let cluster = try TestCluster(1)
        try await cluster.start([0])
        var client = try await cluster.client(0)
        func alarm(
            _ action: Etcdserverpb_AlarmRequest.AlarmAction, _ kind: Etcdserverpb_AlarmType = .nospace
        ) async throws -> [Etcdserverpb_AlarmMember] {
            let request = Etcdserverpb_AlarmRequest.with {
                $0.action = action
                $0.memberID = 7
                $0.alarm = kind
            }
            let response: Etcdserverpb_AlarmResponse = try await client.call("Maintenance/Alarm", request)
            #expect(response.header.revision == 1)
            return response.alarms
        }
        let raised = Etcdserverpb_AlarmMember.with {
            $0.memberID = 7
            $0.alarm = .nospace
        }
        #expect(try await alarm(.activate, .none) == [])
        #expect(try await alarm(.activate) == [raised])
        await client.close()
        await cluster.stop(0)
        try await cluster.start([0])
        client = try await cluster.client(0)
        #expect(try await alarm(.get, .none) == [raised])
        #expect(try await alarm(.get) == [raised])
        #expect(try await alarm(.get, .corrupt) == [])
        let error = await #expect(throws: RPCError.self) { try await client.put("k", [1]) }
        #expect(error == RPCError(.resourceExhausted, "etcdserver: mvcc: database space exceeded"))
        #expect(try await alarm(.deactivate, .corrupt) == [])
        #expect(try await alarm(.deactivate) == [raised])
        #expect(try await alarm(.get, .none) == [])
        try await client.put("k", [1])
        await client.close()
        await cluster.stopAll()
    }

    @Test func everyMemberTakesWritesAndTheOthersGoOnWithoutTheLeader() async throws {
        let cluster = try TestCluster(3)
        try await cluster.start([0, 1, 2])
        for index in 0..<3 {
            let client = try await cluster.client(index)
            try await client.put("from \(index)", Array("\(index)".utf8))
            let other = try await cluster.client((index + 1) % 3)
            #expect(try await other.get("from \(index)") == "\(index)")
            await client.close()
            await other.close()
        }

        let leader = try await cluster.leader()
        let rest = [0, 1, 2].filter { $0 != leader }
        let client = try await cluster.client(rest[0])
        await cluster.stop(leader)
        let revision = try await Deadline.retry { try await client.put("after", Array("x".utf8)) }
        #expect(try await client.get("from \(leader)") == "\(leader)")

        try await cluster.start([leader])
        let back = try await cluster.client(leader)
        #expect(try await back.get("after") == "x")
        #expect(try await back.hash(at: revision) == client.hash(at: revision))
        await back.close()
        await client.close()
        await cluster.stopAll()
    }

    @Test func aLeaseIsRenewedAndLookedAtThroughAnyMember() async throws {
        let cluster = try TestCluster(3)
        try await cluster.start([0, 1, 2])
        let leader = try await cluster.leader()
        let follower = (leader + 1) % 3
        let client = try await cluster.client(follower)
        var grant = Etcdserverpb_LeaseGrantRequest()
        grant.ttl = -3
        let granted: Etcdserverpb_LeaseGrantResponse = try await client.call("Lease/LeaseGrant", grant)
        // A TTL that is too short, or none at all, is raised to 1.5 election timeouts.
        #expect(granted.ttl == 1 && granted.id != 0)
        grant.ttl = 1000
        let long: Etcdserverpb_LeaseGrantResponse = try await client.call("Lease/LeaseGrant", grant)

        let stream = client.stream("Lease/LeaseKeepAlive")
        var renewal = Etcdserverpb_LeaseKeepAliveRequest()
        for id in [long.id, 12345, long.id] {
            renewal.id = id
            try stream.send(renewal)
        }
        stream.finish()
        let answers = try await stream.next(4, Etcdserverpb_LeaseKeepAliveResponse.self)
        #expect(answers.map(\.ttl) == [1000, 0, 1000])

        // With the leader gone the next one keeps the lease, and does not take it for expired.
        await cluster.stop(leader)
        var question = Etcdserverpb_LeaseTimeToLiveRequest()
        question.id = long.id
        let left: Etcdserverpb_LeaseTimeToLiveResponse = try await Deadline.retry {
            try await client.call("Lease/LeaseTimeToLive", question)
        }
        #expect(left.ttl > 900 && left.grantedTtl == 1000)
        await client.close()
        await cluster.stopAll()
    }

    @Test func aMemberFarBehindGetsTheStateInsteadOfTheLog() async throws {
        let cluster = try TestCluster(3) { $0.snapshotCount = 100 }
        try await cluster.start([0, 1, 2])
        let late = (try await cluster.leader() + 1) % 3
        await cluster.stop(late)
        let client = try await cluster.client((late + 1) % 3)
        // More than the entries kept for followers that are a little late.
        try await withThrowingTaskGroup(of: Void.self) { group in
            for writer in 0..<50 {
                group.addTask {
                    for number in 0..<120 { try await client.put("\(writer)", Array("\(number)".utf8)) }
                }
            }
            try await group.waitForAll()
        }
        let revision = try await client.put("last", Array("x".utf8))
        let hash = try await client.hash(at: revision)

        for _ in 0..<2 {
            try await cluster.start([late])
            let back = try await cluster.client(late)
            #expect(try await back.get("last") == "x")
            #expect(try await back.hash(at: revision) == hash)
            let status: Etcdserverpb_StatusResponse = try await back.call(
                "Maintenance/Status", Etcdserverpb_StatusRequest())
            #expect(status.raftIndex >= status.raftAppliedIndex && status.raftAppliedIndex > 6000)
            #expect(status.dbSize > 0)
            await back.close()
            // And once more from what was installed.
            await cluster.stop(late)
        }
        await client.close()
        await cluster.stopAll()
    }

    @Test func withoutAQuorumOnlySerializableReadsAreAnswered() async throws {
        let cluster = try TestCluster(3)
        try await cluster.start([0, 1, 2])
        let client = try await cluster.client(0)
        try await client.put("k", Array("v".utf8))
        await cluster.stop(1)
        await cluster.stop(2)
        try await Deadline.retry {
            let error = try await #require(throws: RPCError.self) {
                var request = Etcdserverpb_RangeRequest()
                request.key = Data("k".utf8)
                let _: Etcdserverpb_RangeResponse = try await client.call(
                    "KV/Range", request, metadata: [("hasleader", "true")])
            }
            guard error.message == "etcdserver: no leader" else { throw error }
        }
        #expect(try await client.get("k", serializable: true) == "v")
        let error = try await #require(throws: RPCError.self) { try await client.get("k") }
        #expect(error.code == .unavailable && error.message == "etcdserver: request timed out")
        try await cluster.start([1])
        #expect(try await client.get("k") == "v")
        await client.close()
        await cluster.stopAll()
    }

    @Test func aMemberThatWasInterruptedWhileItWasMadeIsMadeAsItBegan() async throws {
        let cluster = try TestCluster(1)
        let begun = cluster.configurations[0]
        let identity = MemberIdentity(
            clusterID: begun.initialCluster.clusterID(token: begun.initialClusterToken).rawValue,
            memberID: begun.initialCluster.founders(token: begun.initialClusterToken)[0].id)
        _ = try MemberStorage.open(dataDirectory: begun.dataDirectory, newIdentity: identity)
        cluster.reconfigure(0) { $0.initialClusterToken = "another" }
        await #expect(throws: MemberError.self) {
            try await Member.start(cluster.configurations[0], logger: TestCluster.silence)
        }
        cluster.reconfigure(0) { $0 = begun }
        try await cluster.start([0])
        await cluster.stopAll()
    }

    @Test func clientsMayBeServedOnASocketInTheFileSystem() async throws {
        let path = "/tmp/gulp-\(UUID().uuidString.prefix(8))"
        let cluster = try TestCluster(1)
        let url = try MemberURL("unix://\(path)")
        cluster.reconfigure(0) { $0.listenClientURLs.append(url) }
        try await cluster.start([0])
        #expect(FileManager.default.fileExists(atPath: path))
        await cluster.stopAll()
        #expect(!FileManager.default.fileExists(atPath: path))

        let long = try MemberURL("unix://\(path)\(String(repeating: "x", count: 200))")
        let other = try TestCluster(1) { $0.listenClientURLs = [long] }
        await #expect(throws: MemberError.self) {
            try await Member.start(other.configurations[0], logger: TestCluster.silence)
        }
    }
}

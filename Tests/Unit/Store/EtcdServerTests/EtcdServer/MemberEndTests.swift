import EtcdAPI
import Foundation
import Testing

@testable import EtcdServer

/// The process of a removed member may go on in another role.
@Suite struct MemberEndTests {
    @Test func aRemovedMemberAndAFailedStartFreePortsAndDirectory() async throws {
        let cluster = try TestCluster(2) { $0.membership.isStrict = false }
        var own = cluster.configurations[1]
        let member = try await TestCluster.start(own)
        try await cluster.start([0])
        #expect(await member.whenReady())
        #expect(member.overview.members.count == 2)
        let client = try await cluster.client(0)
        let _: Etcdserverpb_MemberRemoveResponse = try await client.call(
            "Cluster/MemberRemove", Etcdserverpb_MemberRemoveRequest.with { $0.id = member.id.rawValue })
        let end = try await Deadline.within(seconds: 120) { await member.whenEnded() }
        if case .failed(let error) = end { throw error }
        await member.stop()

        // RocksDB locks by path within a process, so a new state at the same path shows that the old one is closed.
        try FileManager.default.moveItem(atPath: own.dataDirectory, toPath: own.dataDirectory + ".aside")
        own.initialCluster = .single(name: own.name, peerURLs: own.initialAdvertisePeerURLs)
        try await TestCluster.start(own).stop()
        var clashing = own
        clashing.listenPeerURLs = cluster.configurations[0].listenPeerURLs
        await #expect(throws: (any Error).self) { try await Member.start(clashing, logger: TestCluster.silence) }
        try await TestCluster.start(own).stop()

        withExtendedLifetime(member) {}
        await client.close()
        await cluster.stopAll()
    }
}

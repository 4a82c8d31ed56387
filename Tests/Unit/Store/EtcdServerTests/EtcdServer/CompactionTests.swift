import EtcdAPI
import Foundation
import Testing

@testable import EtcdServer

/// Checks that the disk space of removed records is freed.
@Suite(.serialized) struct CompactionTests {
    private func size(_ client: TestClient) async throws -> Int64 {
        let status: Etcdserverpb_StatusResponse = try await client.call(
            "Maintenance/Status", Etcdserverpb_StatusRequest())
        #expect(status.dbSizeInUse <= status.dbSize)
        return status.dbSize
    }

    @Test func theStateTakesLessRoomAfterACompactionWithoutAStop() async throws {
        let cluster = try TestCluster(1)
        try await cluster.start([0])
        let client = try await cluster.client(0)
        var revision: Int64 = 0
        for round in 0..<100 {
            var request = Etcdserverpb_TxnRequest()
            request.success = (0..<100).map { number in
                .with {
                    $0.requestPut.key = Data("k\(number)".utf8)
                    $0.requestPut.value = Data((0..<1000).map { UInt8(truncatingIfNeeded: $0 &* round) })
                }
            }
            let response: Etcdserverpb_TxnResponse = try await client.call("KV/Txn", request)
            revision = response.header.revision
        }
        try await Deadline.retry { if try await size(client) < 8 << 20 { throw DeadlineError() } }
        let hash = try await client.hash(at: revision)
        var compaction = Etcdserverpb_CompactionRequest()
        compaction.revision = revision - 1
        compaction.physical = true
        let _: Etcdserverpb_CompactionResponse = try await client.call("KV/Compact", compaction)
        try await Deadline.retry { if try await size(client) > 2 << 20 { throw DeadlineError() } }

        #expect(try await client.hash(at: revision) != hash, "less is left to hash")
        let _: Etcdserverpb_DefragmentResponse = try await client.call(
            "Maintenance/Defragment", Etcdserverpb_DefragmentRequest())
        #expect(try await size(client) < 2 << 20)
        #expect(try await client.get("k99") != nil)
        await client.close()
        await cluster.stopAll()
    }
}

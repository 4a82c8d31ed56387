import EtcdAPI
import Foundation
import GRPC
import NIOCore
import Testing

@testable import EtcdServer

/// Answers that come from threads of their own, and answers in several messages.
@Suite(.serialized) struct LargeAnswerTests {
    private static let keys = 6_000

    /// More keys than the apply thread looks at for one read.
    private func fill(_ client: TestClient, value: [UInt8]) async throws {
        for first in stride(from: 0, to: Self.keys, by: 120) {
            var request = Etcdserverpb_TxnRequest()
            request.success = (first..<min(first + 120, Self.keys)).map { number in
                .with {
                    $0.requestPut.key = Data("k\(10_000 + number)".utf8)
                    $0.requestPut.value = Data(value)
                }
            }
            let _: Etcdserverpb_TxnResponse = try await client.call("KV/Txn", request)
        }
    }

    private var everything: Etcdserverpb_RangeRequest {
        .with {
            $0.key = Data("k".utf8)
            $0.rangeEnd = Data("l".utf8)
        }
    }

    @Test func aLargeRangeIsAnsweredWholeAndInParts() async throws {
        let cluster = try TestCluster(1)
        try await cluster.start([0])
        let client = try await cluster.client(0)
        try await fill(client, value: [UInt8](repeating: 7, count: 700))
        let whole: Etcdserverpb_RangeResponse = try await client.call("KV/Range", everything)
        #expect(whole.kvs.count == Self.keys && whole.count == Int64(Self.keys) && !whole.more)
        #expect(whole.kvs.map(\.key) == whole.kvs.map(\.key).sorted { $0.lexicographicallyPrecedes($1) })
        #expect(whole.header.revision == 51 && whole.header.memberID != 0 && whole.header.raftTerm > 0)

        let parts = try await parts(client, everything)
        #expect(parts.count > 3)
        #expect(parts.flatMap(\.kvs) == whole.kvs)
        #expect(parts.dropLast().allSatisfy { !$0.hasHeader && $0.count == 0 && !$0.more })
        #expect(parts.last?.header == whole.header && parts.last?.count == whole.count)

        var limited = everything
        limited.limit = Int64(Self.keys) - 1
        let last = try #require(try await self.parts(client, limited).last)
        #expect(last.more && last.count == Int64(Self.keys))

        var transaction = Etcdserverpb_TxnRequest()
        transaction.success = [.with { $0.requestRange = everything }]
        let answer: Etcdserverpb_TxnResponse = try await client.call("KV/Txn", transaction)
        #expect(answer.succeeded && answer.responses.first?.responseRange.kvs == whole.kvs)
        #expect(answer.header == whole.header)
        await client.close()
        await cluster.stopAll()
    }

    private func parts(
        _ client: TestClient, _ request: Etcdserverpb_RangeRequest
    ) async throws -> [Etcdserverpb_RangeResponse] {
        let stream = client.stream("KV/RangeStream")
        try stream.send(request)
        stream.finish()
        return try await stream.next(.max, Etcdserverpb_RangeStreamResponse.self).map(\.rangeResponse)
    }

    @Test func aRangeInPartsHasNoOrdersAndNoFilters() async throws {
        let cluster = try TestCluster(1)
        try await cluster.start([0])
        let client = try await cluster.client(0)
        #expect(try await parts(client, everything).map(\.header.revision) == [1])
        var sorted = everything
        sorted.sortOrder = .descend
        var filtered = everything
        filtered.minModRevision = 2
        var future = everything
        future.revision = 99
        for (request, code) in [
            (sorted, GRPCStatus.Code.unimplemented), (filtered, .unimplemented), (future, .outOfRange),
        ] {
            let error = await #expect(throws: RPCError.self) { _ = try await parts(client, request) }
            #expect(error?.code == code)
        }
        await client.close()
        await cluster.stopAll()
    }

    @Test func eventsPastTheLimitForMessagesComeInFragmentsToThoseWhoAsk() async throws {
        let cluster = try TestCluster(1) { $0.maxRequestBytes = 2 << 20 }
        try await cluster.start([0])
        let client = try await cluster.client(0)
        var delete = Etcdserverpb_DeleteRangeRequest()
        delete.key = Data("k".utf8)
        delete.rangeEnd = Data("l".utf8)
        // Five of 600 KiB, so that `prev_kv` makes the deletion's events 3 MB.
        for number in 0..<5 { try await client.put("k\(number)", [UInt8](repeating: 1, count: 600 << 10)) }
        let revision = try await { () async throws -> Int64 in
            let response: Etcdserverpb_DeleteRangeResponse = try await client.call("KV/DeleteRange", delete)
            return response.header.revision
        }()
        for fragments in [true, false] {
            let stream = client.stream("Watch/Watch")
            var request = Etcdserverpb_WatchRequest()
            request.createRequest.key = Data("k".utf8)
            request.createRequest.rangeEnd = Data("l".utf8)
            request.createRequest.startRevision = revision
            request.createRequest.prevKv = true
            request.createRequest.fragment = fragments
            try stream.send(request)
            let responses = try await stream.next(fragments ? 3 : 2, Etcdserverpb_WatchResponse.self).dropFirst()
            #expect(responses.map(\.events.count) == (fragments ? [4, 1] : [5]))
            #expect(responses.map(\.fragment) == (fragments ? [true, false] : [false]))
            #expect(
                responses.flatMap(\.events).map { String(decoding: $0.kv.key, as: UTF8.self) }
                    == (0..<5).map { "k\($0)" })
            stream.cancel()
        }
        await client.close()
        await cluster.stopAll()
    }
}

import EtcdAPI
import Foundation
import GRPC
import NIOCore

/// Puts a prefix before the keys of each request, and takes it off the keys of each answer.
struct Namespace: Sendable {
    private let prefix: Data

    /// Returns nil for an empty prefix.
    init?(_ prefix: [UInt8]) {
        guard !prefix.isEmpty else { return nil }
        self.prefix = Data(prefix)
    }

    /// Returns the end of the range of all keys with a prefix.
    static func end(ofPrefix prefix: Data) -> Data {
        let bytes = Array(prefix)
        guard let last = bytes.lastIndex(where: { $0 < 0xff }) else { return Data([0]) }
        return Data(bytes[..<last] + [bytes[last] + 1])
    }

    func request(_ bytes: ByteBuffer, to path: String) throws(GRPCStatus) -> ByteBuffer {
        switch path {
        case "/etcdserverpb.KV/Range", "/etcdserverpb.KV/RangeStream":
            try edit(bytes, Etcdserverpb_RangeRequest.self) { enter(&$0.key, &$0.rangeEnd) }
        case "/etcdserverpb.KV/Put": try edit(bytes, Etcdserverpb_PutRequest.self) { enter(&$0.key) }
        case "/etcdserverpb.KV/DeleteRange":
            try edit(bytes, Etcdserverpb_DeleteRangeRequest.self) { enter(&$0.key, &$0.rangeEnd) }
        case "/etcdserverpb.KV/Txn": try edit(bytes, Etcdserverpb_TxnRequest.self) { enter(&$0) }
        case "/v3lockpb.Lock/Lock": try edit(bytes, V3lockpb_LockRequest.self) { $0.name = prefix + $0.name }
        case "/v3lockpb.Lock/Unlock": try edit(bytes, V3lockpb_UnlockRequest.self) { enter(&$0.key) }
        case "/v3electionpb.Election/Campaign":
            try edit(bytes, V3electionpb_CampaignRequest.self) { $0.name = prefix + $0.name }
        case "/v3electionpb.Election/Leader", "/v3electionpb.Election/Observe":
            try edit(bytes, V3electionpb_LeaderRequest.self) { $0.name = prefix + $0.name }
        case "/v3electionpb.Election/Proclaim":
            try edit(bytes, V3electionpb_ProclaimRequest.self) { if $0.hasLeader { enter(&$0.leader) } }
        case "/v3electionpb.Election/Resign":
            try edit(bytes, V3electionpb_ResignRequest.self) { if $0.hasLeader { enter(&$0.leader) } }
        default: bytes
        }
    }

    func answer(_ bytes: ByteBuffer, from path: String) throws(GRPCStatus) -> ByteBuffer {
        switch path {
        case "/etcdserverpb.KV/Range": try edit(bytes, Etcdserverpb_RangeResponse.self) { leave(&$0.kvs) }
        case "/etcdserverpb.KV/RangeStream":
            try edit(bytes, Etcdserverpb_RangeStreamResponse.self) { leave(&$0.rangeResponse.kvs) }
        case "/etcdserverpb.KV/Put":
            try edit(bytes, Etcdserverpb_PutResponse.self) { if $0.hasPrevKv { leave(&$0.prevKv.key) } }
        case "/etcdserverpb.KV/DeleteRange":
            try edit(bytes, Etcdserverpb_DeleteRangeResponse.self) { leave(&$0.prevKvs) }
        case "/etcdserverpb.KV/Txn": try edit(bytes, Etcdserverpb_TxnResponse.self) { leave(&$0) }
        case "/etcdserverpb.Lease/LeaseTimeToLive":
            try edit(bytes, Etcdserverpb_LeaseTimeToLiveResponse.self) { answer in
                answer.keys = answer.keys.filter { $0.starts(with: prefix) }.map { $0.dropFirst(prefix.count) }
            }
        case "/v3lockpb.Lock/Lock": try edit(bytes, V3lockpb_LockResponse.self) { leave(&$0.key) }
        case "/v3electionpb.Election/Campaign":
            try edit(bytes, V3electionpb_CampaignResponse.self) { answer in
                leave(&answer.leader.name)
                leave(&answer.leader.key)
            }
        case "/v3electionpb.Election/Leader", "/v3electionpb.Election/Observe":
            try edit(bytes, V3electionpb_LeaderResponse.self) { if $0.hasKv { leave(&$0.kv.key) } }
        default: bytes
        }
    }

    private func edit<Body: SwiftProtobuf.Message>(
        _ bytes: ByteBuffer, _ type: Body.Type, _ change: (inout Body) -> Void
    ) throws(GRPCStatus) -> ByteBuffer {
        var body = try decode(type, bytes)
        change(&body)
        return ByteBuffer(encoding: body)
    }

    // MARK: Requests

    func enter(_ watch: inout Etcdserverpb_WatchCreateRequest) {
        // Only a watch may have an empty key, which stands for the lowest key.
        if watch.key.isEmpty { watch.key = Data([0]) }
        enter(&watch.key, &watch.rangeEnd)
    }

    /// An empty key stays empty, so that the member refuses it as usual.
    private func enter(_ key: inout Data) { if !key.isEmpty { key = prefix + key } }

    private func enter(_ key: inout Data, _ end: inout Data) {
        enter(&key)
        if end == Data([0]) { end = Self.end(ofPrefix: prefix) } else { enter(&end) }
    }

    private func enter(_ leader: inout V3electionpb_LeaderKey) {
        leader.name = prefix + leader.name
        enter(&leader.key)
    }

    private func enter(_ compare: inout Etcdserverpb_Compare) { enter(&compare.key, &compare.rangeEnd) }

    private func enter(_ transaction: inout Etcdserverpb_TxnRequest) {
        for index in transaction.compare.indices { enter(&transaction.compare[index]) }
        for index in transaction.success.indices { enter(&transaction.success[index]) }
        for index in transaction.failure.indices { enter(&transaction.failure[index]) }
    }

    private func enter(_ operation: inout Etcdserverpb_RequestOp) {
        switch operation.request {
        case .requestRange(var range):
            enter(&range.key, &range.rangeEnd)
            operation.requestRange = range
        case .requestDeleteRange(var range):
            enter(&range.key, &range.rangeEnd)
            operation.requestDeleteRange = range
        case .requestPut: enter(&operation.requestPut.key)
        case .requestTxn: enter(&operation.requestTxn)
        case nil: break
        }
    }

    // MARK: Answers

    func leave(_ answer: inout Etcdserverpb_WatchResponse) {
        for index in answer.events.indices {
            leave(&answer.events[index].kv.key)
            if answer.events[index].hasPrevKv { leave(&answer.events[index].prevKv.key) }
        }
    }

    private func leave(_ key: inout Data) { key = key.dropFirst(prefix.count) }

    private func leave(_ records: inout [Mvccpb_KeyValue]) {
        for index in records.indices { leave(&records[index].key) }
    }

    private func leave(_ transaction: inout Etcdserverpb_TxnResponse) {
        for index in transaction.responses.indices { leave(&transaction.responses[index]) }
    }

    private func leave(_ operation: inout Etcdserverpb_ResponseOp) {
        switch operation.response {
        case .responseRange: leave(&operation.responseRange.kvs)
        case .responsePut(let put): if put.hasPrevKv { leave(&operation.responsePut.prevKv.key) }
        case .responseDeleteRange: leave(&operation.responseDeleteRange.prevKvs)
        case .responseTxn: leave(&operation.responseTxn)
        case nil: break
        }
    }
}

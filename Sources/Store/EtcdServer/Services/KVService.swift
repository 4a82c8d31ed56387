import EtcdAPI
import GRPC
import NIOCore
import Replica

/// `etcdserverpb.KV`.
final class KVService: APIService {
    static var methods: [ServiceMethod<KVService>] {
        [
            .init(
                "/etcdserverpb.KV/Range", range, needs: .rightsOfRequest,
                json: (["kv/range"], Etcdserverpb_RangeRequest.self, Etcdserverpb_RangeResponse.self)),
            .init(
                "/etcdserverpb.KV/Put", put, needs: .rightsOfRequest,
                json: (["kv/put"], Etcdserverpb_PutRequest.self, Etcdserverpb_PutResponse.self)),
            .init(
                "/etcdserverpb.KV/DeleteRange", deleteRange, needs: .rightsOfRequest,
                json: (["kv/deleterange"], Etcdserverpb_DeleteRangeRequest.self, Etcdserverpb_DeleteRangeResponse.self)),
            .init(
                "/etcdserverpb.KV/Txn", transaction, needs: .rightsOfRequest,
                json: (["kv/txn"], Etcdserverpb_TxnRequest.self, Etcdserverpb_TxnResponse.self)),
            .init(
                "/etcdserverpb.KV/Compact", compact, needs: .rightsOfRequest,
                json: (["kv/compaction"], Etcdserverpb_CompactionRequest.self, Etcdserverpb_CompactionResponse.self)),
        ]
    }

    private let calls: PendingCalls

    init(_ calls: PendingCalls) { self.calls = calls }

    private func range(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        let query = try RangeQuery(message: message)
        if let error = query.validate() { throw GRPCStatus(error) }
        switch calls.member.readAtOnce(query, by: calls.access.caller(of: call)) {
        case .success(let result): call.respond(result, calls.header(revision: result.revision))
        case .failure(let error): throw GRPCStatus(error)
        case nil: calls.read(.range(query), for: call, query.serializable ? .serializable : .linearizable)
        }
    }

    private func put(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        let command = try PutCommand(message: message)
        if let error = command.validate() { throw GRPCStatus(error) }
        try calls.proposeIfRoom(
            .put(command), for: call, requestBytes: message.readableBytes, reserve: command.reserve)
    }

    private func deleteRange(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        let command = try DeleteRangeCommand(message: message)
        guard !command.key.isEmpty else { throw .emptyKey }
        try calls.propose(.deleteRange(command), for: call, requestBytes: message.readableBytes)
    }

    private func transaction(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        let limit = calls.member.configuration.maxTransactionOperations
        let command = try TransactionCommand(message: message, operationsAtMost: limit)
        if let error = command.validate(maxTxnOps: limit) { throw GRPCStatus(error) }
        if command.isReadOnly {
            calls.read(
                .transaction(command, mayEncode: true), for: call,
                command.isSerializable ? .serializable : .linearizable)
        } else if command.puts {
            try calls.proposeIfRoom(
                .transaction(command), for: call, requestBytes: message.readableBytes,
                reserve: command.reserve)
        } else {
            try calls.propose(.transaction(command), for: call, requestBytes: message.readableBytes)
        }
    }

    private func compact(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        let request = try decode(Etcdserverpb_CompactionRequest.self, message)
        try calls.propose(
            .compact(CompactCommand(revision: request.revision)), for: call, requestBytes: message.readableBytes,
            request.physical ? .physicalCompaction : .plain)
    }

    func answer(_ waiting: PendingCall, _ body: LoopAnswer.Body, _ header: ResponseHeader) {
        switch body {
        case .command(.success(.compact(let revision))) where waiting.detail == .physicalCompaction:
            calls.read(.compacted(revision: revision), for: waiting.call, .afterCompaction)
        case .command(.success(let result)): waiting.call.respond(result, header)
        case .range(.success(let result)): waiting.call.respond(result, header)
        case .message(let message): waiting.call.respond(message) { header.write(into: &$0) }
        default: waiting.call.finish(body.failure)
        }
    }
}

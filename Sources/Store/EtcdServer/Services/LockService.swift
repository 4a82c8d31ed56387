import EtcdAPI
import Foundation
import GRPC
import NIOCore
import Replica

/// `v3lockpb.Lock` and `v3electionpb.Election`.
final class LockService: APIService {
    static var methods: [ServiceMethod<LockService>] {
        [
            .init(
                "/v3lockpb.Lock/Lock", lock, needs: .rightsOfRequest,
                json: (["lock/lock"], V3lockpb_LockRequest.self, V3lockpb_LockResponse.self)),
            .init(
                "/v3lockpb.Lock/Unlock", unlock, needs: .rightsOfRequest,
                json: (["lock/unlock"], V3lockpb_UnlockRequest.self, V3lockpb_UnlockResponse.self)),
            .init(
                "/v3electionpb.Election/Campaign", campaign, needs: .rightsOfRequest,
                json: (["election/campaign"], V3electionpb_CampaignRequest.self, V3electionpb_CampaignResponse.self)),
            .init(
                "/v3electionpb.Election/Proclaim", proclaim, needs: .rightsOfRequest,
                json: (["election/proclaim"], V3electionpb_ProclaimRequest.self, V3electionpb_ProclaimResponse.self)),
            .init(
                "/v3electionpb.Election/Leader", leader, needs: .rightsOfRequest,
                json: (["election/leader"], V3electionpb_LeaderRequest.self, V3electionpb_LeaderResponse.self)),
            .init(
                "/v3electionpb.Election/Observe", observe, .serverStream, needs: .rightsOfRequest,
                json: (["election/observe"], V3electionpb_LeaderRequest.self, V3electionpb_LeaderResponse.self)),
            .init(
                "/v3electionpb.Election/Resign", resign, needs: .rightsOfRequest,
                json: (["election/resign"], V3electionpb_ResignRequest.self, V3electionpb_ResignResponse.self)),
        ]
    }

    private let runner: ProcedureRunner

    init(_ calls: PendingCalls) { runner = ProcedureRunner(calls) }

    private func lock(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        let request = try decode(V3lockpb_LockRequest.self, message)
        try runner.start(
            QueueProcedure(.lock, name: Array(request.name), lease: request.lease, newLease: newLease()), for: call)
    }

    private func campaign(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        let request = try decode(V3electionpb_CampaignRequest.self, message)
        try runner.start(
            QueueProcedure(
                .campaign, name: Array(request.name), value: Array(request.value), lease: request.lease,
                newLease: newLease()), for: call)
    }

    private func observe(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        try runner.start(
            ObserveProcedure(name: Array(try decode(V3electionpb_LeaderRequest.self, message).name)), for: call)
    }

    private func unlock(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        let key = Array(try decode(V3lockpb_UnlockRequest.self, message).key)
        guard !key.isEmpty else { throw GRPCStatus(.unknown, StoreError.emptyKey.message) }
        try runner.start(SingleRequest.delete(key), for: call)
    }

    private func leader(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        try runner.start(
            SingleRequest.leader(Array(try decode(V3electionpb_LeaderRequest.self, message).name)), for: call)
    }

    private func proclaim(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        let request = try decode(V3electionpb_ProclaimRequest.self, message)
        let leader = try leaderKey(request.hasLeader, request.leader)
        try runner.start(SingleRequest.proclaim(Array(request.value), as: leader), for: call)
    }

    private func resign(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        let request = try decode(V3electionpb_ResignRequest.self, message)
        try runner.start(SingleRequest.resign(try leaderKey(request.hasLeader, request.leader)), for: call)
    }

    private func newLease() -> Int64 { Int64.random(in: 1...Int64.max) }

    private func leaderKey(
        _ isThere: Bool, _ leader: V3electionpb_LeaderKey
    ) throws(GRPCStatus) -> V3electionpb_LeaderKey {
        guard isThere else { throw GRPCStatus(.unknown, #""leader" field must be provided"#) }
        return leader
    }

    // MARK: Events for the runner

    func answer(_ waiting: PendingCall, _ body: LoopAnswer.Body, _ header: ResponseHeader) {
        runner.answer(waiting, body)
    }

    func giveUp(_ waiting: PendingCall, _ status: GRPCStatus) { runner.giveUp(waiting, status) }
    func deliver(_ outputs: [WatchOutput]) { runner.deliver(outputs) }
    func end(_ call: RPCCall, _ status: GRPCStatus?) { runner.end(call, status) }
    func refuse(_ call: RPCCall, _ status: GRPCStatus) { runner.end(call, GRPCStatus(.unknown, status.message)) }
    func endAll(_ status: GRPCStatus) { runner.endAll(status) }
    func turnStreamsAway() { runner.endAll(.memberSick) }
    func sweep(now: Int64, isLeaderless: Bool) { runner.sweep(now: now, isLeaderless: isLeaderless) }
}

extension SingleRequest {
    static func delete(_ key: [UInt8]) -> SingleRequest {
        SingleRequest(.propose(.deleteRange(DeleteRangeCommand(key: key)))) { result in
            guard case .deleteRange(let result) = result else { return .fail("another question was answered") }
            return .respond(.nothing, revision: result.revision)
        }
    }

    static func leader(_ name: [UInt8]) -> SingleRequest {
        let query = WaitingQueue(name: name).first
        return SingleRequest(.read(TransactionCommand(success: [.range(query)]))) { result in
            guard case .transaction(let result) = result, let record = result.record(at: 0) else {
                return .fail("election: no leader")
            }
            return .respond(.leader(record), revision: result.revision)
        }
    }

    /// Changes the value of the leader's key, which keeps its lease.
    static func proclaim(_ value: [UInt8], as leader: V3electionpb_LeaderKey) -> SingleRequest {
        let put = PutCommand(key: Array(leader.key), value: value, ignoreLease: true)
        return SingleRequest(
            .propose(WaitingQueue.change(Array(leader.key), createdAt: leader.rev, .put(put)))
        ) { result in
            guard case .transaction(let result) = result, result.succeeded else { return .fail("election: not leader") }
            return .respond(.nothing, revision: result.revision)
        }
    }

    /// Deletes the leader's key. A caller that no longer leads gets no error.
    static func resign(_ leader: V3electionpb_LeaderKey) -> SingleRequest {
        let delete = Operation.deleteRange(DeleteRangeCommand(key: Array(leader.key)))
        return SingleRequest(
            .propose(WaitingQueue.change(Array(leader.key), createdAt: leader.rev, delete))
        ) { result in
            guard case .transaction(let result) = result else { return .fail("another question was answered") }
            return .respond(.nothing, revision: result.revision)
        }
    }
}

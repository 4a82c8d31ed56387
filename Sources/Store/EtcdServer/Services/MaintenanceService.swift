import EtcdAPI
import GRPC
import NIOCore
import Replica

/// `etcdserverpb.Maintenance`.
final class MaintenanceService: APIService {
    static var methods: [ServiceMethod<MaintenanceService>] {
        [
            .init(
                "/etcdserverpb.Maintenance/Status", status, needs: .right(.status),
                json: (["maintenance/status"], Etcdserverpb_StatusRequest.self, Etcdserverpb_StatusResponse.self)),
            .init(
                "/etcdserverpb.Maintenance/Hash", hash, needs: .right(.hash),
                json: (["maintenance/hash"], Etcdserverpb_HashRequest.self, Etcdserverpb_HashResponse.self)),
            .init(
                "/etcdserverpb.Maintenance/HashKV", hashKV, needs: .right(.hash),
                json: (["maintenance/hashkv"], Etcdserverpb_HashKVRequest.self, Etcdserverpb_HashKVResponse.self)),
            .init(
                "/etcdserverpb.Maintenance/Alarm", alarm, needs: .right(.alarmList),
                json: (["maintenance/alarm"], Etcdserverpb_AlarmRequest.self, Etcdserverpb_AlarmResponse.self)),
            .init(
                "/etcdserverpb.Maintenance/MoveLeader", moveLeader, needs: .right(.moveLeader),
                json: (
                    ["maintenance/transfer-leadership"], Etcdserverpb_MoveLeaderRequest.self,
                    Etcdserverpb_MoveLeaderResponse.self
                )),
            .init(
                "/etcdserverpb.Maintenance/Defragment", defragment, needs: .right(.defragment),
                json: (
                    ["maintenance/defragment"], Etcdserverpb_DefragmentRequest.self,
                    Etcdserverpb_DefragmentResponse.self
                )),
        ]
    }

    private let calls: PendingCalls
    /// The `MoveLeader` calls that wait until their target leads.
    private var leaderMoves: [RPCCall: (id: CallID, target: MemberID)] = [:]

    init(_ calls: PendingCalls) { self.calls = calls }

    private func status(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        _ = try decode(Etcdserverpb_StatusRequest.self, message)
        let status = calls.member.status
        var response = Etcdserverpb_StatusResponse()
        response.header = calls.header(revision: status.revision).message
        response.version = VersionText.etcd
        response.storageVersion = status.etcdClusterVersion
        response.downgradeInfo = Etcdserverpb_DowngradeInfo()
        response.dbSizeQuota = calls.member.quota.limit ?? 0
        response.dbSize = status.databaseBytes
        response.dbSizeInUse = status.databaseBytesInUse
        response.leader = status.leadership.leader.rawValue
        response.raftIndex = status.committed.rawValue
        response.raftTerm = status.leadership.term.rawValue
        response.raftAppliedIndex = status.applied.rawValue
        response.isLearner = status.isLearner
        if status.leadership.leader == .none { response.errors = [GRPCStatus.noLeader.message] }
        if status.sickness != nil { response.errors.append(GRPCStatus.memberSick.message) }
        // Use the text form of an `AlarmMember`, because operators' tools look for it.
        response.errors += status.alarms.map { alarm in
            (alarm.member == 0 ? "" : "memberID:\(alarm.member) ") + "alarm:\(alarm.kind.etcdName) "
        }
        call.respond(response)
    }

    /// Hands the lead to another voter, and answers when that voter leads.
    private func moveLeader(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        let target = MemberID(try decode(Etcdserverpb_MoveLeaderRequest.self, message).targetID)
        guard calls.leadership.isLeader else { throw .notLeader }
        guard target != calls.member.memberID else { return call.respond(Etcdserverpb_MoveLeaderResponse()) }
        let id = calls.register(call)
        leaderMoves[call] = (id, target)
        calls.member.moveLeader(to: target, for: id)
    }

    func leaderChanged() {
        for (call, move) in leaderMoves where move.target == calls.leadership.leader {
            leaderMoves[call] = nil
            calls.remove(move.id)?.call.respond(Etcdserverpb_MoveLeaderResponse())
        }
    }

    /// Hashes the keys at the newest revision. etcd also hashes other parts of its file, which have no counterpart
    /// here.
    private func hash(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        _ = try decode(Etcdserverpb_HashRequest.self, message)
        calls.read(.hash, for: call, .serializable)
    }

    private func hashKV(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        let request = try decode(Etcdserverpb_HashKVRequest.self, message)
        calls.read(.hashKV(revision: request.revision), for: call, .serializable)
    }

    private func defragment(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        _ = try decode(Etcdserverpb_DefragmentRequest.self, message)
        calls.read(.defragment, for: call, .serializable)
    }

    private func alarm(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        let request = try decode(Etcdserverpb_AlarmRequest.self, message)
        let kind = Alarm.Kind(rawValue: UInt8(clamping: request.alarm.rawValue))
        let action: AlarmCommand.Action? =
            switch request.action {
            case .activate: .activate
            case .deactivate: .deactivate
            default: nil
            }
        // As in etcd, a request without a kind lists all alarms but changes none.
        guard let action else { return calls.read(.alarms(kind), for: call) }
        guard let kind else {
            let anyChange = AlarmCommand(action, Alarm(.noSpace, member: request.memberID))
            try calls.access.check(.command(.alarm(anyChange)), by: calls.access.caller(of: call))
            return call.respond([Alarm](), calls.header(revision: calls.member.status.revision))
        }
        let command = AlarmCommand(action, Alarm(kind, member: request.memberID))
        try calls.propose(.alarm(command), for: call, requestBytes: message.readableBytes)
    }

    func answer(_ waiting: PendingCall, _ body: LoopAnswer.Body, _ header: ResponseHeader) {
        let call = waiting.call
        switch body {
        case .command(.success(let result)): call.respond(result, header)
        case .alarms(let alarms): call.respond(alarms, header)
        case .hash(let hash):
            call.respond(
                Etcdserverpb_HashResponse.with {
                    $0.header = header.message
                    $0.hash = hash
                })
        case .hashKV(.success(let result)):
            call.respond(
                Etcdserverpb_HashKVResponse.with {
                    $0.header = header.message
                    $0.hash = result.hash
                    $0.compactRevision = result.compactedRevision
                    $0.hashRevision = result.hashRevision
                })
        // etcd sends this answer without a header.
        case .defragmented: call.respond(Etcdserverpb_DefragmentResponse())
        default:
            leaderMoves[call] = nil
            call.finish(body.failure)
        }
    }

    func giveUp(_ waiting: PendingCall, _ status: GRPCStatus) {
        waiting.call.finish(leaderMoves.removeValue(forKey: waiting.call) == nil ? status : .transferTimedOut)
    }
}

import GRPC
import Replica

/// Writes that need space under the quota.
extension PendingCalls {
    /// The bytes that etcd counts for a write beside the write's own.
    private static let overhead = 256

    /// Proposes a write if the state has space for it. Otherwise raises the alarm through the log, as etcd does, and refuses the
    /// call when the alarm stands. A write that is refused for its size takes no space and raises no alarm.
    ///
    /// - Parameter reserve: a write that may use any of the reserve also passes the alarm.
    func proposeIfRoom(
        _ command: StoreCommand, for call: RPCCall, requestBytes: Int, reserve: SpaceQuota.Reserve
    ) throws(GRPCStatus) {
        let caller = access.caller(of: call)
        try access.check(.command(command), by: caller)
        try refuseIfTooMuch(requestBytes)
        guard member.quota.admits(bytes: requestBytes + Self.overhead, using: reserve) else {
            let alarm = Alarm(.noSpace, member: member.memberID.rawValue)
            guard !member.status.alarms.contains(alarm) else { throw GRPCStatus(StoreError.noSpace) }
            let raise = StoreCommand.alarm(AlarmCommand(.activate, alarm))
            return try propose(.store(raise), by: .member, for: call, requestBytes: 1, .spaceAlarm)
        }
        // No member applies a put while an alarm stands, so clear the alarms just for this write. If this member fails
        // in between, the next write that finds no space raises them again.
        let lifted = reserve > .nothing ? member.status.alarms.filter { $0.kind == .noSpace } : []
        for alarm in lifted { proposeWithoutCall(.alarm(AlarmCommand(.deactivate, alarm))) }
        try propose(.store(command), by: caller, for: call, requestBytes: requestBytes, .reservedRoom)
        for alarm in lifted { proposeWithoutCall(.alarm(AlarmCommand(.activate, alarm))) }
    }

    /// Gives back the space of a write that put nothing.
    /// - Returns: the refusal for a write that raised the alarm; nil if the call's service is to answer.
    func settleRoom(of waiting: PendingCall, _ answer: LoopAnswer.Body) -> GRPCStatus? {
        if waiting.detail == .spaceAlarm, case .command(.success) = answer { return GRPCStatus(StoreError.noSpace) }
        if waiting.detail == .reservedRoom, answer.storedNothing {
            member.quota.giveBack(bytes: waiting.proposedBytes + Self.overhead)
        }
        return nil
    }
}

extension LoopAnswer.Body {
    fileprivate var storedNothing: Bool {
        switch self {
        case .command(.success(.transaction(let result))): !result.puts
        case .command(.failure), .failed, .refused: true
        default: false
        }
    }
}

extension TransactionResult {
    /// Whether any of its operations was a put.
    fileprivate var puts: Bool {
        responses.contains { response in
            switch response {
            case .put: true
            case .range, .deleteRange: false
            case .transaction(let nested): nested.puts
            }
        }
    }
}

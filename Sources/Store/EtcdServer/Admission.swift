import GRPC
import NIOCore
import Replica

/// Decides whether a message may reach its service. Every message passes here, whether it came by gRPC, JSON or
/// WebSocket.
enum Admission {
    /// Throws the error with which the call is refused.
    /// - Parameter isFinal: false if a refused message will be judged again when the member has caught up.
    static func check(_ message: ByteBuffer, of call: RPCCall, to route: Route, _ calls: PendingCalls, isFinal: Bool)
        throws(GRPCStatus)
    {
        if calls.member.isLearner, try !learnerServes(message, route.method) { throw .notForLearner }
        if calls.isSick, !sickMemberServes(route.method, isOfOwnProcess: call.isOfOwnProcess) { throw .memberSick }
        if calls.leadership.leader == .none, call.requiresLeader, !outlastsElection(call, route, calls) {
            throw .noLeader
        }
        if calls.access.isGuarded { try check(route.method.need, of: call, calls.access, isFinal: isFinal) }
    }

    private static func check(
        _ need: APIMethod.Need, of call: RPCCall, _ access: LoopAccess, isFinal: Bool
    ) throws(GRPCStatus) {
        switch need {
        case .nothing: return
        case _ where !access.isEnabled: try access.admitRootOnly(call)
        case .right(let request): try access.check(request, by: access.beginMessage(of: call))
        case .rightsOfRequest:
            // This member may not have applied the token's login or the identity's assignment yet. So check the caller here:
            // a refused message is held until the member has caught up. The second, final pass skips this check, and leaves
            // the refusal to the service.
            let caller = access.beginMessage(of: call)
            if !isFinal, caller == .unverified || caller.principal != nil { try access.check(.status, by: caller) }
        }
    }

    /// Whether a call that requires a leader is admitted although there is none. Open streams are, until `sweep` ends them
    /// after a long election. During a short election new watches and logins are admitted too: a client makes both calls to
    /// resume a watch, and would give the watch up after the error `no leader`.
    private static func outlastsElection(_ call: RPCCall, _ route: Route, _ calls: PendingCalls) -> Bool {
        if route.service.hasStream(call) { return true }
        let resumesWatch = route.service is WatchService || route.service is LoginService
        return resumesWatch && !calls.isLeaderless(now: monotonicNanoseconds())
    }

    /// A sick member serves only the calls that are about itself. It also renews the leases of its own process, because
    /// a renewal needs no disk here, and its agent may have no login for the other members.
    static func sickMemberServes(_ method: APIMethod, isOfOwnProcess: Bool) -> Bool {
        switch method.path {
        case "/etcdserverpb.Maintenance/Status", "/etcdserverpb.Maintenance/Snapshot", "/etcdserverpb.Maintenance/Hash",
            "/etcdserverpb.Maintenance/HashKV", "/etcdserverpb.Maintenance/Defragment", "/grpc.health.v1.Health/Check",
            "/grpc.health.v1.Health/Watch":
            true
        case "/etcdserverpb.Lease/LeaseKeepAlive": isOfOwnProcess
        default: false
        }
    }

    /// As in etcd, a learner serves only these calls, so that clients turn to a voter.
    private static func learnerServes(_ message: ByteBuffer, _ method: APIMethod) throws(GRPCStatus) -> Bool {
        switch method.path {
        case "/etcdserverpb.Maintenance/Status", "/etcdserverpb.Maintenance/Snapshot": true
        case "/etcdserverpb.KV/Range": try RangeQuery(message: message).serializable
        default: false
        }
    }
}

extension RPCCall {
    /// Whether the client wants an error, not a wait, while the member has no leader.
    package var requiresLeader: Bool { header("hasleader") == "true" }
}

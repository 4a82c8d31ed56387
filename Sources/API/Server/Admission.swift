import GRPC
import NIOCore
import Replica

/// Decides whether a message may reach its service. Every message passes here, whether it came by gRPC, JSON or
/// WebSocket, so this is the place for a check of who may call which method.
enum Admission {
    /// Throws the error with which the call is refused.
    static func check(_ message: ByteBuffer, of call: RPCCall, to route: Route, _ calls: PendingCalls)
        throws(GRPCStatus)
    {
        if calls.member.isLearner, try !learnerServes(message, route.method) { throw .notForLearner }
        // An open stream survives a short election; its service's `sweep` ends it after a long one.
        if calls.leadership.leader == .none, call.requiresLeader, !route.service.hasStream(call) { throw .noLeader }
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

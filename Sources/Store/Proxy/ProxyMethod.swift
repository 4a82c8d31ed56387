import GRPC

/// A method of the API, and how a proxy must treat its calls.
struct ProxyMethod: Sendable {
    /// The methods that the proxy does more with than to pass them on.
    enum Role { case range, watch, keepAlive, memberList, status, other }

    /// The callers that a secure cluster lets make a call.
    enum Audience { case identified, peopleLoggingIn, anybody }

    let rpc: RPCMethod
    let audience: Audience
    let role: Role
    /// Whether a second attempt does no harm. A method that is not named below counts as a write.
    let isRepeatable: Bool
    /// Whether a call may take any time, so that a late answer says nothing about the member.
    let isLong: Bool

    private init(_ rpc: RPCMethod) {
        let name = rpc.path.split(separator: ".").last.map(String.init) ?? ""
        self.rpc = rpc
        role = Self.roles[name] ?? .other
        audience = Self.audiences[name] ?? .identified
        isRepeatable = Self.repeatable.contains(name)
        isLong = rpc.serverStreaming || Self.long.contains(name)
    }

    private init(unary name: String) { self.init(RPCMethod(path: "/etcdserverpb.\(name)")) }

    /// The error for a call that a stop cuts off.
    var statusAtStop: GRPCStatus { audience == .peopleLoggingIn ? .loginInterrupted : .serverStopped }

    /// A member's methods in their order, which the JSON paths rely on, and then the methods that only etcd serves.
    static let all: [ProxyMethod] = {
        let served = APITable.methods.map { ProxyMethod($0.rpc) }
        let others = etcdOnly.map { ProxyMethod(unary: $0) }
        return served + others.filter { other in !served.contains { $0.rpc.path == other.rpc.path } }
    }()

    static let range = ProxyMethod(unary: "KV/Range")
    static let status = ProxyMethod(unary: "Maintenance/Status")
    static let memberList = ProxyMethod(unary: "Cluster/MemberList")
    /// A keep-alive stream of one request.
    static let renewal = ProxyMethod(unary: "Lease/LeaseKeepAlive")
    static let transaction = ProxyMethod(unary: "KV/Txn")
    static let put = ProxyMethod(unary: "KV/Put")
    static let leaseGrant = ProxyMethod(unary: "Lease/LeaseGrant")
    static let leaseRevoke = ProxyMethod(unary: "Lease/LeaseRevoke")
    static let authenticate = ProxyMethod(unary: "Auth/Authenticate")
    static let watchPath = "/etcdserverpb.Watch/Watch"

    private static let roles: [String: Role] = [
        "KV/Range": .range, "Watch/Watch": .watch, "Lease/LeaseKeepAlive": .keepAlive,
        "Cluster/MemberList": .memberList, "Maintenance/Status": .status,
    ]
    /// `Join` and `Renew` carry their own proof and their answers are signed, so the proxy can neither use nor forge them.
    private static let audiences: [String: Audience] = [
        "Trust/Join": .anybody, "Trust/Renew": .anybody, "Health/Check": .anybody,
        "Auth/Authenticate": .peopleLoggingIn,
    ]
    private static let repeatable: Set = [
        "KV/Range", "Lease/LeaseKeepAlive", "Lease/LeaseTimeToLive", "Lease/LeaseLeases", "Cluster/MemberList",
        "Maintenance/Status", "Election/Leader", "Health/Check", "Auth/AuthStatus", "Auth/Authenticate",
        "Auth/UserGet", "Auth/UserList", "Auth/RoleGet", "Auth/RoleList",
    ]
    private static let long: Set = [
        "Lock/Lock", "Election/Campaign", "Maintenance/Defragment", "Maintenance/Hash", "Maintenance/HashKV",
    ]
    private static let etcdOnly = ["Maintenance/Downgrade"]
}

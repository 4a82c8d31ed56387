import EtcdAPI
import EtcdClient
import GRPC
import NIOCore

/// Asks an endpoint whether it is a voter of the right cluster, and whether it reaches a quorum.
struct MemberProbe: Sendable {
    enum Finding: Sendable {
        /// A voter. The list is nil if no quorum has confirmed it.
        case voter(RPCClient, Etcdserverpb_StatusResponse, members: [ClusterMember]?)
        /// A proxy of the cluster, which can tell where the members are.
        case proxy(members: [ClusterMember])
        /// A member of another cluster. The list is nil unless a quorum of that cluster has confirmed it.
        case foreign(clusterID: UInt64, members: [ClusterMember]?)
        case unusable(String)
    }

    /// Marks a probe. A former voter may come back as a proxy at the same address, and two proxies that took each
    /// other for members would pass calls in a circle.
    static let header = "gulp-proxy"
    private static let membersOnly = "members-only"
    private static let refusal = GRPCStatus(.failedPrecondition, "gulpd proxy: this is a proxy, not a member")
    private static let timeout = TimeAmount.seconds(3)

    /// 0 until the first member is used.
    var clusterID: UInt64
    private let mark: String
    private let loop: any EventLoop
    private var transport = RPCClientOptions()

    init(_ options: ProxyOptions, clusterID: UInt64, loop: any EventLoop) {
        self.clusterID = clusterID
        self.loop = loop
        mark = options.prefersGivenEndpoints ? String(UInt64.random(in: 0 ... .max)) : Self.membersOnly
        transport.userAgent = "gulp-proxy"
        transport.maxReceiveBytes = options.maxAnswerBytes
        // A member disconnects a client that pings more often than every five seconds.
        transport.keepaliveInterval = .seconds(6)
    }

    /// Throws if the call is this proxy's own probe, or that of a proxy that wants a member.
    func refuseLoop(_ call: RPCCall) throws(GRPCStatus) {
        if let asker = call.header(Self.header), asker == mark || asker == Self.membersOnly { throw Self.refusal }
    }

    func isForeign(_ id: UInt64) -> Bool { clusterID != 0 && id != clusterID }

    func examine(_ endpoint: EtcdEndpoint) async -> Finding {
        do {
            let client = try await RPCClient.connect(
                group: loop, host: endpoint.host, port: endpoint.port, timeout: Self.timeout, options: transport)
            let finding = await examine(client)
            if case .voter = finding { return finding }
            await client.close()
            return finding
        } catch {
            return .unusable("\(error)")
        }
    }

    private func examine(_ client: RPCClient) async -> Finding {
        do {
            let answer = try await ask(client, .status, ByteBuffer())
            let status = try decode(Etcdserverpb_StatusResponse.self, answer)
            if isForeign(status.header.clusterID) {
                var theirs = self
                theirs.clusterID = status.header.clusterID
                return .foreign(clusterID: theirs.clusterID, members: try? await theirs.members(by: client))
            }
            if status.isLearner { return .unusable("it is a learner") }
            return .voter(client, status, members: try? await members(by: client))
        } catch let error as RPCError where error.code == Self.refusal.code && !error.isFromStore {
            // A member gives this code only with one of etcd's errors.
            return .proxy(members: (try? await members(by: client)) ?? [])
        } catch {
            return .unusable("\(error)")
        }
    }

    /// Reads the members. A frozen, cut-off or lagging member cannot do that linearizably.
    func members(by client: RPCClient, isLinearizable: Bool = true) async throws -> [ClusterMember] {
        var request = Etcdserverpb_MemberListRequest()
        request.linearizable = isLinearizable
        let metadata = CallMetadata(requiresLeader: isLinearizable).fields
        let answer = try await ask(client, .memberList, ByteBuffer(encoding: request), metadata)
        let list = try decode(Etcdserverpb_MemberListResponse.self, answer)
        if isForeign(list.header.clusterID) { throw GRPCStatus.badAnswer }
        return list.members.map { ClusterMember($0) }
    }

    private func ask(
        _ client: RPCClient, _ method: ProxyMethod, _ request: ByteBuffer, _ metadata: RPCClient.Metadata = []
    ) async throws -> ByteBuffer {
        try await client.unary(
            path: method.rpc.path, message: request, metadata: metadata + [(Self.header, mark)], timeout: Self.timeout)
    }
}

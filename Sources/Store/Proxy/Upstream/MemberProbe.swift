import EtcdAPI
import EtcdClient
import Foundation
import GRPC
import Logging
import NIOCore

/// Asks an endpoint whether it is a voter of the right cluster, and whether it reaches a quorum.
///
/// With logins on, `Status` and `MemberList` need one. A proxy without a login learns the same from two refusals: that
/// of a watch has the member's header, and that of a linearizable read comes only after a quorum has answered. Only
/// the list of members stays hidden, and is then given as empty.
struct MemberProbe: Sendable {
    /// A member's own account of itself.
    struct Description: Sendable {
        var header: Etcdserverpb_ResponseHeader
        /// Nil if the member reports it only after a login.
        var version: String?
        var isLearner = false
        var isGulpd = false
    }

    enum Finding: Sendable {
        /// A voter. The list is nil if no quorum has confirmed it.
        case voter(RPCClient, Description, members: [ClusterMember]?)
        /// A proxy of the cluster, which can tell where the members are.
        case proxy(members: [ClusterMember])
        /// A member of another cluster. The list is nil unless a quorum of that cluster has confirmed it.
        case foreign(clusterID: UInt64, members: [ClusterMember]?)
        /// Nothing has accepted the connection.
        case unreachable(String)
        case unusable(String)

        var hasReachedEndpoint: Bool { if case .unreachable = self { false } else { true } }
    }

    /// Marks a probe. A former voter may come back as a proxy at the same address, and two proxies that took each
    /// other for members would pass calls in a circle.
    static let header = "gulp-proxy"
    private static let membersOnly = "members-only"
    private static let refusal = GRPCStatus(.failedPrecondition, "gulpd proxy: this is a proxy, not a member")
    /// A busy member lets a TLS handshake wait for up to seven seconds. If a herd of proxies gave up earlier, it would
    /// compute only handshakes that are about to be abandoned, and never catch up.
    private static let handshakeTimeout = TimeAmount.seconds(10)

    /// 0 until the first member is used.
    var clusterID: UInt64
    /// How much longer than usual a member may take for a handshake or an answer.
    var extraTime = TimeAmount.zero
    let identity: OwnIdentity
    let dialler: MemberDialler
    private let mark: String
    private let loop: any EventLoop
    private var transport = RPCClientOptions()

    init(_ options: ProxyOptions, clusterID: UInt64, loop: any EventLoop, logger: Logger) {
        identity = OwnIdentity(options.credentials, logger: logger)
        dialler = options.dialler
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

    private var timeout: TimeAmount { OwnIdentity.timeout + extraTime }

    func isForeign(_ id: UInt64) -> Bool { clusterID != 0 && id != clusterID }

    func examine(_ endpoint: EtcdEndpoint) async -> Finding {
        do {
            let client = try await connect(to: endpoint)
            let finding = await examine(client)
            if case .voter = finding { return finding }
            await client.close()
            return finding
        } catch let error as RPCError where error.isUnreachable {
            return .unreachable("\(error)")
        } catch {
            return .unusable("\(error)")
        }
    }

    private func connect(to endpoint: EtcdEndpoint) async throws -> RPCClient {
        var options = transport
        if dialler.usesTLS(for: endpoint) { options.tls = try dialler.tlsClient() }
        if let path = endpoint.socketPath {
            return try await RPCClient.connect(group: loop, socketPath: path, timeout: timeout, options: options)
        }
        // An address that does not accept the connection gets only the short time.
        options.dialTimeout = OwnIdentity.timeout
        let timeout = options.tls == nil ? timeout : Self.handshakeTimeout + extraTime
        return try await RPCClient.connect(
            group: loop, host: endpoint.host, port: endpoint.port, timeout: timeout, options: options)
    }

    private func examine(_ client: RPCClient) async -> Finding {
        do {
            var status = try await describe(by: client)
            if isForeign(status.header.clusterID) {
                var theirs = self
                theirs.clusterID = status.header.clusterID
                return .foreign(clusterID: theirs.clusterID, members: try? await theirs.members(by: client))
            }
            if status.isLearner { return .unusable("it is a learner") }
            status.isGulpd = try await isGulpd(client)
            return .voter(client, status, members: try? await members(by: client))
        } catch let error as RPCError where error.code == Self.refusal.code && !error.isFromStore {
            // This is a proxy's refusal of the probe. A member sends `failedPrecondition` only with one of etcd's messages.
            return .proxy(members: (try? await members(by: client)) ?? [])
        } catch {
            return .unusable("\(error)")
        }
    }

    private func describe(by client: RPCClient) async throws -> Description {
        do {
            let status = try decode(Etcdserverpb_StatusResponse.self, try await ask(client, .status, ByteBuffer()))
            return Description(header: status.header, version: status.version, isLearner: status.isLearner)
        } catch let error as RPCError where error.isRefusalOfCaller {
            return try await describeByWatch(client)
        }
    }

    private func describeByWatch(_ client: RPCClient) async throws -> Description {
        let stream = client.stream(path: ProxyMethod.watchPath, metadata: CallMetadata().fields, timeout: timeout)
        defer { stream.cancel() }
        stream.send(ByteBuffer(encoding: Etcdserverpb_WatchRequest.with { $0.createRequest.key = Data([0]) }))
        // A learner ends the stream with an error that says what it is.
        for try await answer in stream.messages {
            return Description(header: try decode(Etcdserverpb_WatchResponse.self, answer).header)
        }
        throw GRPCStatus.badAnswer
    }

    private func isGulpd(_ client: RPCClient) async throws -> Bool {
        var request = ByteBuffer()
        request.writeField(1, ByteBuffer(string: APITable.healthServiceName))
        do {
            let _: ByteBuffer = try await client.unary(
                path: "/grpc.health.v1.Health/Check", message: request, timeout: timeout)
            return true
        } catch let error as RPCError where error.code == .notFound || error.code == .unimplemented {
            return false
        }
    }

    /// Reads the members. A frozen, cut-off or lagging member cannot do that linearizably.
    /// - Returns: an empty list if the member hides it from this proxy.
    func members(by client: RPCClient, isLinearizable: Bool = true) async throws -> [ClusterMember] {
        var request = Etcdserverpb_MemberListRequest()
        request.linearizable = isLinearizable
        let metadata = isLinearizable ? [("hasleader", "true")] : []
        do {
            let answer = try await ask(client, .memberList, ByteBuffer(encoding: request), metadata)
            let list = try decode(Etcdserverpb_MemberListResponse.self, answer)
            if isForeign(list.header.clusterID) { throw GRPCStatus.badAnswer }
            return list.members.map { ClusterMember($0) }
        } catch let error as RPCError where error.isRefusalOfCaller {
            if isLinearizable { try await confirmQuorum(by: client) }
            return []
        }
    }

    private func confirmQuorum(by client: RPCClient) async throws {
        do {
            let _: ByteBuffer = try await client.unary(
                path: ProxyMethod.range.rpc.path, message: ByteBuffer(encoding: CachedReads.revisionRequest),
                metadata: CallMetadata(requiresLeader: true).fields, timeout: timeout)
        } catch let error as RPCError where error.isRefusalOfCaller {
            return
        }
    }

    private func ask(
        _ client: RPCClient, _ method: ProxyMethod, _ request: ByteBuffer, _ metadata: RPCClient.Metadata = []
    ) async throws -> ByteBuffer {
        try await identity.call(method, request, metadata + [(Self.header, mark)], by: client, timeout: timeout)
    }
}

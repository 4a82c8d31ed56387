import EtcdAPI

/// A member of the cluster.
public struct ClusterMember: Sendable, Hashable {
    public var id: UInt64
    /// Empty until it has started.
    public var name: String
    public var peerURLs: [String]
    public var clientURLs: [String]
    public var isLearner: Bool
}

/// One member's status.
public struct MemberStatus: Sendable, Hashable {
    public var header: ResponseHeader
    public var version: String
    /// Bytes on disk, and those of them in use.
    public var databaseBytes: Int64
    public var databaseBytesInUse: Int64
    /// The leader's id; 0: none is known.
    public var leader: UInt64
    public var raftIndex: UInt64
    public var raftTerm: UInt64
    public var raftAppliedIndex: UInt64
    public var isLearner: Bool
    public var errors: [String]
    /// The limit of ``databaseBytes``; 0 if the member has none, or is an etcd before 3.6.
    public var quotaBytes: Int64 = 0
}

/// A hash over the history, equal on members that hold the same.
public struct StoreHash: Sendable, Hashable {
    public var header: ResponseHeader
    public var hash: UInt32
    /// -1: never compacted.
    public var compactRevision: Int64
}

/// An alarm that a member has raised; it stands until it is disarmed by hand.
public struct Alarm: Sendable, Hashable {
    public enum Kind: Sendable, Hashable {
        /// The quota is used up: writes are refused, deletes and compactions are not.
        case noSpace
        /// Members differ in what they hold.
        case corrupt
        /// An alarm that this client does not know, by its number.
        case other(Int)
    }
    public var memberID: UInt64
    public var kind: Kind

    public init(memberID: UInt64, kind: Kind) {
        self.memberID = memberID
        self.kind = kind
    }
}

extension EtcdClient {
    /// - Parameter isLinearizable: false asks one member for what it knows.
    public func members(isLinearizable: Bool = true, timeout: Duration? = nil) async throws -> [ClusterMember] {
        var request = Etcdserverpb_MemberListRequest()
        request.linearizable = isLinearizable
        let response = try await call(.memberList, request, timeout: timeout, needsLeader: isLinearizable)
        return response.members.map { ClusterMember($0) }
    }

    /// Replaces the endpoints by the client URLs that the members announce. Learners are left out, since
    /// they serve little, and so are unix sockets. A client that was given an endpoint with TLS takes no further plain
    /// one, where its password could be read. A client without TLS takes no endpoint that needs it.
    /// Without one that it can use everything stays as it is.
    public func syncEndpoints(timeout: Duration? = nil) async throws {
        await follow(try await members(timeout: timeout))
    }

    func follow(_ members: [ClusterMember]) async {
        let urls = members.filter { !$0.isLearner }.flatMap(\.clientURLs)
        let announced = Self.usable(urls, given: givenEndpoints, hasTLSSettings: options.tls != nil)
        guard options.keepsGivenEndpoints else { return await pool.setEndpoints(announced) }
        // Skip announced loopback addresses unless this client was given one. From another machine such an address does not
        // reach the member, and may reach another server.
        let isLocal = givenEndpoints.contains(where: \.isLoopback)
        let others = announced.filter { !givenEndpoints.contains($0) && (isLocal || !$0.isLoopback) }
        await pool.setEndpoints(givenEndpoints + others)
    }

    /// Returns the announced URLs that a client with these endpoints may follow.
    package static func usable(_ urls: [String], given: [EtcdEndpoint], hasTLSSettings: Bool) -> [EtcdEndpoint] {
        let isSecured = given.contains(where: \.usesTLS)
        return urls.compactMap { try? EtcdEndpoint($0) }.filter { endpoint in
            if given.contains(endpoint) { return true }
            guard endpoint.socketPath == nil else { return false }
            return endpoint.usesTLS ? isSecured || hasTLSSettings : !isSecured
        }
    }

    /// Returns the status of the member at `endpoint`, which answers without a leader too.
    public func status(of endpoint: EtcdEndpoint, timeout: Duration? = nil) async throws -> MemberStatus {
        let response = try await call(.status, Etcdserverpb_StatusRequest(), timeout: timeout, at: endpoint)
        return MemberStatus(
            header: ResponseHeader(response.header), version: response.version, databaseBytes: response.dbSize,
            databaseBytesInUse: response.dbSizeInUse, leader: response.leader, raftIndex: response.raftIndex,
            raftTerm: response.raftTerm, raftAppliedIndex: response.raftAppliedIndex, isLearner: response.isLearner,
            errors: response.errors, quotaBytes: response.dbSizeQuota)
    }

    /// The hash of what the member at `endpoint` holds up to `revision`; 0: up to the newest.
    public func hashKV(
        of endpoint: EtcdEndpoint, revision: Int64 = 0, timeout: Duration? = nil
    ) async throws -> StoreHash {
        var request = Etcdserverpb_HashKVRequest()
        request.revision = revision
        let response = try await call(.hashKV, request, timeout: timeout, at: endpoint)
        return StoreHash(
            header: ResponseHeader(response.header), hash: response.hash, compactRevision: response.compactRevision)
    }

    /// The alarms that are raised.
    public func alarms(timeout: Duration? = nil) async throws -> [Alarm] {
        try await call(.alarm, Etcdserverpb_AlarmRequest(), timeout: timeout).alarms.map(Alarm.init)
    }

    /// Ends an alarm. Fix its cause first: the quota's alarm comes back with the next write that exceeds the quota.
    ///
    /// - Returns: whether it was raised.
    @discardableResult
    public func disarm(_ alarm: Alarm, timeout: Duration? = nil) async throws -> Bool {
        var request = Etcdserverpb_AlarmRequest()
        request.action = .deactivate
        request.memberID = alarm.memberID
        request.alarm = alarm.kind.message
        return try await !call(.alarm, request, timeout: timeout).alarms.isEmpty
    }

    /// Has the member at `endpoint` give back the disk space that it no longer needs. gulpd serves meanwhile; etcd does
    /// not, so its members take turns, the leader last.
    public func defragment(_ endpoint: EtcdEndpoint, timeout: Duration? = nil) async throws {
        _ = try await call(.defragment, Etcdserverpb_DefragmentRequest(), timeout: timeout, at: endpoint)
    }

    /// Has the leader hand over to another member. Returns when that one leads.
    ///
    /// - Throws: ``EtcdError`` (failedPrecondition) if none of the client's endpoints is the leader's, or `member` cannot lead.
    public func moveLeader(to member: UInt64, timeout: Duration? = nil) async throws {
        var request = Etcdserverpb_MoveLeaderRequest()
        request.targetID = member
        for endpoint in await endpoints {
            guard let status = try? await status(of: endpoint, timeout: timeout),
                status.leader == status.header.memberID
            else { continue }
            _ = try await call(.moveLeader, request, timeout: timeout, at: endpoint)
            return
        }
        throw EtcdError(.failedPrecondition, "none of the endpoints is the leader's")
    }
}

extension Alarm {
    init(_ message: Etcdserverpb_AlarmMember) {
        memberID = message.memberID
        kind =
            switch message.alarm {
            case .nospace: .noSpace
            case .corrupt: .corrupt
            default: .other(message.alarm.rawValue)
            }
    }
}

extension Alarm.Kind {
    var message: Etcdserverpb_AlarmType {
        switch self {
        case .noSpace: .nospace
        case .corrupt: .corrupt
        case .other(let number): Etcdserverpb_AlarmType(rawValue: number) ?? .none
        }
    }
}

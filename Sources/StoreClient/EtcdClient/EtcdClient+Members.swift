import EtcdAPI

/// Changes of the cluster's members. A change that may have been made is never repeated.
extension EtcdClient {
    /// Adds a member, which is then started with `--initial-cluster-state existing` and these peer URLs.
    /// - Returns: the new member, and all members including it.
    public func addMember(
        peerURLs: [String], isLearner: Bool = false, timeout: Duration? = nil
    ) async throws -> (added: ClusterMember, members: [ClusterMember]) {
        var request = Etcdserverpb_MemberAddRequest()
        request.peerUrls = peerURLs
        request.isLearner = isLearner
        let response = try await call(.memberAdd, request, timeout: timeout)
        return (ClusterMember(response.member), response.members.map { ClusterMember($0) })
    }

    /// Removes a member permanently.
    /// - Returns: the members after the change.
    @discardableResult
    public func removeMember(_ id: UInt64, timeout: Duration? = nil) async throws -> [ClusterMember] {
        var request = Etcdserverpb_MemberRemoveRequest()
        request.id = id
        return try await call(.memberRemove, request, timeout: timeout).members.map { ClusterMember($0) }
    }

    /// Makes a learner a voter. The call fails with `failedPrecondition` until the learner has caught up.
    /// - Returns: the members after the change.
    @discardableResult
    public func promoteMember(_ id: UInt64, timeout: Duration? = nil) async throws -> [ClusterMember] {
        var request = Etcdserverpb_MemberPromoteRequest()
        request.id = id
        return try await call(.memberPromote, request, timeout: timeout).members.map { ClusterMember($0) }
    }

    /// Replaces the URLs at which the other members reach a member.
    /// - Returns: the members after the change.
    @discardableResult
    public func updateMember(_ id: UInt64, peerURLs: [String], timeout: Duration? = nil) async throws -> [ClusterMember]
    {
        var request = Etcdserverpb_MemberUpdateRequest()
        request.id = id
        request.peerUrls = peerURLs
        return try await call(.memberUpdate, request, timeout: timeout).members.map { ClusterMember($0) }
    }
}

extension ClusterMember {
    package init(_ message: Etcdserverpb_Member) {
        self.init(
            id: message.id, name: message.name, peerURLs: message.peerUrls, clientURLs: message.clientUrls,
            isLearner: message.isLearner)
    }
}

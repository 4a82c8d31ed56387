import EtcdAPI

extension EtcdMethod where Request == Etcdserverpb_SnapshotRequest, Response == Etcdserverpb_SnapshotResponse {
    /// `Maintenance.Snapshot`: one request and a stream of answers. See ``EtcdClient/snapshot(at:_:)``.
    public static var snapshot: Self { Self(path: "/etcdserverpb.Maintenance/Snapshot", isRepeatable: true) }
}

extension EtcdClient {
    /// Downloads one member's state, which needs no leader. The parts in their order are a snapshot file, whose last
    /// 32 bytes are the SHA-256 of the rest; this call does not compare them.
    ///
    /// The member waits while `receive` runs. Only connecting has a timeout, so cancel the task to give up. A download
    /// that fails is not resumed: discard its parts.
    ///
    /// - Parameter endpoint: the member to ask; nil for any.
    public func snapshot(at endpoint: EtcdEndpoint? = nil, _ receive: ([UInt8]) async throws -> Void) async throws {
        let pick = try await pool.pick(before: ContinuousClock.now + options.requestTimeout, only: endpoint)
        let stream = EtcdStream(.snapshot, pick, pool, metadata: options.metadata(requiresLeader: false))
        defer { stream.cancel() }
        try stream.send(Etcdserverpb_SnapshotRequest())
        stream.finish()
        do {
            while let response = try await stream.next() { try await receive([UInt8](response.blob)) }
        } catch {
            try Task.checkCancellation()
            throw error
        }
    }
}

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
        let deadline = ContinuousClock.now + options.requestTimeout
        var retries = LoginRetries()
        while true {
            let stream = try await open(.snapshot, requiresLeader: false, before: deadline, at: endpoint)
            defer { stream.cancel() }
            try stream.send(Etcdserverpb_SnapshotRequest())
            stream.finish()
            var hasBegun = false
            do {
                while let response = try await stream.next() {
                    hasBegun = true
                    try await receive([UInt8](response.blob))
                }
                return
            } catch {
                try Task.checkCancellation()
                guard !hasBegun, let refusal = error as? EtcdError,
                    try await login.prepareRetry(of: stream.ticket, after: refusal, &retries, before: deadline)
                else { throw error }
            }
        }
    }
}

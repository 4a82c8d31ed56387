/// Reads and writes that take effect together, at one moment, or not at all: software transactional memory over the store, as
/// etcd's own client library has it.
///
/// ```
/// try await client.atomically { accounts in
///     let from = Int(try await accounts.text("from") ?? "") ?? 0
///     let to = Int(try await accounts.text("to") ?? "") ?? 0
///     accounts.put("from", "\(from - 10)")
///     accounts.put("to", "\(to + 10)")
/// }
/// ```
///
/// Writes stay in memory until the body has returned. Then one transaction of the store writes it, on the
/// condition that what was read has not changed; if it has, the body runs again on what stands now.
public struct SoftwareTransaction: Sendable {
    /// The concurrent changes that are allowed without running the body again.
    public enum Isolation: Sendable, Hashable {
        /// The body runs again if a key that it has read or written has changed. All reads see one revision.
        case serializableSnapshot
        /// The body runs again if a key that it has read has changed. All reads see one revision.
        case serializable
        /// The body runs again if a key that it has read has changed. Each key is read at the newest revision when it is
        /// first asked for.
        case repeatableReads
        /// The body never runs again for a concurrent change: the last writer wins.
        case readCommitted

        fileprivate var readsOneRevision: Bool { self == .serializableSnapshot || self == .serializable }
    }

    private struct Write: Sendable {
        /// nil: the key is deleted.
        var value: [UInt8]?
        var operation: Transaction.Operation
    }

    private let client: EtcdClient
    private let isolation: Isolation
    private let timeout: Duration?
    /// The keys that this attempt need not read again, as of `revision`.
    private var known: [[UInt8]: KeyValue?]
    /// The revision of the first read, and of all reads if the isolation demands one; 0 before any read.
    private var revision: Int64
    private var reads: [[UInt8]: KeyValue?] = [:]
    private var writes: [[UInt8]: Write] = [:]

    fileprivate init(
        _ client: EtcdClient, _ isolation: Isolation, _ timeout: Duration?, known: [[UInt8]: KeyValue?] = [:],
        at revision: Int64 = 0
    ) {
        self.client = client
        self.isolation = isolation
        self.timeout = timeout
        self.known = known
        self.revision = revision
    }

    // MARK: What the body does

    /// The key's value: as the body has written it, or as the store has it. nil: there is no such key.
    public mutating func get(_ key: some EtcdBytes) async throws -> [UInt8]? {
        let key = key.etcdBytes
        if let write = writes[key] { return write.value }
        return try await read(key)?.value
    }

    /// The same as text; bytes that are not UTF-8 are replaced.
    public mutating func text(_ key: some EtcdBytes) async throws -> String? {
        try await get(key).map { String(decoding: $0, as: UTF8.self) }
    }

    /// The revision that last wrote the key in the store, whatever the body has written; 0: there is no such key.
    public mutating func modRevision(of key: some EtcdBytes) async throws -> Int64 {
        try await read(key.etcdBytes)?.modRevision ?? 0
    }

    /// Writes a key, when the body has returned.
    public mutating func put(_ key: some EtcdBytes, _ value: some EtcdBytes, lease: LeaseID? = nil) {
        let value = value.etcdBytes
        writes[key.etcdBytes] = Write(value: value, operation: .put(key, value, lease: lease))
    }

    /// Deletes a key, when the body has returned.
    public mutating func delete(_ key: some EtcdBytes) {
        writes[key.etcdBytes] = Write(value: nil, operation: .delete(.key(key)))
    }

    private mutating func read(_ key: [UInt8]) async throws -> KeyValue? {
        if let kv = reads[key] { return kv }
        if let kv = known[key] {
            reads[key] = kv
            return kv
        }
        var options = GetOptions()
        // The read stays linearizable although it names a revision. A serializable read could reach a member that does not
        // have this revision yet.
        if isolation.readsOneRevision { options.revision = revision }
        let response: GetResponse
        do { response = try await client.get(.key(key), options: options, timeout: timeout) } catch let error
            as EtcdError
            where error.reason == .compacted
        {
            throw RevisionGone()
        }
        if revision == 0 { revision = response.header.revision }
        reads[key] = .some(response.first)
        return response.first
    }

    // MARK: The end of an attempt

    /// Reads keys in one go that the body will ask for.
    fileprivate mutating func prefetch(_ keys: [[UInt8]]) async throws {
        let missing = keys.filter { known[$0] == nil }
        guard !missing.isEmpty else { return }
        var options = GetOptions()
        if isolation.readsOneRevision { options.revision = revision }
        let reading = Transaction().then(missing.map { Transaction.Operation.get(.key($0), options: options) })
        learn(missing, try await client.commit(reading, timeout: timeout))
    }

    private mutating func learn(_ keys: [[UInt8]], _ result: TransactionResult) {
        for (index, key) in keys.enumerated() { known[key] = .some(result.get(index)?.first) }
        if revision == 0 { revision = result.header.revision }
    }

    /// - Returns: nil if it took effect; else the next attempt, which knows what stands now.
    fileprivate func commit() async throws -> SoftwareTransaction? {
        // Reads at one revision were consistent, at a moment after the call began.
        if writes.isEmpty, isolation.readsOneRevision { return nil }
        let keys = reads.keys.sorted { $0.lexicographicallyPrecedes($1) }
        let result = try await client.commit(
            Transaction.if(conditions)
                .then(writes.sorted { $0.key.lexicographicallyPrecedes($1.key) }.map(\.value.operation))
                .else(keys.map { Transaction.Operation.get(.key($0)) }),
            timeout: timeout)
        guard !result.succeeded else { return nil }
        var next = SoftwareTransaction(client, isolation, timeout)
        next.learn(keys, result)
        return next
    }

    private var conditions: [Transaction.Compare] {
        guard isolation != .readCommitted else { return [] }
        var conditions = reads.map { key, kv in
            Transaction.Compare.modRevision(.key(key), .equal, kv?.modRevision ?? 0)
        }
        if isolation == .serializableSnapshot, revision != 0 {
            for key in writes.keys where reads[key] == nil {
                conditions.append(.modRevision(.key(key), .less, revision + 1))
            }
        }
        return conditions
    }
}

/// The revision that an attempt's reads were to see has been compacted away.
private struct RevisionGone: Error {}

extension EtcdClient {
    /// Does `body` as one atomic step: see ``SoftwareTransaction``. It runs again as long as others change what it has read, so
    /// it should do nothing but read and write through its argument. An error that it throws ends it, with nothing written.
    ///
    /// A body reads and writes at most as many keys as the cluster allows operations in a transaction (128 by default).
    ///
    /// - Parameters:
    ///   - prefetching: keys that the body will read, to be read in one go.
    ///   - timeout: for each call of the cluster.
    /// - Throws: ``EtcdError`` with `mayHaveBeenExecuted` if the answer to the last step was lost. It is not sent again: who adds 1
    ///   would add 2.
    public func atomically<Value: Sendable>(
        isolation: SoftwareTransaction.Isolation = .serializableSnapshot, prefetching keys: [any EtcdBytes] = [],
        timeout: Duration? = nil, _ body: @Sendable (inout SoftwareTransaction) async throws -> Value
    ) async throws -> Value {
        var attempt = SoftwareTransaction(self, isolation, timeout)
        while true {
            try Task.checkCancellation()
            do {
                try await attempt.prefetch(keys.map { $0.etcdBytes })
                let value = try await body(&attempt)
                guard let next = try await attempt.commit() else { return value }
                attempt = next
            } catch is RevisionGone {
                attempt = SoftwareTransaction(self, isolation, timeout)
            }
        }
    }
}

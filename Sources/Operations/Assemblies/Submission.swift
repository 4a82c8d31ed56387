import EtcdClient
import LaunchModel

extension LaunchStore {
    /// A caller's own conditions and writes, which hold and happen together with a change.
    package struct AttachedWrites: Sendable {
        let compares: [Transaction.Compare]
        let operations: [Transaction.Operation]

        package init(compares: [Transaction.Compare], operations: [Transaction.Operation]) {
            self.compares = compares
            self.operations = operations
        }

        package func adding(_ more: AttachedWrites) -> AttachedWrites {
            AttachedWrites(compares: compares + more.compares, operations: operations + more.operations)
        }
    }

    /// Returns the additions to the transaction of a request. It is asked before each attempt, and throws to prevent it.
    package typealias AttachedWritesSource = @Sendable (_ request: Request, _ id: String) async throws -> AttachedWrites

    func newRequest(_ action: Request.Action, _ subject: String) -> Request {
        var request = Request(action, subject: subject, time: .now, by: caller)
        request.verified = verified
        return request
    }

    /// Commits a change together with its request.
    ///
    /// If the answer is lost, the transaction is sent again. It then finds its own request, and does nothing twice.
    ///
    /// - Parameter change: a transaction without an `else`.
    /// - Returns: nil if a comparison failed, so that nothing was written.
    func submit(_ request: Request, with change: Transaction, rider: AttachedWritesSource? = nil) async throws
        -> TrackedRequest?
    {
        let id = String(UInt64.random(in: (1 << 60)...UInt64.max), radix: 16)
        let key = Keys.request(id)
        var change = change
        if let rider {
            let additions = try await rider(request, id)
            change = change.and(additions.compares).then(additions.operations)
        }
        do {
            let transaction = change.and([.isAbsent(key)]).then(.put(key, request.json)).else(.get(.key(key)))
            let result = try await Self.passingAlarm(for: request.action) {
                try await client.commit(transaction, mayRepeat: true)
            }
            let position = result.succeeded ? result.header.revision : result.get(0)?.first?.createRevision
            return position.map { TrackedRequest(id: id, position: $0, value: request) }
        } catch let error as EtcdError {
            var failure = OperationError(error, isChange: true)
            guard error.mayHaveBeenExecuted, failure.kind != .tooLarge else { throw failure }
            if let stored = try? await client.get(.key(key)).first {
                return TrackedRequest(id: id, position: stored.createRevision, value: request)
            }
            failure.description += " (megam requests \(id))"
            throw failure
        }
    }

    /// Repeats a stop or a destroy that a full store has refused, for up to two seconds.
    ///
    /// Each write of the platform lifts the alarm and raises it again. A member that sees the alarm lifted by another
    /// write does not lift it for ours, which is then refused although its reserve has space.
    static func passingAlarm<Value>(
        for action: Request.Action, pause: Duration = .milliseconds(200), _ commit: () async throws -> Value
    ) async throws -> Value {
        for _ in 0..<(action == .stop || action == .destroy ? 10 : 0) {
            do { return try await commit() } catch let error as EtcdError
                where error.reason == .noSpace && !error.mayHaveBeenExecuted
            {
                try await Task.sleep(for: pause)
            }
        }
        return try await commit()
    }
}

extension EtcdClient {
    /// Commits a change that asks nothing of the engine.
    ///
    /// - Throws: ``OperationError``, which says so if it may have been done.
    package func change(_ transaction: Transaction, mayRepeat: Bool = false) async throws -> TransactionResult {
        do { return try await commit(transaction, mayRepeat: mayRepeat) } catch let error as EtcdError {
            throw OperationError(error, isChange: true)
        }
    }
}

import EtcdClient
import LaunchModel

extension LaunchStore {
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
    func submit(_ request: Request, with change: Transaction) async throws -> TrackedRequest? {
        let id = String(UInt64.random(in: (1 << 60)...UInt64.max), radix: 16)
        let key = Keys.request(id)
        do {
            let result = try await client.commit(
                change.and([.isAbsent(key)]).then(.put(key, request.json)).else(.get(.key(key))), mayRepeat: true)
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

import EtcdAPI
import Retry
import Waiting

/// Seals the values of certain keys before a client sends them, and opens them in its answers. Module Trust has the one
/// implementation, which needs the cluster's authority.
package protocol ValueSealer: Sendable {
    /// Whether the transaction writes such a key, or compares its value.
    func concerns(_ request: Etcdserverpb_TxnRequest) -> Bool

    /// Seals the transaction's values and commits it.
    func commit(_ request: Etcdserverpb_TxnRequest, by client: EtcdClient, timeout: Duration?, mayRepeat: Bool)
        async throws -> Etcdserverpb_TxnResponse

    func isSealed(_ record: KeyValue) -> Bool

    /// Returns the records in the same order. A value that is damaged, or not meant for this client, stays as it is.
    ///
    /// - Throws: ``EtcdError`` if the keys cannot be asked for.
    func open(_ records: [KeyValue], by client: EtcdClient, timeout: Duration?) async throws -> [KeyValue]
}

/// An answer that has records of the store.
protocol RecordHolder {
    mutating func visitRecords(_ visit: (inout KeyValue) -> Void)
}

extension EtcdClient {
    package var valueSealer: (any ValueSealer)? { options.sealer }

    /// Whether any given endpoint uses TLS. A secure cluster accepts no other client.
    package var usesTLS: Bool { givenEndpoints.contains(where: \.usesTLS) }

    /// - Parameter isOfWrite: the store was changed, which an error must say.
    func opened<Answer: RecordHolder>(_ answer: Answer, timeout: Duration?, isOfWrite: Bool = false) async throws
        -> Answer
    {
        guard let sealer = options.sealer else { return answer }
        var answer = answer
        var sealed: [KeyValue] = []
        answer.visitRecords { if sealer.isSealed($0) { sealed.append($0) } }
        guard !sealed.isEmpty else { return answer }
        var plain: ArraySlice<KeyValue>
        do { plain = try await sealer.open(sealed, by: self, timeout: timeout)[...] } catch var error as EtcdError {
            error.mayHaveBeenExecuted = isOfWrite
            throw error
        }
        answer.visitRecords { if sealer.isSealed($0), let record = plain.popFirst() { $0 = record } }
        return answer
    }

    /// A watch outlasts an outage of the store, so it waits for its keys as long as it lives.
    func opened(_ events: [WatchEvent], of feed: WatchFeed) async throws -> [WatchEvent] {
        let shortest = Duration.milliseconds(50)
        let pauses = BackOff(
            first: max(options.backOff.lowerBound, shortest), longest: max(options.backOff.upperBound, shortest))
        return try await pauses.retry {
            try await opened(events, timeout: nil)
        } while: { error, _ in
            (error as? EtcdError)?.isOutage == true && !feed.hasEnded
        }
    }

    /// Sends a put through the sealer, if that concerns it.
    func send(_ put: Etcdserverpb_PutRequest, timeout: Duration?) async throws -> Etcdserverpb_PutResponse {
        guard let sealer = options.sealer else { return try await call(.put, put, timeout: timeout) }
        var request = Etcdserverpb_TxnRequest()
        request.success = [.with { $0.requestPut = put }]
        guard sealer.concerns(request) else { return try await call(.put, put, timeout: timeout) }
        let result = try await sealer.commit(request, by: self, timeout: timeout, mayRepeat: false)
        var response = result.responses.first?.responsePut ?? Etcdserverpb_PutResponse()
        response.header = result.header
        return response
    }
}

extension GetResponse: RecordHolder {
    mutating func visitRecords(_ visit: (inout KeyValue) -> Void) {
        for index in kvs.indices { visit(&kvs[index]) }
    }
}

extension PutResponse: RecordHolder {
    mutating func visitRecords(_ visit: (inout KeyValue) -> Void) {
        guard var record = previous else { return }
        visit(&record)
        previous = record
    }
}

extension DeleteResponse: RecordHolder {
    mutating func visitRecords(_ visit: (inout KeyValue) -> Void) {
        for index in previous.indices { visit(&previous[index]) }
    }
}

extension TransactionResult: RecordHolder {
    mutating func visitRecords(_ visit: (inout KeyValue) -> Void) {
        func visited<Holder: RecordHolder>(_ holder: Holder) -> Holder {
            var holder = holder
            holder.visitRecords(visit)
            return holder
        }
        for index in answers.indices {
            switch answers[index] {
            case .get(let response): answers[index] = .get(visited(response))
            case .put(let response): answers[index] = .put(visited(response))
            case .delete(let response): answers[index] = .delete(visited(response))
            case .transaction(let result): answers[index] = .transaction(visited(result))
            }
        }
    }
}

extension [WatchEvent]: RecordHolder {
    mutating func visitRecords(_ visit: (inout KeyValue) -> Void) {
        for index in indices {
            visit(&self[index].kv)
            guard var record = self[index].previous else { continue }
            visit(&record)
            self[index].previous = record
        }
    }
}

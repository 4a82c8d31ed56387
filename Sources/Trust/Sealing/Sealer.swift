import Certificates
import EtcdAPI
import EtcdClient
import Foundation
import Synchronization

/// Holds the derived keys of one client in memory, and seals and opens values with them.
///
/// It asks the cluster before its first write, and when it meets a key id or a scope that it has no key for. Each write compares
/// the revision of the cluster's ``TrustState``. So no value is stored in plain after a migration, or by a former key after a rotation.
package final class Sealer: Sendable {
    /// How to write, as the cluster said last.
    struct Rule {
        var stateRevision: Int64
        /// Nil: in plain.
        var keyID: String?
    }

    private struct State {
        var rule: Rule?
        var keys = ScopeKeys()
        /// False for a user whose roles do not cover the state's key.
        var mayCompareState = true
    }

    private static let maxAttempts = 8
    private let state = Mutex(State())

    package init() {}

    /// Whether the cluster is known to seal. That holds from the first sealed value that was read or written.
    package var isActive: Bool { state.withLock { $0.rule?.keyID != nil } }

    /// Returns the id of the key that seals what is written, and fetches the scope's key; nil if the cluster does not seal.
    ///
    /// - Parameter refreshing: asks the cluster even if it has answered before.
    package func keyID(for scope: Scope, by client: EtcdClient, refreshing: Bool, timeout: Duration?) async throws
        -> String?
    {
        let known = refreshing ? nil : state.withLock { $0.rule }
        let rule = if let known { known } else { try await ask(for: [scope], client, timeout: timeout) }
        if let id = rule.keyID { try await fetchKeys([(scope, id)], client, timeout: timeout) }
        return rule.keyID
    }

    /// Seals a value that is stored outside the store. It stays plain in an open cluster.
    ///
    /// No transaction can compare the state for such a value, so its owner must seal it again after a migration or a rotation.
    package func seal(_ plain: [UInt8], named name: String, in scope: Scope, by client: EtcdClient, timeout: Duration?)
        async throws -> [UInt8]
    {
        guard let id = try await keyID(for: scope, by: client, refreshing: false, timeout: timeout) else {
            return plain
        }
        return try seal(plain, named: Array(name.utf8), in: scope, keyID: id)
    }

    /// Opens a single value. Returns a plain one as it is, and nil for one that does not open.
    package func open(_ stored: [UInt8], named name: String, in scope: Scope, by client: EtcdClient, timeout: Duration?)
        async throws -> [UInt8]?
    {
        guard let sealed = SealedValue(stored) else { return stored }
        try await fetchKeys([(scope, sealed.keyID)], client, timeout: timeout)
        return key(of: scope, id: sealed.keyID).flatMap { sealed.open(named: Array(name.utf8), by: $0) }
    }

    /// Asks for the id of the key that seals what is written. Returns nil if the cluster does not seal.
    package func currentKeyID(by client: EtcdClient) async throws -> String? {
        try await ask(for: [], client, timeout: nil).keyID
    }

    private func key(of scope: Scope, id: String) -> SecretKey? { state.withLock { $0.keys }.key(of: scope, id: id) }

    private func seal(_ plain: [UInt8], named name: [UInt8], in scope: Scope, keyID: String) throws -> [UInt8] {
        guard let key = key(of: scope, id: keyID) else {
            throw EtcdError(
                .permissionDenied,
                "the cluster stores \(String(decoding: name.prefix(200), as: UTF8.self)) sealed, and does not give this "
                    + "caller the key; run the command as root on a voter, or as a user who may read that prefix")
        }
        return SealedValue.seal(plain, named: name, by: key, keyID: keyID)
    }

    // MARK: Asking the cluster

    /// Asks for the keys that are missing, each scope once.
    private func fetchKeys(_ wanted: [(scope: Scope, id: String)], _ client: EtcdClient, timeout: Duration?)
        async throws
    {
        var missing = wanted
        var asked: Set<Scope> = []
        while true {
            let keys = state.withLock { $0.keys }
            missing.removeAll { asked.contains($0.scope) || keys.has($0.scope, id: $0.id) }
            guard !missing.isEmpty else { return }
            let scopes = Array(Set(missing.map(\.scope)).prefix(ScopeKeysCall.maxScopes))
            guard try await ask(for: scopes, client, timeout: timeout).keyID != nil else { return }
            asked.formUnion(scopes)
            // The answer had all keys of these kinds. An id that is still missing is not the cluster's.
            let whole = state.withLock { state in Set(scopes.map(\.kind).filter(state.keys.has)) }
            missing.removeAll { whole.contains($0.scope.kind) }
        }
    }

    /// - Parameter stored: the state's record, if a write has just found it changed.
    @discardableResult
    private func ask(for scopes: [Scope], _ client: EtcdClient, timeout: Duration?, stored: Mvccpb_KeyValue? = nil)
        async throws -> Rule
    {
        var rule: Rule
        var keys = ScopeKeys()
        do {
            let answer = try await client.ask(ScopeKeysCall(scopes: scopes), timeout: timeout)
            rule = Rule(stateRevision: answer.stateRevision, keyID: answer.keyID)
            keys = answer.keys
        } catch TrustRefusal.notSecure {
            // A store can have a secure cluster's records and no authority, as etcd has after a restore of our snapshot.
            let found = stored.flatMap { try? TrustJSON.value(TrustState.self, from: Array($0.value)) }
            let keyID = found.flatMap { $0.stage.sealsValues ? $0.sealingKeyID : nil }
            rule = Rule(stateRevision: stored?.modRevision ?? 0, keyID: keyID)
        } catch let refusal as TrustRefusal {
            let code: EtcdError.Code = refusal == .notPermitted ? .permissionDenied : .unavailable
            throw EtcdError(code, "cannot get the keys for sealed values: \(refusal)")
        }
        return state.withLock { state in
            // A cluster never goes back to plain values, so a late answer must not make it seem so.
            rule.keyID = rule.keyID ?? state.rule?.keyID
            state.rule = rule
            state.keys.add(keys)
            return rule
        }
    }
}

extension Sealer: ValueSealer {
    package func isSealed(_ record: KeyValue) -> Bool { record.isSealed }

    package func open(_ records: [KeyValue], by client: EtcdClient, timeout: Duration?) async throws -> [KeyValue] {
        let parsed = records.map { record in
            SealedValue(record.value).flatMap { value in Scope(key: record.key).map { (scope: $0, value: value) } }
        }
        try await fetchKeys(parsed.compactMap { $0.map { ($0.scope, $0.value.keyID) } }, client, timeout: timeout)
        return zip(records, parsed).map { record, sealed in
            guard let sealed, let key = key(of: sealed.scope, id: sealed.value.keyID) else { return record }
            var record = record
            record.value = sealed.value.open(named: record.key, by: key) ?? record.value
            return record
        }
    }

    package func concerns(_ request: Etcdserverpb_TxnRequest) -> Bool {
        !request.writtenScopes.isEmpty || request.comparesSealedValue
    }

    package func commit(
        _ request: Etcdserverpb_TxnRequest, by client: EtcdClient, timeout: Duration?, mayRepeat: Bool
    ) async throws -> Etcdserverpb_TxnResponse {
        func send(_ request: Etcdserverpb_TxnRequest) async throws -> Etcdserverpb_TxnResponse {
            try await client.call(.transaction, request, timeout: timeout, mayRepeat: mayRepeat)
        }
        let scopes = Array(request.writtenScopes.prefix(ScopeKeysCall.maxScopes))
        var (known, comparesState) = state.withLock { ($0.rule, $0.mayCompareState) }
        var isFresh = false
        var stored: Mvccpb_KeyValue?
        for _ in 0..<Self.maxAttempts {
            isFresh = isFresh || known == nil
            let rule =
                if let known { known } else { try await ask(for: scopes, client, timeout: timeout, stored: stored) }
            let sealed = try await sealed(request, by: rule, client, timeout: timeout)
            guard comparesState else {
                let response = try await send(sealed)
                state.withLock { $0.mayCompareState = false }
                return response
            }
            let response: Etcdserverpb_TxnResponse
            do { response = try await send(sealed.nested(ifStateHas: rule.stateRevision)) } catch let error as EtcdError
                where error.reason == .permissionDenied && !error.mayHaveBeenExecuted
            {
                // The user may only lack the right to compare the state's key. Without that compare, the rule for sealing
                // must be fetched afresh.
                comparesState = false
                known = isFresh ? rule : nil
                continue
            }
            if response.succeeded {
                var result = response.responses.first?.responseTxn ?? Etcdserverpb_TxnResponse()
                result.header = response.header
                return result
            }
            stored = response.responses.first?.responseRange.kvs.first
            known = nil
        }
        throw EtcdError(.unavailable, "\(TrustKeys.state) keeps changing; try again")
    }

    private func sealed(_ request: Etcdserverpb_TxnRequest, by rule: Rule, _ client: EtcdClient, timeout: Duration?)
        async throws -> Etcdserverpb_TxnRequest
    {
        guard let id = rule.keyID else { return request }
        guard !request.comparesSealedValue else {
            throw EtcdError(.invalidArgument, "a sealed value cannot be compared; compare the key's mod_revision")
        }
        try await fetchKeys(request.writtenScopes.map { ($0, id) }, client, timeout: timeout)
        return try request.replacingValues { key, value, scope in try seal(value, named: key, in: scope, keyID: id) }
    }
}

extension KeyValue {
    /// Whether the value is sealed. After a read by a client that opens values, it is damaged or not meant for that client.
    package var isSealed: Bool { SealedValue.isMarked(value) && Scope(key: key) != nil }
}

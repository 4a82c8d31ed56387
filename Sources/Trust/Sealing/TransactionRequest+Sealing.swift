import EtcdAPI
import EtcdClient
import Foundation

extension Etcdserverpb_TxnRequest {
    /// The scopes of the values that it puts, in either branch and at any depth.
    var writtenScopes: Set<Scope> {
        (success + failure).reduce(into: []) { scopes, operation in
            switch operation.request {
            case .requestPut(let put): if let scope = put.scope { scopes.insert(scope) }
            case .requestTxn(let nested): scopes.formUnion(nested.writtenScopes)
            default: break
            }
        }
    }

    /// Each sealing of a value gives other bytes, so such a compare would never hold.
    var comparesSealedValue: Bool {
        compare.contains { $0.target == .value && Scope(key: $0.key) != nil }
            || (success + failure).contains {
                if case .requestTxn(let nested) = $0.request { nested.comparesSealedValue } else { false }
            }
    }

    /// Replaces the value of each put that has a scope.
    func replacingValues(by replace: (_ key: [UInt8], _ value: [UInt8], Scope) throws -> [UInt8]) throws -> Self {
        func replaced(_ operation: Etcdserverpb_RequestOp) throws -> Etcdserverpb_RequestOp {
            var operation = operation
            switch operation.request {
            case .requestPut(let put):
                guard let scope = put.scope else { break }
                operation.requestPut.value = Data(try replace(Array(put.key), Array(put.value), scope))
            case .requestTxn(let nested): operation.requestTxn = try nested.replacingValues(by: replace)
            default: break
            }
            return operation
        }
        var request = self
        request.success = try success.map(replaced)
        request.failure = try failure.map(replaced)
        return request
    }

    /// Returns a transaction that does this one if the cluster's state is unchanged, and else reads the state.
    func nested(ifStateHas revision: Int64) -> Self {
        let state = KeyRange.key(TrustKeys.state)
        var outer = Transaction.if(.modRevision(state, .equal, revision)).else(.get(state)).message
        outer.success = [.with { $0.requestTxn = self }]
        return outer
    }
}

extension Etcdserverpb_PutRequest {
    fileprivate var scope: Scope? { ignoreValue ? nil : Scope(key: key) }
}

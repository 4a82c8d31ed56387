import Certificates

/// Asks whether the cluster seals values, and for the keys of some scopes. The answer lacks those that the caller may not have.
package struct ScopeKeysCall: TrustCall {
    package struct Answer: Sendable, Codable {
        /// The `mod_revision` of the cluster's ``TrustState``.
        package let stateRevision: Int64
        /// The id of the sealing key for writes; nil while the cluster does not seal yet.
        package let keyID: String?
        package let keys: ScopeKeys

        package init(stateRevision: Int64, keyID: String?, keys: ScopeKeys) {
            self.stateRevision = stateRevision
            self.keyID = keyID
            self.keys = keys
        }
    }

    package static var method: TrustMethod { .scopeKeys }
    /// So many scopes fit into a request, whatever their names.
    package static let maxScopes = 16

    package let scopes: [Scope]

    package init(scopes: [Scope]) { self.scopes = scopes }
}

/// Derived keys, each under the id of the sealing key that it comes from.
package struct ScopeKeys: Sendable, Codable {
    private var ofKinds: [Scope.Kind: [String: SecretKey]] = [:]
    private var ofScopes: [Scope: [String: SecretKey]] = [:]

    package init() {}

    /// Adds the keys of all scopes of a kind.
    package mutating func add(_ kind: Scope.Kind, from sealingKeys: [SecretKey]) {
        for key in sealingKeys { ofKinds[kind, default: [:]][key.id] = kind.key(fromSealingKey: key) }
    }

    package mutating func add(_ scope: Scope, from sealingKeys: [SecretKey]) {
        for key in sealingKeys {
            ofScopes[scope, default: [:]][key.id] = scope.key(fromKindKey: scope.kind.key(fromSealingKey: key))
        }
    }

    mutating func add(_ other: ScopeKeys) {
        ofKinds.merge(other.ofKinds) { $0.merging($1) { _, new in new } }
        ofScopes.merge(other.ofScopes) { $0.merging($1) { _, new in new } }
    }

    /// Whether the kind's key is here, and so every key of its scopes.
    func has(_ kind: Scope.Kind) -> Bool { ofKinds[kind] != nil }

    func has(_ scope: Scope, id: String) -> Bool { ofKinds[scope.kind]?[id] != nil || ofScopes[scope]?[id] != nil }

    package func key(of scope: Scope, id: String) -> SecretKey? {
        ofScopes[scope]?[id] ?? ofKinds[scope.kind]?[id].map(scope.key(fromKindKey:))
    }
}

// # Sealing: a secure cluster stores no secret in plain text
//
// ```
//   Keyring.sealingKey ──▶ a key for each kind of scope ──▶ a key for each scope ──▶ SealedValue
//        voters                 engine, gateway, admin          a worker: its node, its secrets
//                                        └──────── ScopeKeysCall ────────┘
// ```
//
// `Scope` says which keys of the store are sealed. `Sealer` seals and opens their whole values inside an `EtcdClient`, so the
// code above the client sees plain values, and the members see none. `Resealing` rewrites what is plain or has a former key.
//
// The manual is docs/reference/secrets.md, and docs/contributing/decisions/secrets.md gives the reasons.
import EtcdClient

extension EtcdClientOptions {
    /// Makes a client seal and open the platform's records in a secure cluster. It changes no value in an open one.
    ///
    /// The client asks the cluster for the keys that its identity may have, and follows a migration or a rotation by itself.
    package mutating func sealSecrets() { sealer = Sealer() }
}

extension EtcdClient {
    /// Nil unless the client's options have ``EtcdClientOptions/sealSecrets()``.
    package var sealer: Sealer? { valueSealer as? Sealer }
}

extension Stage {
    /// Whether values are written sealed. At an earlier stage some readers have no identity, and keys would travel without TLS.
    package var sealsValues: Bool { self >= .closed }
}

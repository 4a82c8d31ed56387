import Certificates
import Foundation

/// The authority's signed statement that a key is revoked. A revoked machine cannot read the store, and anybody could send
/// it an unsigned refusal. The proof has no date, because a revocation is never taken back.
package struct RevocationProof: Hashable, Sendable, Codable {
    private static let purpose = "revocation"

    private let signer: PublicKey
    private let successions: [Succession]
    private let signature: Data

    package init(of key: PublicKey, by keyring: Keyring) throws {
        signer = keyring.authority.key.publicKey
        successions = keyring.successions
        signature = Data(try keyring.authority.key.signature(of: key.der, for: Self.purpose))
    }

    /// Whether one of these authorities, or a successor of theirs, has revoked this key.
    package func revokes(_ key: PublicKey, for trusted: [Certificate]) -> Bool {
        Succession.successors(of: Set(trusted.map(\.publicKey.id)), by: successions).contains(signer.id)
            && signer.accepts(Array(signature), of: key.der, for: Self.purpose)
    }
}

import Digests
import WebSignatures

/// An attempt to sign on. Its state, nonce and PKCE verifier are all derived from a secret that the browser's tab keeps.
///
/// So no server remembers an attempt, and an answer of the provider is of no use in another tab. The secret begins
/// with its own expiry, which nobody can move without getting another nonce.
package struct SignOnRequest: Sendable {
    private static let lifeSeconds: Int64 = 600

    package let secret: String
    /// Seconds since 1970.
    package let expiresAtSeconds: Int64
    /// It is part of each derived value, so that one provider's code never goes to the next.
    private let issuer: String

    /// - Parameter random: at least 32 characters that nobody can guess.
    package init(random: String, issuer: String, nowSeconds: Int64) {
        let end = nowSeconds + Self.lifeSeconds
        expiresAtSeconds = end
        secret = "\(end).\(random)"
        self.issuer = issuer
    }

    /// Returns nil if the secret is malformed or has expired.
    package init?(secret: String, issuer: String, nowSeconds: Int64) {
        let parts = secret.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 2, parts[1].utf8.count >= 32, let end = Int64(parts[0]) else { return nil }
        // The server that began the attempt may have a faster clock.
        guard end > nowSeconds, end <= nowSeconds + 2 * Self.lifeSeconds else { return nil }
        self.secret = secret
        self.issuer = issuer
        expiresAtSeconds = end
    }

    package var state: String { derived("state") }
    package var nonce: String { derived("nonce") }
    /// It has 43 characters, the least that RFC 7636 allows.
    var verifier: String { derived("verifier") }
    var challenge: String { Base64URL.text(Digest.sha256(Array(verifier.utf8))) }

    /// Whether the provider has returned this attempt's state.
    package func hasState(_ returned: String) -> Bool { Digest.isEqualInConstantTime(state, returned) }

    private func derived(_ purpose: String) -> String {
        Base64URL.text(Digest.hmacSHA256(of: "\(purpose) \(issuer)", key: secret))
    }
}

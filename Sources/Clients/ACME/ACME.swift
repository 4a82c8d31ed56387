// # ACME: a client that orders certificates (RFC 8555)
//
// ```
//   register ──▶ account        order ──▶ authorisation ──▶ HTTP-01 ──▶ finalise ──▶ chain
// ```
//
// `AcmeClient` makes one attempt, and leaves pauses between attempts to its caller. It serves no challenge: the web server
// answers every token with the thumbprint of the account's key. `AcmeLink` is its network and clock, which tests replace.
import Foundation

/// Why an attempt has failed. It never holds a key.
package struct AcmeError: Error, Hashable, Sendable {
    package enum Kind: Sendable {
        /// No usable answer came, or the service is out of order.
        case unreachable
        case refused
        case rateLimited
        /// The service could not fetch the answer to its challenge.
        case challengeFailed
        /// The service has forgotten or deactivated the account, so the caller must register again.
        case accountUnknown
    }

    package var kind: Kind
    /// The service's own words, if it has answered.
    package var detail: String
    /// The pause that the service has asked for.
    package var retryAfterSeconds: Int?

    package init(_ kind: Kind, _ detail: String, retryAfterSeconds: Int? = nil) {
        self.kind = kind
        self.detail = detail
        self.retryAfterSeconds = retryAfterSeconds
    }
}

/// Binds a new account to one that the customer has with the service (RFC 8555, 7.3.4).
package struct ExternalAccount: Sendable {
    let id: String
    let key: [UInt8]

    /// Returns nil unless the key is in base64 or base64url.
    package init?(id: String, key: String) {
        var text = String(key.filter { !$0.isWhitespace && $0 != "=" }.map { $0 == "-" ? "+" : $0 == "_" ? "/" : $0 })
        text += String(repeating: "=", count: -text.utf8.count & 3)
        guard let bytes = Data(base64Encoded: text), (1...1_024).contains(bytes.count) else { return nil }
        self.id = id
        self.key = Array(bytes)
    }
}

extension Sequence<UInt8> {
    var base64URL: String {
        String(Data(self).base64EncodedString().prefix { $0 != "=" }.map { $0 == "+" ? "-" : $0 == "/" ? "_" : $0 })
    }
}

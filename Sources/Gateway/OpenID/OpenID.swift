// # OpenID: a client of an OpenID Connect provider
//
// It speaks the code flow with PKCE, for a client with a secret.
//
//     SignOnRequest ─► authorizationURL ─► the browser and the provider ─► a code ─► redeem ─► IDToken
//
// - `OpenIDClient` makes the calls. All other types only read and judge bytes.
// - `ProviderMetadata` is the discovery document, and `KeySet` has the provider's public keys.
// - An `IDToken` exists only if its signature, issuer, audience, nonce and times are right.
//
// The caller decides whom to admit, and remembers used requests. No error here contains a secret, a code or a token.

/// The reason why a provider cannot be used, or why a sign-on does not count.
package struct OpenIDError: Error, Sendable, CustomStringConvertible {
    package enum Kind: Sendable {
        /// The provider cannot be reached, or the settings are wrong.
        case provider
        /// The code or the ID token is not valid.
        case refused
    }

    package let kind: Kind
    /// The setting that an admin should check.
    package let field: String
    package let description: String

    static func provider(_ description: String, field: String = "issuer") -> OpenIDError {
        OpenIDError(kind: .provider, field: field, description: description)
    }

    static func refused(_ description: String) -> OpenIDError {
        OpenIDError(kind: .refused, field: "code", description: description)
    }
}

extension String {
    /// A provider's text, made fit for one line of a message.
    var quotable: String {
        let visible: [UInt8] = utf8.prefix(200).filter { (byte: UInt8) -> Bool in byte >= 0x20 && byte < 0x7F }
        return String(decoding: visible, as: UTF8.self)
    }
}

import OpenID

/// The parsers of a provider's answers, and of the secret that a stranger's browser brings back.
extension FuzzTarget {
    static let signOn = [FuzzTarget(name: "sign-on", mutations: 5_000) { bytes in try readAsProviderAnswers(bytes) }]

    private static func readAsProviderAnswers(_ bytes: [UInt8]) throws {
        let issuer = "https://id.example.org"
        let expected = IDToken.Expectation(issuer: issuer, clientID: "megam", nonce: "once", nowSeconds: 1_000)
        if let metadata = try? ProviderMetadata(json: bytes, of: issuer) {
            try expect(metadata.issuer.hasPrefix(issuer), "a discovery document is of its issuer")
            try expect(metadata.authorizationEndpoint.lowercased().hasPrefix("https:"), "a browser is sent to https")
        }
        if let token = try? IDToken(verifiedClaims: bytes, expecting: expected) {
            try expect(!token.subject.isEmpty, "a token has a subject")
            _ = token.groups(in: "groups")
            _ = token.groups(in: "realm_access.roles")
        }
        let text = String(decoding: bytes, as: UTF8.self)
        if let request = SignOnRequest(secret: text, issuer: issuer, nowSeconds: 1_000) {
            try expect(request.expiresAtSeconds > 1_000, "an expired attempt is refused")
        }
        // A set of keys, and on the next line a token. The corpus has no right signature.
        let lines = bytes.split(separator: UInt8(ascii: "\n"), maxSplits: 1)
        guard lines.count == 2, let keys = try? KeySet(json: Array(lines[0])) else { return }
        let token = try? IDToken(String(decoding: lines[1], as: UTF8.self), signedBy: keys, expecting: expected)
        try expect(token == nil, "a token without a right signature is refused")
    }
}

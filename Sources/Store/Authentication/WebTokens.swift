import Foundation
import WebSignatures

/// Issues and verifies JSON Web Tokens (RFC 7519) with etcd's claims: `username`, `revision` and `exp`.
package struct WebTokens: Sendable {
    private struct Header: Codable {
        var alg: String
        var typ: String?
    }

    private struct IssuedClaims: Encodable {
        var exp: Int64
        var revision: UInt64
        var username: String
    }

    /// Other issuers may write any number as a fraction, as JSON allows.
    private struct Claims: Decodable {
        var exp: Double?
        var nbf: Double?
        var revision: Double
        var username: String
    }

    private let key: SigningKey
    private let lifetime: Duration

    package init(key: SigningKey, lifetime: Duration) {
        self.key = key
        self.lifetime = lifetime
    }

    /// Returns a token, or nil if this member has only a public key.
    package func issue(user: String, revision: UInt64) -> String? {
        let expiry = Date().timeIntervalSince1970 + lifetime / .seconds(1)
        let encoder = JSONEncoder()
        encoder.outputFormatting = .sortedKeys
        guard let header = try? encoder.encode(Header(alg: key.method.rawValue, typ: "JWT")),
            let claims = try? encoder.encode(
                IssuedClaims(exp: Self.seconds(expiry), revision: revision, username: user))
        else { return nil }
        return sign(header: Array(header), claims: Array(claims))
    }

    /// Joins any header and claims into a signed token.
    package func sign(header: [UInt8], claims: [UInt8]) -> String? {
        let signed = Base64URL.text(header) + "." + Base64URL.text(claims)
        return key.sign(Array(signed.utf8)).map { signed + "." + Base64URL.text($0) }
    }

    /// Checks the signature first and by the configured method, so that no stranger's JSON is ever parsed.
    func holder(of token: [UInt8]) -> TokenHolder? {
        let parts = token.split(separator: UInt8(ascii: "."), maxSplits: 3, omittingEmptySubsequences: false)
        guard parts.count == 3, let signature = Base64URL.bytes(parts[2]),
            key.verify(signature, of: Array(token[..<parts[1].endIndex])),
            Self.decode(Header.self, parts[0])?.alg == key.method.rawValue,
            let claims = Self.decode(Claims.self, parts[1]),
            let revision = UInt64(exactly: claims.revision.rounded(.down)),
            (claims.nbf ?? 0) <= Date().timeIntervalSince1970
        else { return nil }
        return TokenHolder(
            user: claims.username, revision: revision, expiresAtSeconds: claims.exp.map(Self.seconds) ?? .max)
    }

    private static func decode<Value: Decodable>(_ type: Value.Type, _ part: ArraySlice<UInt8>) -> Value? {
        Base64URL.bytes(part).flatMap { try? JSONDecoder().decode(type, from: Data($0)) }
    }

    private static func seconds(_ time: Double) -> Int64 {
        Int64(exactly: time.rounded(.down)) ?? (time > 0 ? .max : 0)
    }
}

import Foundation
import WebSignatures

/// The claims of an ID token that has passed the checks of OpenID Connect Core 1.0, section 3.1.3.7.
package struct IDToken: Sendable {
    /// The values that a token must have.
    package struct Expectation: Sendable {
        let issuer: String
        let clientID: String
        let nonce: String
        let nowSeconds: Double
        /// The audiences that a token may name beside the client.
        let audiences: [String]

        package init(issuer: String, clientID: String, nonce: String, nowSeconds: Double, audiences: [String] = []) {
            self.audiences = audiences
            self.issuer = issuer
            self.clientID = clientID
            self.nonce = nonce
            self.nowSeconds = nowSeconds
        }
    }

    private struct Header: Decodable {
        var alg: String
        var kid: String?
        var crit: [String]?
    }

    /// The provider's clock may differ by this much.
    private static let skewSeconds: Double = 60

    /// With the issuer, it names the person for good.
    package let subject: String
    private var claims: ClaimValue

    /// Verifies a token. Its claims are parsed only after its signature has proved right.
    package init(_ token: String, signedBy keys: KeySet, expecting expected: Expectation) throws {
        let bytes = Array(token.utf8)
        let parts = bytes.split(separator: UInt8(ascii: "."), maxSplits: 3, omittingEmptySubsequences: false)
        guard parts.count == 3, let head = Base64URL.bytes(parts[0]), let payload = Base64URL.bytes(parts[1]),
            let signature = Base64URL.bytes(parts[2]), head.count <= 16 << 10,
            let header = try? JSONDecoder().decode(Header.self, from: Data(head)), header.crit == nil
        else { throw OpenIDError.refused("the ID token is no signed JWT of a known form") }
        // With a shared secret, anybody who knows the public key or the client secret could make a token.
        guard let method = SigningMethod(rawValue: header.alg), !method.hasSharedSecret else {
            throw OpenIDError.refused("the ID token has the algorithm \(header.alg.quotable), and needs a public key's")
        }
        let signed = Array(bytes[..<parts[1].endIndex])
        guard keys.hasSigned(signed, with: signature, by: method, keyID: header.kid) else {
            throw OpenIDError.refused("the ID token's signature fits no key of the provider")
        }
        try self.init(verifiedClaims: payload, expecting: expected)
    }

    /// Checks the claims of a token whose signature is right.
    package init(verifiedClaims json: [UInt8], expecting expected: Expectation) throws {
        let claims: ClaimValue = (try? JSONDecoder().decode(ClaimValue.self, from: Data(json))) ?? .other
        try Self.checkParties(of: claims, expected)
        try Self.checkTimes(of: claims, now: expected.nowSeconds)
        guard claims["nonce"]?.asText == expected.nonce else {
            throw OpenIDError.refused("the ID token has the nonce of another sign-on")
        }
        // A subject is ASCII, so a database cannot take two of them for the same.
        guard let subject = claims["sub"]?.asText, (1...255).contains(subject.utf8.count),
            subject.utf8.allSatisfy({ (byte: UInt8) -> Bool in byte >= 0x20 && byte < 0x7F })
        else { throw OpenIDError.refused("the ID token names no subject") }
        self.subject = subject
        self.claims = claims
    }

    private static func checkParties(of claims: ClaimValue, _ expected: Expectation) throws {
        let issuer: String = claims["iss"]?.asText ?? ""
        // Google documents this second spelling of its issuer.
        let isGoogle = issuer == "accounts.google.com" && expected.issuer == "https://accounts.google.com"
        guard issuer == expected.issuer || isGoogle else {
            throw OpenIDError.refused("the ID token has another issuer")
        }
        let audience: [String] = claims["aud"]?.asTexts ?? []
        var holder: String? = claims["azp"]?.asText
        if holder == nil, audience.count == 1 { holder = audience.first }
        guard audience.contains(expected.clientID), holder == expected.clientID else {
            throw OpenIDError.refused("the ID token has another audience than this client")
        }
        for other in audience where other != expected.clientID && !expected.audiences.contains(other) {
            throw OpenIDError.refused(
                "the ID token also has the audience \(other.quotable), which an admin can trust by --audience")
        }
    }

    private static func checkTimes(of claims: ClaimValue, now: Double) throws {
        guard let expiry = claims["exp"]?.asNumber, expiry > now - skewSeconds else {
            throw OpenIDError.refused("the ID token has expired, or a clock is wrong")
        }
        guard claims["iat"]?.asNumber != nil else { throw OpenIDError.refused("the ID token has no time of issue") }
        for name in ["iat", "nbf"] {
            guard let start = claims[name]?.asNumber, start > now + skewSeconds else { continue }
            throw OpenIDError.refused("the ID token is not valid yet, so a clock is wrong")
        }
    }

    var hasEmail: Bool { claims["email"] != nil }

    /// Whether it has a claim, or says that the claim was left out for its size.
    func mentions(_ claim: String) -> Bool {
        value(of: claim) != nil || claims["_claim_names"]?[claim] != nil
    }

    /// Adds the claims of a UserInfo answer that the token lacks (OpenID Connect Core 1.0, section 5.3.2).
    mutating func add(userInfo: ClaimValue) throws {
        guard userInfo["sub"]?.asText == subject, case .object(var more) = userInfo, case .object(var own) = claims
        else {
            throw OpenIDError.refused("the provider's UserInfo describes another subject than the ID token")
        }
        // A proof in UserInfo says nothing about the token's email, nor the reverse.
        for name in ["email", "email_verified", "xms_edov"] {
            if hasEmail { more[name] = nil } else { own[name] = nil }
        }
        claims = .object(own.merging(more) { fromToken, _ in fromToken })
    }

    private func value(of claim: String) -> ClaimValue? {
        claims[claim] ?? claim.split(separator: ".").reduce(claims as ClaimValue?) { $0?[String($1)] }
    }

    /// The person's full name.
    package var name: String? { claims["name"]?.asText }

    /// The email, if the provider says that it is verified. Entra says so by the optional claim `xms_edov`.
    package var provedEmail: String? {
        let isProved = claims["email_verified"]?.isTrue == true || claims["xms_edov"]?.isTrue == true
        return isProved ? claims["email"]?.asText : nil
    }

    /// A name by which others may recognise the person. It proves nothing.
    package var claimedLogin: String? { claims["preferred_username"]?.asText ?? claims["email"]?.asText }

    /// Returns the texts of a claim. Dots in its name lead into nested objects, unless a claim has that whole name.
    ///
    /// - Returns: nil if the provider has left the claim out for its size, as Entra does beyond 200 groups.
    package func groups(in claim: String) -> [String]? {
        if claims[claim] == nil, claims["_claim_names"]?[claim] != nil { return nil }
        return value(of: claim)?.asTexts ?? []
    }
}

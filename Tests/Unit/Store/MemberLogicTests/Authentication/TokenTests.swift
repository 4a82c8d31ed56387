import Foundation
import Testing
import WebSignatures

@testable import Authentication

extension TokenCache {
    fileprivate mutating func user(_ token: String, atSecond second: Int64 = 0) -> String? {
        Array(token.utf8).withUnsafeBytes { holder(of: $0, now: second * 1_000_000_000)?.user }
    }
}

@Suite struct SimpleTokenTests {
    private let tokens = SimpleTokens(lifetime: .seconds(10), capacity: 100)

    private func logIn(_ user: String, index: UInt64 = 7, nanosecond: Int64 = 0) -> String {
        let secret = TokenSecret()
        tokens.learn(digest: secret.digest, user: user, revision: 1, index: index, now: nanosecond)
        return secret.token(index: index)
    }

    @Test func onlyTheExactTokenIsAccepted() {
        var cache = TokenCache(.simple(tokens))
        let token = logIn("ada")
        #expect(cache.user(token) == "ada" && cache.user("Bearer " + token) == "ada")
        let letters = token.prefix(16)
        for wrong in ["", "Bearer ", "\(letters)", "\(letters).8", "\(letters).07", "\(letters).+7", "x" + token] {
            #expect(cache.user(wrong) == nil)
        }
        #expect(cache.user(TokenSecret().token(index: 7)) == nil)
    }

    @Test func aTokenLapsesWhenNoLoopUsesIt() {
        var first = TokenCache(.simple(tokens))
        var second = TokenCache(.simple(tokens))
        let token = logIn("ada")
        #expect(first.user(token, atSecond: 9) == "ada")
        #expect(second.user(token, atSecond: 18) == "ada")
        #expect(first.user(token, atSecond: 27) == "ada")
        #expect(second.user(token, atSecond: 37) == nil)
    }

    @Test func tableAndCacheAreBounded() {
        var cache = TokenCache(.simple(tokens), capacityBytes: 2000)
        let all = (1...1000).map { logIn("ada", nanosecond: $0) }
        let valid = all.filter { cache.user($0) != nil }
        #expect((75...100).contains(valid.count) && valid == all.suffix(valid.count))
        #expect(cache.heldBytes <= 2000)
    }
}

/// The end-to-end tests exchange tokens of every method with etcd.
@Suite struct WebTokenTests {
    private static func tokens(_ secret: String) throws -> WebTokens {
        WebTokens(key: try SigningKey(.hs256, privateKey: Array(secret.utf8), publicKey: nil), lifetime: .seconds(60))
    }

    private func user(header: String = #"{"alg":"HS256"}"#, _ claims: String) throws -> String? {
        let tokens = try Self.tokens("secret")
        var cache = TokenCache(.web(tokens))
        return cache.user(try #require(tokens.sign(header: Array(header.utf8), claims: Array(claims.utf8))))
    }

    @Test func anIssuedTokenNamesItsUserAndRevision() throws {
        let tokens = try Self.tokens("secret")
        let token = try #require(tokens.issue(user: "a\"da", revision: 12))
        let holder = try #require(tokens.holder(of: Array(token.utf8)))
        #expect(holder.user == "a\"da" && holder.revision == 12)
        #expect(try Self.tokens("other").holder(of: Array(token.utf8)) == nil)
    }

    @Test func aCachedSignatureDoesNotVouchForOtherClaims() throws {
        let tokens = try Self.tokens("secret")
        var cache = TokenCache(.web(tokens))
        let ada = try #require(tokens.issue(user: "ada", revision: 1)).split(separator: ".")
        let bob = try #require(tokens.issue(user: "bob", revision: 1)).split(separator: ".")
        #expect(cache.user(ada.joined(separator: ".")) == "ada")
        #expect(cache.user([ada[0], bob[1], ada[2]].joined(separator: ".")) == nil)
    }

    @Test(arguments: [
        #"{"revision":1}"#, #"{"username":"ada"}"#, #"{"username":7,"revision":1}"#, "[]", "",
        #"{"username":"ada","revision":-1}"#, #"{"username":"ada","revision":1e300}"#,
        #"{"username":"ada","revision":1,"exp":1}"#, #"{"username":"ada","revision":1,"exp":-1e300}"#,
        #"{"username":"ada","revision":1,"nbf":1e300}"#,
    ])
    func unusableClaimsAreRefused(_ claims: String) throws { #expect(try user(claims) == nil) }

    @Test func theHeaderMustNameTheConfiguredMethod() throws {
        let claims = #"{"username":"ada","revision":1,"exp":1e300}"#
        #expect(try user(claims) == "ada")
        #expect(try user(header: #"{"alg":"none"}"#, claims) == nil)
    }

    @Test(arguments: SigningMethod.allCases) func aMissingOrUnreadableKeyIsAnError(_ method: SigningMethod) {
        #expect(throws: SigningKeyError.self) { try SigningKey(method, privateKey: nil, publicKey: nil) }
        #expect(throws: SigningKeyError.self) { try SigningKey(method, privateKey: [], publicKey: nil) }
        #expect(throws: SigningKeyError.self) { try SigningKey(method, privateKey: nil, publicKey: [1, 2]) }
    }

    @Test(arguments: 0..<8) func base64AgreesWithFoundation(_ count: Int) {
        let bytes = (0..<count).map { UInt8(255 - 2 * $0) }
        let expected = Data(bytes).base64EncodedString().replacing("+", with: "-").replacing("/", with: "_")
        #expect(Base64URL.text(bytes) == expected.filter { $0 != "=" })
        #expect(Base64URL.bytes(Array(Base64URL.text(bytes).utf8)[...]) == bytes)
    }

    /// The example is that of RFC 7515, appendix C.
    @Test func base64HasOneSpelling() {
        #expect(Base64URL.text([3, 236, 255, 224, 193]) == "A-z_4ME")
        for other in ["A+z/4ME", "A-z_4ME=", "A-z_4MF", "A-z_4", "A-z_\n4ME", "A-z_4Mé"] {
            #expect(Base64URL.bytes(Array(other.utf8)[...]) == nil, "\(other)")
        }
    }
}

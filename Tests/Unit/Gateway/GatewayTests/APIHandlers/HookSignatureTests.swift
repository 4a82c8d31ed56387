import Deployments
import Digests
import Foundation
import Testing

@testable import APIHandlers

@Suite struct HookSignatureTests {
    // Test case 2 of RFC 4231.
    private static let secret = "Jefe"
    private static let body = Array("what do ya want for nothing?".utf8)
    private static let digest = "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843"

    private func accepts(_ headers: [String: String], body: [UInt8], secret: String) -> Bool {
        HookSignature(headers: headers)?.isValid(for: body, secret: secret) ?? false
    }

    @Test func eachForgesProofHoldsOnlyForItsSecret() {
        let proofs: [[String: String]] = [
            ["x-hub-signature-256": "sha256=\(Self.digest)"], ["x-gitea-signature": Self.digest],
            ["x-forgejo-signature": Self.digest.uppercased()], ["x-gitlab-token": Self.secret],
        ]
        for headers in proofs {
            #expect(accepts(headers, body: Self.body, secret: Self.secret))
            #expect(!accepts(headers, body: Self.body, secret: "Jeff"))
        }
    }

    @Test func gitLabsSigningTokenSignsTheIdTheTimeAndTheBody() throws {
        let token = try #require(GitHook(url: "", secret: Self.secret).signingToken?.trimmingPrefix("whsec_"))
        let key = Array(try #require(Data(base64Encoded: String(token))))
        let proof = Data(Digest.hmacSHA256(of: Array("7.1700000000.".utf8) + Self.body, key: key)).base64EncodedString()
        var headers = [
            "webhook-id": "7", "webhook-timestamp": "1700000000", "webhook-signature": "v1,AAAA v1,\(proof)",
        ]
        #expect(key.count == 32)
        #expect(accepts(headers, body: Self.body, secret: Self.secret))
        #expect(!accepts(headers, body: Self.body, secret: "Jeff"))
        headers["webhook-id"] = "8"
        #expect(!accepts(headers, body: Self.body, secret: Self.secret))
    }

    @Test func aSignatureHoldsOnlyWholeAndForItsBody() {
        #expect(!accepts(["x-gitea-signature": Self.digest], body: Self.body + [0], secret: Self.secret))
        let wrong: [[String: String]] = [
            [:], ["x-hub-signature-256": Self.digest], ["x-hub-signature-256": "sha256="], ["x-gitlab-token": ""],
            ["x-gitea-signature": String(Self.digest.dropLast())], ["x-gitea-signature": Self.secret],
        ]
        for headers in wrong { #expect(!accepts(headers, body: Self.body, secret: Self.secret)) }
    }

    @Test func anEmptySecretAcceptsNothing() {
        let ofNothing = "b613679a0814d9ec772f95d778c35fc5ff1697c493715653c6c712144292c5ad"
        #expect(!accepts(["x-gitea-signature": ofNothing, "x-gitlab-token": ""], body: [], secret: ""))
    }
}

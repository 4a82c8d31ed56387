import Deployments
import Digests
import Foundation

/// The proof, in the headers of a webhook's call, that its sender knows the secret.
struct HookSignature {
    /// The hexadecimal HMAC-SHA256 of the body, as GitHub, Gitea and Forgejo send it.
    private var digests: [String] = []
    /// GitLab sends the secret itself.
    private let token: String?
    /// With a signing token, it signs this prefix and the body, as Standard Webhooks describes.
    private var signed: (prefix: String, signatures: [String])?

    /// Returns nil for a call without any proof.
    ///
    /// - Parameter headers: by their names in lower case.
    init?(headers: [String: String]) {
        token = headers["x-gitlab-token"]
        let prefix = "sha256="
        if let text = headers["x-hub-signature-256"], text.hasPrefix(prefix) {
            digests.append(text.dropFirst(prefix.count).lowercased())
        }
        for name in ["x-gitea-signature", "x-forgejo-signature"] {
            if let text = headers[name] { digests.append(text.lowercased()) }
        }
        if let id = headers["webhook-id"], let time = headers["webhook-timestamp"],
            let all = headers["webhook-signature"]
        {
            signed = ("\(id).\(time).", all.split(separator: " ").prefix(10).map(String.init))
        }
        if token == nil, digests.isEmpty, signed == nil { return nil }
    }

    /// Anybody can sign with an empty secret, so that proves nothing.
    func isValid(for body: [UInt8], secret: String) -> Bool {
        guard !secret.isEmpty else { return false }
        if let token, Digest.isEqualInConstantTime(token, secret) { return true }
        if let signed {
            let proof = Digest.hmacSHA256(of: Array(signed.prefix.utf8) + body, key: GitHook.signingKey(of: secret))
            let expected = "v1," + Data(proof).base64EncodedString()
            if signed.signatures.contains(where: { Digest.isEqualInConstantTime($0, expected) }) { return true }
        }
        guard !digests.isEmpty else { return false }
        let expected: String = Digest.hmacSHA256(of: body, key: Array(secret.utf8)).hexadecimal
        return digests.contains { Digest.isEqualInConstantTime($0, expected) }
    }
}

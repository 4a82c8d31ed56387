import Digests

/// The proof, in the headers of a webhook's call, that its sender knows the secret.
struct HookSignature {
    /// The hexadecimal HMAC-SHA256 of the body, as GitHub, Gitea and Forgejo send it.
    private var digests: [String] = []
    /// GitLab sends the secret itself.
    private let token: String?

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
        if token == nil, digests.isEmpty { return nil }
    }

    /// Anybody can sign with an empty secret, so that proves nothing.
    func isValid(for body: [UInt8], secret: String) -> Bool {
        guard !secret.isEmpty else { return false }
        if let token, Digest.isEqualInConstantTime(token, secret) { return true }
        guard !digests.isEmpty else { return false }
        let expected: String = Digest.hmacSHA256(of: body, key: Array(secret.utf8)).hexadecimal
        return digests.contains { Digest.isEqualInConstantTime($0, expected) }
    }
}

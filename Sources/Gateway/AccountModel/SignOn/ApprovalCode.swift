import Digests

/// The code that a terminal shows, and that a person types on the web UI to let that terminal in.
///
/// It has 70 bits of the digest of a secret that only the terminal knows. So the gateway stores nothing until a person
/// approves, and somebody who sees the code cannot take the session. Two further characters reveal a typing mistake.
package struct ApprovalCode: Hashable, Sendable, CustomStringConvertible {
    private static let length = 14

    /// The code without its check.
    package let body: String

    package init(ofSecret secret: String) { body = String(Self.hashed(secret).prefix(Self.length)) }

    /// Returns nil for a mistyped code.
    package init?(typed: String) {
        let plain = Base32.plain(typed)
        let body = String(plain.prefix(Self.length))
        guard body.count == Self.length, plain == Self.checked(body) else { return nil }
        self.body = body
    }

    package var description: String { Base32.grouped(Self.checked(body)) }

    private static func checked(_ body: String) -> String { body + String(hashed(body).prefix(2)) }

    private static func hashed(_ text: String) -> String { Base32.text(Digest.sha256(Array(text.utf8))) }
}

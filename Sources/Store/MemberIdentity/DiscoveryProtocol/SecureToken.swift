import Certificates

/// The token of a secure cluster. It has the form of any other, so every service takes it.
///
/// Its mark keeps a URL that has lost its fragment from founding an open cluster. The rest follows from the secret and
/// the size, so a machine notices a changed fragment before it registers.
package enum SecureToken {
    private static let mark = "5ec0de00"

    package static func make(secret: SecretKey, size: Int) -> String {
        mark + secret.derived(for: "discovery token of size \(size)").text.prefix(32 - mark.count)
    }

    /// Returns the token of a discovery URL if it is a secure cluster's.
    package static func find(in url: String) -> String? {
        guard let token = url.prefix(while: { $0 != "?" }).split(separator: "/").last else { return nil }
        return DiscoveryProtocol.isToken(token) && token.hasPrefix(mark) ? String(token) : nil
    }
}

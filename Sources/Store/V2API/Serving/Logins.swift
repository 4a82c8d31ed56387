import Digests
import Synchronization

/// The tokens that passwords have earned. HTTP Basic sends the password with each request, and a login costs a bcrypt.
///
/// The store voids a token when its user or password changes, so an old password opens nothing.
final class Logins: Sendable {
    /// Past this limit the table starts over.
    private static let mostTokens = 4096

    private let tokens = Mutex<[[UInt8]: String]>([:])
    /// The table is keyed by digests, so that it keeps no password.
    private let salt = (0..<4).map { _ in String(UInt64.random(in: 0 ... .max), radix: 16) }.joined()

    subscript(user user: String, password password: String) -> String? {
        get {
            let key = key(user, password)
            return tokens.withLock { $0[key] }
        }
        set {
            let key = key(user, password)
            tokens.withLock { tokens in
                if newValue != nil, tokens.count >= Self.mostTokens { tokens.removeAll() }
                tokens[key] = newValue
            }
        }
    }

    private func key(_ user: String, _ password: String) -> [UInt8] {
        Digest.hmacSHA256(of: "\(user):\(password)", key: salt)
    }
}

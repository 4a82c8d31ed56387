import Authentication
import Foundation
import Logging
import Storage
import WebSignatures

/// A member's means to check passwords and tokens. All event loops share it.
package struct Authenticator: Sendable {
    package let tokens: TokenScheme
    package let logger: Logger
    package let hashing = HashingQueue { body in
        WorkerThread.run(name: "passwords") { @Sendable in
            WorkerThread.lowerOwnPriority()
            body()
        }
    }

    /// Reads and checks the keys of `--auth-token`.
    package init(_ settings: LoginSettings, logger: Logger) throws(SigningKeyError) {
        self.logger = logger
        switch settings.tokens {
        case .simple: tokens = .simple(SimpleTokens(lifetime: settings.tokenLifetime))
        case .none: tokens = .none
        case .jwt(let jwt):
            let key = try SigningKey(
                jwt.signMethod, privateKey: Self.read(jwt.privateKeyFile, option: "priv-key"),
                publicKey: Self.read(jwt.publicKeyFile, option: "pub-key"))
            tokens = .web(WebTokens(key: key, lifetime: jwt.lifetime))
        }
    }

    /// The error does not quote the path, because somebody may have written the key itself there.
    private static func read(_ path: String?, option: String) throws(SigningKeyError) -> [UInt8]? {
        guard let path else { return nil }
        guard let contents = FileManager.default.contents(atPath: path) else {
            throw SigningKeyError("cannot read the file of \(option); check its path and its permissions")
        }
        return Array(contents)
    }
}

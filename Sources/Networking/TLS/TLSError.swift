import COpenSSL

/// A file could not be used, or one side rejected the other. Trying again does not help.
public struct TLSError: Error, Hashable, CustomStringConvertible {
    /// The cause, for code and for the `reason` field of a log line.
    public enum Reason: String, Sendable {
        /// This side's own files or settings cannot be used.
        case unusableSettings = "unusable-settings"
        case unreadableRevocations = "unreadable-crl"
        /// The other side does not speak TLS.
        case plainText = "plain-text"
        case unsupportedVersion = "unsupported-version"
        case noSharedCipher = "no-shared-cipher"
        case missingCertificate = "missing-certificate"
        case expired
        case notYetValid = "not-yet-valid"
        case revoked
        case unknownAuthority = "unknown-authority"
        /// The certificate's key usage does not allow its role in this connection.
        case wrongUsage = "wrong-usage"
        /// The certificate has neither the dialled name nor an allowed one.
        case wrongName = "wrong-name"
        /// The certificate does not name the address from which the connection came.
        case wrongAddress = "wrong-address"
        /// The certificate has another fault, such as a weak key or a bad signature.
        case badCertificate = "bad-certificate"
        case timedOut = "timed-out"
        /// The other side closed the connection during the handshake.
        case closed
        /// The other side rejected this one, and sent an alert.
        case refusedByPeer = "refused-by-peer"
        /// Too many handshakes or name lookups wait already.
        case overloaded
        case protocolViolation = "protocol-violation"
    }

    public let reason: Reason
    public let description: String

    init(_ reason: Reason, _ text: String) {
        self.reason = reason
        description = text
    }

    /// An error in the settings. Appends the cause that OpenSSL has queued for this thread, and empties the queue.
    static func unusable(_ text: String) -> TLSError {
        let cause = ERR_reason_error_string(ERR_get_error())
        ERR_clear_error()
        return TLSError(.unusableSettings, cause.map { "\(text): \(String(cString: $0))" } ?? text)
    }

    /// The failure of a session that OpenSSL has queued for this thread. Empties the queue.
    static func queued() -> TLSError {
        let code = ERR_get_error()
        ERR_clear_error()
        let reason: Reason =
            switch ERR_GET_LIB(code) == ERR_LIB_SSL ? ERR_GET_REASON(code) : 0 {
            case SSL_R_UNSUPPORTED_PROTOCOL, SSL_R_VERSION_TOO_LOW: .unsupportedVersion
            case SSL_R_NO_SHARED_CIPHER: .noSharedCipher
            case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE: .missingCertificate
            case SSL_AD_REASON_OFFSET...: .refusedByPeer
            default: .protocolViolation
            }
        let cause = ERR_reason_error_string(code).map { ": \(String(cString: $0))" }
        return TLSError(reason, "TLS failed\(cause ?? "")")
    }
}

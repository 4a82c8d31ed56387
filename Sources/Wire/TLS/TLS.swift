/// TLS 1.2 and 1.3 for NIO channels, by the system's OpenSSL.
///
/// A ``TLSClient`` holds the trusted authorities and the client's own certificate, and puts a handler into a channel. A ``TLSServer`` does so
/// for accepted connections. OpenSSL is set up only when the first of them is made, so a process that speaks no TLS pays nothing for it.
import COpenSSL

/// A file could not be used, or one side rejected the other. Trying again does not help.
public struct TLSError: Error, CustomStringConvertible {
    public let description: String

    /// Appends the reason that OpenSSL has queued for this thread, unless one is given, and empties the queue.
    init(_ text: String, reason: UnsafePointer<CChar>? = nil) {
        let reason = reason ?? ERR_reason_error_string(ERR_get_error())
        ERR_clear_error()
        description = reason.map { "\(text): \(String(cString: $0))" } ?? text
    }
}

/// Reads a certificate chain and its key from PEM files.
func loadIdentity(_ identity: (certificate: String, key: String), into context: OpaquePointer) throws(TLSError) {
    // OpenSSL would otherwise ask for a pass phrase on the terminal.
    SSL_CTX_set_default_passwd_cb(context) { _, _, _, _ in 0 }
    guard SSL_CTX_use_certificate_chain_file(context, identity.certificate) == 1 else {
        throw TLSError("cannot read the certificate in \(identity.certificate)")
    }
    guard SSL_CTX_use_PrivateKey_file(context, identity.key, X509_FILETYPE_PEM) == 1,
        SSL_CTX_check_private_key(context) == 1
    else { throw TLSError("cannot use the key in \(identity.key)") }
}

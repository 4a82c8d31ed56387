import COpenSSL
import NIOCore

/// Accepts TLS connections with one certificate. It asks for none from the clients.
///
/// `@unchecked Sendable`: the context does not change after `init`, and OpenSSL lets threads share such a context.
public final class TLSServer: @unchecked Sendable {
    private let context: OpaquePointer

    /// - Parameter identity: the PEM files of the certificate chain and of its key, which has no pass phrase.
    public init(identity: (certificate: String, key: String)) throws(TLSError) {
        guard let context = SSL_CTX_new(TLS_server_method()) else { throw TLSError("cannot set up TLS") }
        self.context = context
        SSL_CTX_ctrl(context, SSL_CTRL_SET_MIN_PROTO_VERSION, Int(TLS1_2_VERSION), nil)
        // TLS 1.2 also has ciphers without forward secrecy.
        SSL_CTX_set_cipher_list(context, "ECDHE+AESGCM:ECDHE+CHACHA20")
        try loadIdentity(identity, into: context)
    }

    deinit { SSL_CTX_free(context) }

    /// Adds TLS at the end of the channel's pipeline. Call it on the channel's event loop.
    public func secure(_ channel: any Channel) throws {
        guard let session = SSL_new(context) else { throw TLSError("cannot set up TLS") }
        SSL_set_accept_state(session)
        try channel.pipeline.syncOperations.addHandler(TLSHandler(owning: session) { _ in })
    }
}

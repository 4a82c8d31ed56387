import COpenSSL
import NIOCore

/// Makes TLS connections that share their trust and their certificate.
///
/// `@unchecked Sendable`: the context does not change after `init`, and OpenSSL lets threads share such a context.
public final class TLSClient: @unchecked Sendable {
    private let context: OpaquePointer

    /// All files are PEM.
    /// - Parameters:
    ///   - authorities: the certificates to trust; nil for those of the system.
    ///   - identity: the client's certificate chain and its key, which has no pass phrase.
    ///   - verifies: false accepts any server.
    public init(
        authorities: String? = nil, identity: (certificate: String, key: String)? = nil, verifies: Bool = true
    ) throws(TLSError) {
        guard let context = SSL_CTX_new(TLS_client_method()) else { throw TLSError("cannot set up TLS") }
        self.context = context
        SSL_CTX_ctrl(context, SSL_CTRL_SET_MIN_PROTO_VERSION, Int(TLS1_2_VERSION), nil)
        SSL_CTX_set_verify(context, verifies ? SSL_VERIFY_PEER : SSL_VERIFY_NONE, nil)
        if let authorities {
            guard SSL_CTX_load_verify_locations(context, authorities, nil) == 1 else {
                throw TLSError("cannot read the authorities in \(authorities)")
            }
        } else {
            SSL_CTX_set_default_verify_paths(context)
        }
        if let identity { try loadIdentity(identity, into: context) }
    }

    deinit { SSL_CTX_free(context) }

    /// Adds TLS at the end of the channel's pipeline. Call it on the channel's event loop.
    /// - Parameters:
    ///   - host: the name or address that the server's certificate must carry.
    ///   - offersHTTP2: whether `h2` is offered by ALPN.
    ///   - onFailure: gets the error that also goes down the pipeline, before the channel is closed.
    public func secure(
        _ channel: any Channel, host: String, offersHTTP2: Bool = false,
        onFailure: @escaping (TLSError) -> Void = { _ in }
    ) throws {
        guard let session = SSL_new(context) else { throw TLSError("cannot set up TLS") }
        SSL_set_connect_state(session)
        let handler = TLSHandler(owning: session, onFailure: onFailure)
        if X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(session), host) != 1 {
            // An empty name would switch the check off.
            guard !host.isEmpty, SSL_set1_host(session, host) == 1 else { throw TLSError("cannot verify \"\(host)\"") }
            var name = Array(host.utf8CString)
            SSL_ctrl(session, SSL_CTRL_SET_TLSEXT_HOSTNAME, Int(TLSEXT_NAMETYPE_host_name), &name)
        }
        if offersHTTP2 { SSL_set_alpn_protos(session, "\u{2}h2", 3) }
        try channel.pipeline.syncOperations.addHandler(handler)
    }
}

import COpenSSL
import Certificates

/// The settings of either side, in one form.
struct TLSRules: Sendable {
    var isServer: Bool
    var keyPair: TLSKeyPair?
    var verifiesPeer: Bool
    var authoritiesFile: String?
    var revocationsFile: String?
    var allowedNames: TLSAllowedNames
    var protocols: TLSProtocols
    /// Follows OpenSSL's habits, as curl does, and not Go's: a certificate without DNS names is valid for its common
    /// name, and our own chain is completed from the authorities.
    var isLenient = false
    var allowsAnonymousPeers = false
    var identityRule: IdentityRule?
    /// Authorities that are in no file.
    var authoritiesPEM: String?
}

/// OpenSSL's context for one version of the files.
///
/// `@unchecked Sendable`: the context does not change after `init`, and OpenSSL lets threads share such a context.
final class TLSContext: @unchecked Sendable {
    let pointer: OpaquePointer
    let rules: TLSRules
    let revocations: Revocations
    /// The identity in this side's own certificate.
    let ownIdentity: Identity?
    /// The rule that applies with this key pair.
    let identityRule: IdentityRule?
    /// The fingerprints of the trusted authorities' keys.
    let anchors: Set<[UInt8]>

    /// More names than this would not fit into a handshake.
    private static let maxAnnouncedAuthorities = 64

    init(
        _ rules: TLSRules, keyPair: LoadedKeyPair?, authorities: Certificates?, revocations: Revocations
    ) throws(TLSError) {
        ERR_clear_error()
        guard let pointer = SSL_CTX_new(rules.isServer ? TLS_server_method() : TLS_client_method()) else {
            throw .unusable("cannot set up TLS")
        }
        self.pointer = pointer
        self.rules = rules
        self.revocations = revocations
        ownIdentity = keyPair?.holder
        // The system's authorities know nothing of a cluster, so a rule would let their certificates pass for any host.
        let lacksIdentity = ownIdentity == nil || authorities == nil
        identityRule = rules.identityRule?.holders == .store && lacksIdentity ? nil : rules.identityRule
        anchors = Set(authorities?.all.map(keyFingerprint) ?? [])
        guard identityRule == nil || authorities != nil else {
            throw TLSError(.unusableSettings, "identities need the file of the cluster's authorities")
        }

        // A resumed session skips the checks, and so would outlive a revocation or a change of authority.
        SSL_CTX_set_options(pointer, COpenSSL_OP_NO_TICKET | COpenSSL_OP_NO_RENEGOTIATION)
        SSL_CTX_ctrl(pointer, SSL_CTRL_SET_SESS_CACHE_MODE, Int(SSL_SESS_CACHE_OFF), nil)
        SSL_CTX_set_num_tickets(pointer, 0)
        // An idle connection would otherwise keep two buffers of 17 KB.
        SSL_CTX_ctrl(pointer, SSL_CTRL_MODE, Int(SSL_MODE_RELEASE_BUFFERS), nil)
        if !rules.isLenient { SSL_CTX_ctrl(pointer, SSL_CTRL_MODE, Int(SSL_MODE_NO_AUTO_CHAIN), nil) }

        try restrictProtocols()
        guard keyPair?.install(in: pointer) ?? true else { throw .unusable("cannot use the certificate") }
        if rules.verifiesPeer { try trust(authorities) }
        if rules.isServer { answerALPN() }
    }

    deinit { SSL_CTX_free(pointer) }

    private func restrictProtocols() throws(TLSError) {
        let protocols = rules.protocols
        let suites = protocols.cipherSuites.compactMap(\.openSSLName)
        let minimum = suites.isEmpty && !protocols.cipherSuites.isEmpty ? .tls13 : protocols.minimumVersion
        let maximum = protocols.maximumVersion ?? .tls13
        guard minimum <= maximum else {
            throw TLSError(.unusableSettings, "the TLS versions and cipher suites leave no way to connect")
        }
        func number(_ version: TLSVersion) -> Int { Int(version == .tls12 ? TLS1_2_VERSION : TLS1_3_VERSION) }
        SSL_CTX_ctrl(pointer, SSL_CTRL_SET_MIN_PROTO_VERSION, number(minimum), nil)
        SSL_CTX_ctrl(pointer, SSL_CTRL_SET_MAX_PROTO_VERSION, number(maximum), nil)
        // OpenSSL's default for TLS 1.2 also has ciphers without forward secrecy.
        let list = suites.isEmpty && rules.isServer ? ["ECDHE+AESGCM", "ECDHE+CHACHA20"] : suites
        guard list.isEmpty || SSL_CTX_set_cipher_list(pointer, list.joined(separator: ":")) == 1 else {
            throw .unusable("cannot use the cipher suites")
        }
    }

    private func trust(_ authorities: Certificates?) throws(TLSError) {
        let demand = rules.allowsAnonymousPeers ? 0 : SSL_VERIFY_FAIL_IF_NO_PEER_CERT
        SSL_CTX_set_verify(pointer, SSL_VERIFY_PEER | demand, nil)
        SSL_CTX_set_cert_verify_callback(
            pointer,
            { store, _ in
                let session = X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx())
                guard let store, let session = TLSSession.owner(of: OpaquePointer(session)) else { return 0 }
                return session.verifyPeer(store) ? 1 : 0
            }, nil)
        // As in Go, every certificate in the file is an anchor, also an intermediate one.
        X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(pointer), UInt(X509_V_FLAG_PARTIAL_CHAIN))
        guard let authorities else {
            SSL_CTX_set_default_verify_paths(pointer)
            return
        }
        let announces = rules.isServer && authorities.all.count <= Self.maxAnnouncedAuthorities
        for certificate in authorities.all {
            guard X509_STORE_add_cert(SSL_CTX_get_cert_store(pointer), certificate) == 1 else {
                throw .unusable("cannot use the authorities")
            }
            // Browsers and Java choose their certificate by these names.
            if announces { SSL_CTX_add_client_CA(pointer, certificate) }
        }
    }

    private func answerALPN() {
        SSL_CTX_set_alpn_select_cb(
            pointer,
            { session, chosen, chosenLength, offered, offeredLength, _ in
                guard TLSSession.owner(of: session)?.offersHTTP2 == true, let offered, offeredLength > 0 else {
                    return SSL_TLSEXT_ERR_NOACK
                }
                let ours: StaticString = "\u{2}h2\u{8}http/1.1"
                var match: UnsafeMutablePointer<UInt8>?
                let outcome = SSL_select_next_proto(
                    &match, chosenLength, ours.utf8Start, UInt32(ours.utf8CodeUnitCount), offered, offeredLength)
                guard outcome == OPENSSL_NPN_NEGOTIATED else { return SSL_TLSEXT_ERR_NOACK }
                chosen?.pointee = UnsafePointer(match)
                return SSL_TLSEXT_ERR_OK
            }, nil)
    }
}

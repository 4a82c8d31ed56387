import MemberIdentity
import TLS

/// The TLS settings of one side of a member: towards its clients, or towards its peers. See docs/store/tls.md.
///
/// They take effect on the URLs whose scheme is `https` or `unixs`. No file has been read yet.
public struct TransportSecurity: Hashable, Sendable {
    /// The certificate that listeners show.
    public var keyPair: TLSKeyPair?
    /// The certificate that is shown when dialling; nil for ``keyPair``.
    public var clientKeyPair: TLSKeyPair?
    /// The trusted authorities; nil for the system's. Naming a file makes client certificates mandatory.
    public var authoritiesFile: String?
    /// The value of `--client-cert-auth`. On the client side it also lets a certificate's name log in.
    public var requiresClientCertificate = false
    /// The list of revoked certificates.
    public var revocationsFile: String?
    /// The names that the other end's certificate may have.
    public var allowedNames = TLSAllowedNames.any
    /// Whether the member makes its own certificate. False if ``keyPair`` is given.
    public var isAutomatic = false
    /// The versions and cipher suites, which are the same on both sides.
    public var protocols = TLSProtocols()
    /// Whether an incoming certificate must fit the address that it comes from.
    public var checksSourceAddress: Bool

    /// No certificates.
    public init(checksSourceAddress: Bool = false) { self.checksSourceAddress = checksSourceAddress }

    /// The two sides, which have the same flags under different names.
    enum Side: String {
        case client, peer

        /// Returns the name of a flag that has no prefix on the client side.
        func flag(_ name: String) -> String { self == .peer ? "peer-\(name)" : name }
    }

    static let flags: [Flag] = [
        Flag("cert-file", .path, "", "The PEM certificate for https and unixs client URLs."),
        Flag("key-file", .path, "", "The key of --cert-file."),
        Flag("trusted-ca-file", .path, "", "The authorities of clients. With it, each client must show a certificate."),
        Flag("client-cert-auth", .boolean, "false", "Require client certificates, and take their CN as the user."),
        Flag("client-crl-file", .path, "", "A list of revoked client certificates, PEM or DER."),
        Flag("client-cert-allowed-hostname", .text, "", "A client's certificate must be valid for one of these hosts."),
        Flag("client-cert-allowed-cn", .text, "", "A client's certificate must have one of these common names."),
        Flag("client-cert-file", .path, "", "The certificate for dialling client URLs. Default: --cert-file."),
        Flag("client-key-file", .path, "", "The key of --client-cert-file."),
        Flag("auto-tls", .boolean, "false", "Make a self-signed certificate for the client URLs."),
        Flag("peer-cert-file", .path, "", "The PEM certificate for https and unixs peer URLs."),
        Flag("peer-key-file", .path, "", "The key of --peer-cert-file."),
        Flag(
            "peer-trusted-ca-file", .path, "", "The authorities of peers. With it, each peer must show a certificate."),
        Flag("peer-client-cert-auth", .boolean, "false", "Require a certificate from each peer."),
        Flag("peer-crl-file", .path, "", "A list of revoked peer certificates, PEM or DER."),
        Flag("peer-cert-allowed-hostname", .text, "", "A peer's certificate must be valid for one of these hosts."),
        Flag("peer-cert-allowed-cn", .text, "", "A peer's certificate must have one of these common names."),
        Flag("peer-client-cert-file", .path, "", "The certificate for dialling peers. Default: --peer-cert-file."),
        Flag("peer-client-key-file", .path, "", "The key of --peer-client-cert-file."),
        Flag("peer-auto-tls", .boolean, "false", "Make a self-signed certificate for the peer URLs."),
        Flag(
            "peer-skip-client-san-verification", .boolean, "false",
            "Accept a peer whose certificate does not name the address that it connects from."
        ).onceExperimental,
        Flag("self-signed-cert-validity", .unsigned, "1", "Years for which a self-signed certificate is valid."),
        Flag("cipher-suites", .text, "", "The cipher suites for TLS 1.2, by Go's names, separated by commas."),
        Flag("tls-min-version", .text, "TLS1.2", "The oldest version of TLS: TLS1.2 or TLS1.3."),
        Flag("tls-max-version", .text, "", "The newest version of TLS. Default: TLS1.3."),
    ]

    init(_ side: Side, _ settings: inout Settings) throws(ConfigurationError) {
        checksSourceAddress = side == .peer && !settings.isOn("peer-skip-client-san-verification")
        keyPair = try settings.keyPair(side.flag("cert-file"), side.flag("key-file"))
        clientKeyPair = try settings.keyPair(side.flag("client-cert-file"), side.flag("client-key-file"))
        authoritiesFile = settings.optionalText(side.flag("trusted-ca-file"))
        requiresClientCertificate = settings.isOn(side.flag("client-cert-auth"))
        revocationsFile = settings.optionalText("\(side)-crl-file")
        allowedNames = try settings.allowedNames(side)
        protocols = try TLSProtocols(
            minimumVersion: settings.text("tls-min-version"), maximumVersion: settings.text("tls-max-version"),
            cipherSuites: settings.text("cipher-suites"))
        guard settings.isOn(side.flag("auto-tls")) else { return }
        isAutomatic = keyPair == nil
        if !isAutomatic { settings.ignore(side.flag("auto-tls"), because: "a certificate is given") }
    }

    /// Refuses a secure URL on which this side could not listen.
    func checkListening(on urls: [MemberURL], as side: Side) throws(ConfigurationError) {
        guard keyPair == nil, !isAutomatic, let url = urls.first(where: \.scheme.isSecure) else { return }
        throw ConfigurationError(
            "TLS key/cert (--\(side.flag("cert-file")), --\(side.flag("key-file"))) must be provided for \(side) url "
                + "\(url) with HTTPS scheme; give both, or --\(side.flag("auto-tls"))")
    }

    /// Returns a warning for each URL that these settings do not protect.
    func warnings(about urls: [MemberURL], as side: Side) -> [String] {
        guard keyPair != nil || isAutomatic || requiresClientCertificate || authoritiesFile != nil else { return [] }
        return urls.filter { !$0.scheme.isSecure }.map { url in
            "\(side) URL \(url) is served without TLS and asks for no certificate; write \(url.scheme)s:// to secure it"
        }
    }
}

extension MemberConfiguration {
    /// Says how a client could pose as a member and so get round the logins; nil if the settings show no such way.
    public var peerPortWarning: String? {
        let fix: String
        let asksForCertificates = peerTLS.authoritiesFile != nil || peerTLS.requiresClientCertificate
        if !asksForCertificates || listenPeerURLs.contains(where: { !$0.scheme.isSecure }) {
            fix = "it asks for no certificate; use https peer URLs with --peer-trusted-ca-file"
        } else if peerTLS.allowedNames == .any, peerTLS.authoritiesFile == clientTLS.authoritiesFile {
            fix = "it accepts the clients' certificates; set --peer-cert-allowed-cn, or give peers their own authority"
        } else {
            return nil
        }
        return "logins are on, but do not guard the peer port: \(fix)"
    }
}

extension TLSProtocols {
    /// Reads the texts of the flags. An empty text stands for the default.
    init(
        minimumVersion: String, maximumVersion: String, cipherSuites: String, suitesFlag: String = "cipher-suites"
    ) throws(ConfigurationError) {
        func version(_ text: String, of flag: String) throws(ConfigurationError) -> TLSVersion? {
            if text.isEmpty { return nil }
            if let version = TLSVersion(rawValue: text) { return version }
            throw ConfigurationError("--\(flag): unexpected TLS version \"\(text)\" (must be one of: TLS1.2, TLS1.3)")
        }
        let minimum = try version(minimumVersion, of: "tls-min-version") ?? .tls12
        let maximum = try version(maximumVersion, of: "tls-max-version")
        guard minimum == .tls12 || maximum != .tls12 else {
            throw ConfigurationError(
                "min version (\(minimumVersion)) is greater than max version (\(maximumVersion)); "
                    + "change --tls-min-version or --tls-max-version")
        }
        var suites: [TLSCipherSuite] = []
        for name in Settings.items(of: cipherSuites) {
            guard let suite = TLSCipherSuite(name: name) else {
                throw ConfigurationError(
                    "--\(suitesFlag): unexpected TLS cipher suite \"\(name)\"; write Go's names, "
                        + "such as TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256")
            }
            suites.append(suite)
        }
        guard minimum == .tls12 || suites.isEmpty else {
            throw ConfigurationError(
                "cipher suites cannot be configured when only TLS1.3 is enabled; remove --\(suitesFlag)")
        }
        self.init(minimumVersion: minimum, maximumVersion: maximum, cipherSuites: suites)
    }
}

extension Settings {
    func keyPair(_ certificateFlag: String, _ keyFlag: String) throws(ConfigurationError) -> TLSKeyPair? {
        switch (optionalText(certificateFlag), optionalText(keyFlag)) {
        case (nil, nil): return nil
        case (let certificate?, let key?): return TLSKeyPair(certificateFile: certificate, keyFile: key)
        case (nil, _): throw ConfigurationError("\(spelling(keyFlag)) needs --\(certificateFlag); give both or neither")
        case (_, nil): throw ConfigurationError("\(spelling(certificateFlag)) needs --\(keyFlag); give both or neither")
        }
    }

    fileprivate func allowedNames(_ side: TransportSecurity.Side) throws(ConfigurationError) -> TLSAllowedNames {
        let commonNameFlag = "\(side)-cert-allowed-cn"
        let hostFlag = "\(side)-cert-allowed-hostname"
        // A list of only commas must not come to mean that every name is allowed.
        for flag in [commonNameFlag, hostFlag] where optionalText(flag) != nil && list(flag).isEmpty {
            throw refusal(of: flag, "it lists no name")
        }
        if list(hostFlag).isEmpty { return list(commonNameFlag).isEmpty ? .any : .commonNames(list(commonNameFlag)) }
        guard list(commonNameFlag).isEmpty else {
            throw ConfigurationError(
                "\(spelling(commonNameFlag)) and \(spelling(hostFlag)) are mutually exclusive; keep one of them")
        }
        return .hostNames(list(hostFlag))
    }
}

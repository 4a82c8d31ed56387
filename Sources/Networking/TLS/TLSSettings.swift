import NIOCore

/// The PEM files of a certificate chain and of its key, which has no pass phrase.
public struct TLSKeyPair: Sendable, Hashable {
    public var certificateFile: String
    public var keyFile: String

    public init(certificateFile: String, keyFile: String) {
        self.certificateFile = certificateFile
        self.keyFile = keyFile
    }
}

/// A version of TLS. The raw value is its name in etcd's flags.
public enum TLSVersion: String, Sendable, Hashable, Comparable {
    case tls12 = "TLS1.2"
    case tls13 = "TLS1.3"

    public static func < (a: TLSVersion, b: TLSVersion) -> Bool { a == .tls12 && b == .tls13 }
}

/// The versions and ciphers that a handshake may settle on.
public struct TLSProtocols: Sendable, Hashable {
    public var minimumVersion: TLSVersion
    /// Nil allows the newest.
    public var maximumVersion: TLSVersion?
    /// The suites of TLS 1.2; empty for the defaults. Those of TLS 1.3 are always allowed.
    public var cipherSuites: [TLSCipherSuite]

    public init(
        minimumVersion: TLSVersion = .tls12, maximumVersion: TLSVersion? = nil, cipherSuites: [TLSCipherSuite] = []
    ) {
        self.minimumVersion = minimumVersion
        self.maximumVersion = maximumVersion
        self.cipherSuites = cipherSuites
    }
}

/// Narrows down which of the trusted certificates are accepted.
public enum TLSAllowedNames: Sendable, Hashable {
    case any
    /// The certificate's common name must equal one of these.
    case commonNames([String])
    /// The certificate must be valid for one of these host names or IP addresses.
    case hostNames([String])
}

/// The settings of a listener.
public struct TLSServerSettings: Sendable, Hashable {
    public var keyPair: TLSKeyPair
    /// The PEM file of the authorities that sign clients' certificates. It makes those certificates mandatory.
    public var authoritiesFile: String?
    /// Makes clients' certificates mandatory also without `authoritiesFile`. The system's authorities are trusted then.
    public var requiresClientCertificate = false
    /// Certificate revocation lists, in PEM or DER.
    public var revocationsFile: String?
    public var allowedNames = TLSAllowedNames.any
    /// Whether a client's certificate must name the address from which its connection comes.
    public var checksSourceAddress = false
    public var protocols = TLSProtocols()
    public var handshakeTimeout = TimeAmount.seconds(10)
    /// Lets clients in that show no certificate. A certificate that is shown must still pass all checks.
    package var allowsAnonymousClients = false
    package var identityRule: IdentityRule?

    public init(keyPair: TLSKeyPair) { self.keyPair = keyPair }

    /// Whether clients are asked for a certificate.
    public var verifiesClients: Bool { requiresClientCertificate || authoritiesFile != nil }
}

/// The settings of a dialler.
public struct TLSClientSettings: Sendable, Hashable {
    /// The PEM file of the authorities that sign servers' certificates; nil for those of the system.
    public var authoritiesFile: String?
    /// Shown to a server that asks for a certificate.
    public var keyPair: TLSKeyPair?
    /// False accepts any server.
    public var verifiesServer = true
    /// The name that the server's certificate must carry; nil for the dialled host.
    public var serverName: String?
    /// Certificate revocation lists, in PEM or DER.
    public var revocationsFile: String?
    public var allowedNames = TLSAllowedNames.any
    public var protocols = TLSProtocols()
    /// With a rule, the server's identity is checked, and not its host name.
    package var identityRule: IdentityRule?

    public init() {}
}

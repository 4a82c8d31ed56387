import TLS

/// The TLS settings of a client. All files are PEM. New connections read them again when they have changed.
///
/// With a certificate from a secure cluster, the client checks the server's identity and not its host name: the server
/// must be a voter, or the gulpd of the machine that the certificate names.
public struct EtcdTLS: Sendable, Hashable {
    /// The authorities that may sign servers' certificates; nil for those of the system.
    public var authoritiesFile: String?
    /// The client's certificate chain, for servers that ask for one.
    public var certificateFile: String?
    /// The certificate's key, without a pass phrase.
    public var keyFile: String?
    /// False accepts any server, so anybody on the way can read the password.
    public var verifiesServer: Bool
    /// The servers of a secure cluster that are no longer accepted.
    package var revoked: RevokedKeys?

    public init(
        authoritiesFile: String? = nil, certificateFile: String? = nil, keyFile: String? = nil,
        verifiesServer: Bool = true
    ) {
        self.authoritiesFile = authoritiesFile
        self.certificateFile = certificateFile
        self.keyFile = keyFile
        self.verifiesServer = verifiesServer
    }

    /// Returns the settings for calls to these servers of a secure cluster.
    package func settings(expecting servers: IdentityRule.Holders) throws(EtcdError) -> TLSClientSettings {
        var settings = TLSClientSettings()
        settings.authoritiesFile = authoritiesFile
        settings.verifiesServer = verifiesServer
        settings.identityRule = IdentityRule(servers, revoked: revoked)
        switch (certificateFile, keyFile) {
        case (let certificate?, let key?): settings.keyPair = TLSKeyPair(certificateFile: certificate, keyFile: key)
        case (nil, nil): break
        default: throw EtcdError(local: .invalidArgument, "give both a certificate and its key, or neither")
        }
        return settings
    }
}

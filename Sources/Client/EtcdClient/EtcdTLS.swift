/// The TLS settings of a client. All files are PEM. New connections read them again when they have changed.
public struct EtcdTLS: Sendable, Hashable {
    /// The authorities that may sign servers' certificates; nil for those of the system.
    public var authoritiesFile: String?
    /// The client's certificate chain, for servers that ask for one.
    public var certificateFile: String?
    /// The certificate's key, without a pass phrase.
    public var keyFile: String?
    /// False accepts any server, so anybody on the way can read the password.
    public var verifiesServer: Bool

    public init(
        authoritiesFile: String? = nil, certificateFile: String? = nil, keyFile: String? = nil,
        verifiesServer: Bool = true
    ) {
        self.authoritiesFile = authoritiesFile
        self.certificateFile = certificateFile
        self.keyFile = keyFile
        self.verifiesServer = verifiesServer
    }
}

import EtcdClient
import Logging
import TLS
import Trust

/// The TLS with which a proxy dials its members.
struct MemberDialler: Sendable {
    /// Nil without settings, so that a plain proxy never sets OpenSSL up.
    private var client: TLSClient?

    /// In a secure cluster, the TLS that shows no certificate.
    private var anonymousClient: TLSClient?

    init() {}

    /// Dials only voters, and only by TLS.
    init(_ trust: MachineTrust, logger: Logger) throws(TLSError) {
        var settings = trust.clientSettings(expecting: .voters)
        client = try TLSClient(settings, logger: logger)
        settings.keyPair = nil
        anonymousClient = try TLSClient(settings)
    }

    /// - Parameters:
    ///   - given: the settings for clients of the store.
    ///   - member: the client side of a gulpd that may also be a member. It fills in what `given` leaves out.
    init(_ given: EtcdTLS?, member: TransportSecurity?, hasPassword: Bool, logger: Logger) throws(TLSError) {
        guard given != nil || member != nil && member != TransportSecurity() else { return }
        let tls = (given ?? EtcdTLS()).completed(by: member ?? TransportSecurity(), hasPassword: hasPassword)
        var settings = TLSClientSettings()
        settings.authoritiesFile = tls.authoritiesFile
        if let certificate = tls.certificateFile, let key = tls.keyFile {
            settings.keyPair = TLSKeyPair(certificateFile: certificate, keyFile: key)
        }
        settings.verifiesServer = tls.verifiesServer
        settings.identityRule = IdentityRule(.store)
        settings.protocols = member?.protocols ?? TLSProtocols()
        client = try TLSClient(settings, logger: logger)
    }

    /// Whether an endpoint is dialled by TLS. In a secure cluster its scheme does not count.
    func usesTLS(for endpoint: EtcdEndpoint) -> Bool { endpoint.usesTLS || anonymousClient != nil }

    /// For the HTTP requests of strangers, which must not get the rights of a machine.
    func tlsClientForStrangers() throws -> TLSClient { try anonymousClient ?? tlsClient() }

    /// Without settings, an https endpoint is verified by the system's authorities.
    func tlsClient() throws -> TLSClient { try client ?? TLSClient(TLSClientSettings()) }
}

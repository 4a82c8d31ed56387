import EtcdClient
import Logging
import TLS

/// The TLS with which a proxy dials its members.
struct MemberDialler: Sendable {
    /// Nil without settings, so that a plain proxy never sets OpenSSL up.
    private var client: TLSClient?

    init() {}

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
        settings.protocols = member?.protocols ?? TLSProtocols()
        client = try TLSClient(settings, logger: logger)
    }

    /// Without settings, an https endpoint is verified by the system's authorities.
    func tlsClient() throws -> TLSClient { try client ?? TLSClient(TLSClientSettings()) }
}

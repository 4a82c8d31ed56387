import Logging
import MemberIdentity
import TLS
import Transport
import Trust

/// A member's TLS, made from its settings: the files are read and checked, and auto TLS has its certificates.
package struct MemberTLS: Sendable {
    /// Serves clients and metrics; nil if none of their URLs is secure.
    package let clients: TLSServer?
    /// Serves peers; nil if no peer URL is secure.
    package let peers: TLSServer?
    /// The transport's options, which listen with ``peers`` and dial with the peer certificate.
    package let peerOptions: PeerTransport.Options

    /// - Throws: `TLSError` for a file or a setting that cannot be used.
    package init(_ configuration: MemberConfiguration, logger: Logger) throws {
        var options = try configuration.peerOptions(logger: logger)
        clients = try configuration.clientListener(logger: logger)
        peers = try configuration.peerListener(logger: logger)
        options.tlsServer = peers
        options.reusesPorts = configuration.reusesPorts
        peerOptions = options
    }
}

extension MemberConfiguration {
    /// The TLS of the client URLs, for a member or its proxy; nil if none of them is secure.
    package func clientListener(logger: Logger) throws -> TLSServer? {
        if let trust { return try TLSServer(trust.clientPortSettings, logger: logger.naming(listener: "client")) }
        return try listener("client", clientTLS, on: allClientURLs, logger: logger)
    }

    fileprivate func peerListener(logger: Logger) throws -> TLSServer? {
        guard let trust else { return try listener("peer", peerTLS, on: listenPeerURLs, logger: logger) }
        return try TLSServer(trust.serverSettings(admitting: .voters), logger: logger.naming(listener: "peer"))
    }

    /// The options with which peers are dialled.
    package func peerOptions(logger: Logger? = nil) throws -> PeerTransport.Options {
        var options = PeerTransport.Options()
        if let trust {
            options.tlsClient = try TLSClient(trust.clientSettings(expecting: .voters), logger: logger)
            options.dialsOnlyTLS = trust.stage >= .encrypted
            options.acceptsOnlyTLS = trust.stage >= .closed
            options.acceptsPlainToo = !options.acceptsOnlyTLS
            return options
        }
        // A member without peer TLS never sets OpenSSL up.
        guard peerTLS != TransportSecurity(checksSourceAddress: peerTLS.checksSourceAddress) else { return options }
        let judgesPeers =
            peerTLS.authoritiesFile != nil || peerTLS.requiresClientCertificate || peerTLS.allowedNames != .any
        guard !peerTLS.isAutomatic || !judgesPeers else { throw UnverifiablePeers() }
        var settings = TLSClientSettings()
        settings.keyPair = peerTLS.clientKeyPair ?? peerTLS.keyPair
        settings.authoritiesFile = peerTLS.authoritiesFile
        settings.verifiesServer = !peerTLS.isAutomatic
        settings.revocationsFile = peerTLS.revocationsFile
        settings.allowedNames = peerTLS.allowedNames
        settings.protocols = peerTLS.protocols
        options.tlsClient = try TLSClient(settings, logger: logger)
        return options
    }

    /// - Parameter side: names the folder of auto TLS, and the listener in the log.
    fileprivate func listener(
        _ side: String, _ security: TransportSecurity, on urls: [MemberURL], logger: Logger
    ) throws -> TLSServer? {
        guard urls.contains(where: \.scheme.isSecure), security.keyPair != nil || security.isAutomatic else {
            return nil
        }
        // etcd names only the listen URLs. Those are often 0.0.0.0, which nobody dials.
        let advertised = side == "peer" ? initialAdvertisePeerURLs : advertiseClientURLs
        let hosts = (urls + advertised).map { $0.scheme.isLocalSocket ? TLSClient.host(ofSocket: $0.host) : $0.host }
        var settings = TLSServerSettings(
            keyPair: try security.keyPair
                ?? SelfSignedCertificate.keyPair(
                    in: "\(dataDirectory)/fixtures/\(side)", hosts: hosts, years: selfSignedCertificateYears))
        settings.authoritiesFile = security.authoritiesFile
        settings.requiresClientCertificate = security.requiresClientCertificate
        settings.revocationsFile = security.revocationsFile
        settings.allowedNames = security.allowedNames
        settings.checksSourceAddress = security.checksSourceAddress
        settings.protocols = security.protocols
        return try TLSServer(settings, logger: logger.naming(listener: side))
    }
}

extension Logger {
    fileprivate func naming(listener side: String) -> Logger {
        var logger = self
        logger[metadataKey: "listener"] = "\(side)"
        return logger
    }
}

/// Starting anyway would let in the peers that the operator meant to keep out.
private struct UnverifiablePeers: Error, CustomStringConvertible {
    let description =
        "--peer-auto-tls makes certificates that no peer can verify; give --peer-cert-file and --peer-key-file, or drop "
        + "--peer-trusted-ca-file, --peer-client-cert-auth and the allowed names"
}

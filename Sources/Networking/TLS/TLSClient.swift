import Certificates
import Logging
import NIOCore

/// Makes TLS connections that share their trust and their certificate.
public final class TLSClient: Sendable {
    public let settings: TLSClientSettings
    private let source: ContextSource
    private let connections: OpenConnections?

    /// - Parameter logger: gets a line for each changed file.
    /// - Throws: if a file or a setting cannot be used.
    public convenience init(_ settings: TLSClientSettings, logger: Logger? = nil) throws(TLSError) {
        try self.init(settings, isLenient: false, logger: logger)
    }

    /// A client for web servers. Like curl, it accepts a certificate that has the host only as its common name.
    /// - Parameters:
    ///   - authorities: the PEM file of the certificates to trust; nil for those of the system.
    ///   - identity: the PEM files of the client's certificate chain and of its key, which has no pass phrase.
    ///   - verifies: false accepts any server.
    public convenience init(
        authorities: String? = nil, identity: (certificate: String, key: String)? = nil, verifies: Bool = true
    ) throws(TLSError) {
        var settings = TLSClientSettings()
        settings.authoritiesFile = authorities
        settings.keyPair = identity.map { TLSKeyPair(certificateFile: $0.certificate, keyFile: $0.key) }
        settings.verifiesServer = verifies
        try self.init(settings, isLenient: true, logger: nil)
    }

    /// A client for web servers that trusts only the certificates in this text.
    package convenience init(authoritiesPEM: String) throws(TLSError) {
        try self.init(TLSClientSettings(), isLenient: true, authoritiesPEM: authoritiesPEM, logger: nil)
    }

    private init(
        _ settings: TLSClientSettings, isLenient: Bool, authoritiesPEM: String? = nil, logger: Logger?
    ) throws(TLSError) {
        self.settings = settings
        let rules = TLSRules(
            isServer: false, keyPair: settings.keyPair, verifiesPeer: settings.verifiesServer,
            authoritiesFile: settings.authoritiesFile, revocationsFile: settings.revocationsFile,
            allowedNames: settings.allowedNames, protocols: settings.protocols, isLenient: isLenient,
            identityRule: settings.verifiesServer ? settings.identityRule : nil, authoritiesPEM: authoritiesPEM)
        let source = try ContextSource(rules, logger: logger)
        self.source = source
        connections = rules.identityRule.map { OpenConnections($0, source: source, logger: logger) }
    }

    /// The identity in this client's certificate, if it is from a secure cluster. It reads the files, so it may block.
    package var ownIdentity: Identity? { try? source.current().ownIdentity }

    /// For a client of the store without an identity: whether a server has shown the certificate of a secure cluster.
    package var hasMetSecureCluster: Bool { connections?.hasMetCluster ?? false }

    /// When the certificate of the latest handshake expires, in seconds since 1970; nil without a key pair.
    public var certificateExpiry: Int64? { source.expiry }

    /// Adds TLS at the end of the channel's pipeline. Call it on the channel's event loop.
    /// - Parameters:
    ///   - host: the name or address that the server's certificate must carry, unless the settings name another.
    ///   - offersHTTP2: whether `h2` is offered by ALPN.
    ///   - onFailure: gets the error that also goes down the pipeline, before the channel is closed.
    public func secure(
        _ channel: any Channel, host: String, offersHTTP2: Bool = false,
        onFailure: @escaping (TLSError) -> Void = { _ in }
    ) throws {
        let session = try TLSSession(source.current(), offersHTTP2: offersHTTP2)
        try session.expect(host: settings.serverName ?? host)
        let handler = TLSHandler(.client(session, onFailure: onFailure), connections: connections)
        try channel.pipeline.syncOperations.addHandler(handler)
    }

    /// The name that etcd expects of a server on a local socket: the file's name, without a `:PORT` at its end.
    public static func host(ofSocket path: String) -> String {
        let file = path.split(separator: "/").last ?? ""
        return String(file.prefix { $0 != ":" })
    }
}

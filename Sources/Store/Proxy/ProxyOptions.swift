import EtcdClient
import Logging
import MemberIdentity
import TLS
import Trust

/// The ways in which `gulpd grpc-proxy start` can differ from a gulpd that serves as a proxy.
struct ProxyOptions: Sendable {
    /// A person named the endpoints. They are then tried first, and may be proxies themselves.
    var prefersGivenEndpoints = false
    var followsMembers = true
    var ordersReads = false
    var maxAnswerBytes = Int(Int32.max)
    var namespace: Namespace?
    var directory: ProxyDirectory?
    var metricsURL: MemberURL?
    /// Serves the secure URLs.
    var listener: TLSServer?
    var dialler = MemberDialler()
    var callers = CallerRule()
    /// The login for the proxy's own calls.
    var credentials: EtcdCredentials?

    init() {}

    /// The options of a gulpd that serves as a proxy, which has a member's flags.
    init(_ configuration: MemberConfiguration, logger: Logger) throws {
        listener = try configuration.clientListener(logger: logger)
        guard let trust = configuration.trust, trust.stage >= .encrypted else {
            try readAccess(configuration.storeAccess, flagPrefix: "--store-", member: configuration.clientTLS, logger)
            return
        }
        dialler = try MemberDialler(trust, logger: logger)
        callers = CallerRule(machine: trust.machine, stage: trust.stage)
    }

    init(_ command: ProxyCommand, logger: Logger) throws {
        prefersGivenEndpoints = true
        followsMembers = command.followsMembers
        ordersReads = command.ordersReads
        maxAnswerBytes = command.maxAnswerBytes
        namespace = Namespace(command.namespace)
        directory = command.advertisedAddress.map {
            ProxyDirectory(address: $0, prefix: command.resolverPrefix, ttlSeconds: command.resolverTTLSeconds)
        }
        metricsURL = command.metricsURL
        try readAccess(command.server.storeAccess, flagPrefix: "--", member: nil, logger)
        if command.listenURL.scheme.isSecure { listener = try Self.listener(of: command, logger) }
    }

    private mutating func readAccess(
        _ given: StoreAccessSettings, flagPrefix: String, member: TransportSecurity?, _ logger: Logger
    ) throws {
        var client = EtcdClientOptions()
        do {
            let secureEndpoint = EtcdEndpoint(host: "", port: 0, usesTLS: true)
            try EtcdAccess(flags: given.byFlag, spelling: { flagPrefix + $0.rawValue })
                .apply(to: &client, endpoints: [secureEndpoint])
        } catch { throw ConfigurationError(error.message) }
        credentials = client.credentials
        dialler = try MemberDialler(client.tls, member: member, hasPassword: credentials != nil, logger: logger)
    }

    private static func listener(of command: ProxyCommand, _ logger: Logger) throws -> TLSServer {
        let security = command.server.clientTLS
        var settings = TLSServerSettings(
            keyPair: try security.keyPair
                ?? SelfSignedCertificate.keyPair(
                    in: "\(command.server.dataDirectory)/fixtures/proxy", hosts: [command.listenURL.host],
                    years: command.server.selfSignedCertificateYears))
        settings.authoritiesFile = security.authoritiesFile
        settings.revocationsFile = security.revocationsFile
        settings.protocols = security.protocols
        return try TLSServer(settings, logger: logger)
    }
}

import Logging
import NIOConcurrencyHelpers
import NIOCore

/// Accepts TLS connections. Listeners with the same settings share one.
public final class TLSServer: Sendable {
    /// The first byte that every TLS client sends. No HTTP request starts with it.
    public static let firstByte: UInt8 = 0x16

    public let settings: TLSServerSettings

    /// Nil without an ``IdentityRule``.
    private let connections: OpenConnections?
    private let source: ContextSource
    private let sourceCheck: SourceCheck?
    /// A handshake costs a millisecond. On an event loop, a thousand of them would hold up the peers' heartbeats.
    /// Nil computes on the event loop, as an embedded channel needs it.
    private let workers: Workers?
    private let logger: Logger?
    private let rate = NIOLockedValueBox(RejectionRate())
    private let rejections = NIOLockedValueBox<UInt64>(0)

    /// - Parameter logger: gets a line for each rejected connection, at a bounded rate, and for each changed file.
    /// - Throws: if a file or a setting cannot be used.
    public convenience init(_ settings: TLSServerSettings, logger: Logger?) throws(TLSError) {
        let workers = Workers(label: "tls-handshake", threads: min(4, max(1, System.coreCount / 2)))
        try self.init(settings, logger: logger, workers: workers, resolver: .system)
    }

    /// A server that asks for no certificates and logs nothing.
    /// - Parameter identity: the PEM files of the certificate chain and of its key, which has no pass phrase.
    public convenience init(identity: (certificate: String, key: String)) throws(TLSError) {
        let keyPair = TLSKeyPair(certificateFile: identity.certificate, keyFile: identity.key)
        try self.init(TLSServerSettings(keyPair: keyPair), logger: nil)
    }

    init(
        _ settings: TLSServerSettings, logger: Logger?, workers: Workers?, resolver: SourceCheck.Resolver
    ) throws(TLSError) {
        guard settings.verifiesClients || settings.allowedNames == .any else {
            throw TLSError(
                .unusableSettings, "allowed names need client certificates; name the file of their authority")
        }
        self.settings = settings
        self.logger = logger
        self.workers = workers
        sourceCheck = settings.checksSourceAddress ? SourceCheck(resolver: resolver) : nil
        let rules = TLSRules(
            isServer: true, keyPair: settings.keyPair, verifiesPeer: settings.verifiesClients,
            authoritiesFile: settings.authoritiesFile, revocationsFile: settings.revocationsFile,
            allowedNames: settings.allowedNames, protocols: settings.protocols,
            allowsAnonymousPeers: settings.allowsAnonymousClients, identityRule: settings.identityRule)
        let source = try ContextSource(rules, logger: logger)
        self.source = source
        connections = settings.identityRule.map { OpenConnections($0, source: source, logger: logger) }
    }

    /// When the certificate of the latest handshake expires, in seconds since 1970.
    public var certificateExpiry: Int64? { source.expiry }

    /// Reads changed files in the background, so that ``certificateExpiry`` follows them without a handshake.
    public func reloadFiles() { workers?.submit { [source] in _ = try? source.current() } }

    /// The connections that were rejected so far, also those that were not logged.
    public var rejectedConnections: UInt64 { rejections.withLockedValue { $0 } }

    /// Adds TLS to the channel's pipeline. Call it on the channel's event loop.
    /// - Parameter offersHTTP2: whether `h2` and `http/1.1` are offered by ALPN.
    public func secure(
        _ channel: any Channel, offersHTTP2: Bool = false,
        position: ChannelPipeline.SynchronousOperations.Position = .last
    ) throws {
        let handler = TLSHandler(.server(self, offersHTTP2: offersHTTP2), connections: connections)
        try channel.pipeline.syncOperations.addHandler(handler, position: position)
    }

    /// Takes a handshake as far as the step's bytes allow. The future never fails.
    func perform(_ step: HandshakeStep, for eventLoop: any EventLoop) -> EventLoopFuture<HandshakeStep.Outcome> {
        let promise = eventLoop.makePromise(of: HandshakeStep.Outcome.self)
        @Sendable func work() {
            let outcome = shakeHands(step)
            guard case .success(true) = outcome.result, let sourceCheck, let identity = outcome.session?.identity else {
                return promise.succeed(outcome)
            }
            sourceCheck.check(identity, from: step.source) { error in
                promise.succeed(error.map { .init(session: outcome.session, result: .failure($0)) } ?? outcome)
            }
        }
        if let workers { workers.submit(isUrgent: step.isUrgent, work) } else { work() }
        return promise.futureResult
    }

    private func shakeHands(_ step: HandshakeStep) -> HandshakeStep.Outcome {
        var session = step.session
        guard step.isWorthTaking else { return .init(session: session, result: .success(false)) }
        let result = Result { () throws(TLSError) in
            // A handshake that begins just before its deadline only takes time from the others.
            if step.number == 1, step.waited.nanoseconds > settings.handshakeTimeout.nanoseconds / 10 * 7 {
                throw TLSError(.overloaded, "too many handshakes wait for their turn")
            }
            if session == nil { session = try TLSSession(source.current(), offersHTTP2: step.offersHTTP2) }
            session?.incoming = step.input
            return try session?.shakeHands() ?? false
        }
        return .init(session: session, result: result)
    }

    /// Logs a rejected connection, with etcd's message and fields.
    func report(_ error: TLSError, from address: SocketAddress?) {
        rejections.withLockedValue { $0 += 1 }
        guard let logger, let skipped = rate.withLockedValue({ $0.admit(error.reason, at: .now()) }) else { return }
        var origin = "a local socket"
        if let host = address?.ipAddress, let port = address?.port {
            origin = host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"
        }
        var metadata: Logger.Metadata = [
            "remote-addr": "\(origin)", "reason": "\(error.reason.rawValue)", "error": "\(error)",
        ]
        if skipped > 0 { metadata["skipped"] = "\(skipped)" }
        // A client that dials all members leaves when the first one has answered, so that is no fault.
        logger.log(level: error.reason == .closed ? .info : .warning, "rejected connection", metadata: metadata)
    }
}

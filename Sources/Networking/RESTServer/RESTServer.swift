/// Puts a route table on the network: HTTP/1.1 by Hummingbird's server, with or without TLS.
///
/// The module REST decides what is answered. This module moves the bytes and bounds what a client can hold: idle and
/// stalled connections are closed, large bodies share one budget, and the work for a client ends when it leaves. Only a
/// change runs to its end in any case.
import Foundation
import HostPort
internal import HummingbirdCore
import Logging
internal import NIOCore
internal import NIOPosix
import REST

/// Serves a ``RouteTable``.
public struct RESTServer: Sendable {
    /// The server's address and its rules for clients.
    public struct Configuration: Sendable {
        public var listen: HostAndPort
        /// The URL by which clients reach the server; nil to take it from each request.
        public var publicURL: String?
        /// Other sites whose pages may call the API.
        public var allowedOrigins: [String] = []
        /// The only hosts under which it may be called, in lower case; empty or `*` for all. This stops DNS rebinding.
        public var allowedHosts: [String] = []
        /// The balancers whose `X-Forwarded-For` is believed.
        public var trustedProxies: [IPNetwork] = []
        /// The PEM files for HTTPS.
        public var identity: (certificate: String, key: String)?
        /// Takes the place of ``identity`` for a port that only a secure cluster's own callers use.
        package var clusterPort: ClusterPort?
        /// Set if only ingress nodes may call. It needs ``identity``.
        package var doors: IngressPort?
        /// A connection is closed when it has sent no request or taken no bytes for this long. Balancers reuse idle
        /// connections for 60 s.
        public var idleTimeout = Duration.seconds(75)

        public init(listen: HostAndPort) { self.listen = listen }

        /// `http` or `https`.
        public var scheme: String { identity == nil && clusterPort == nil ? "http" : "https" }

        /// Returns the host of a `Host` header or of a flag, in the form of ``allowedHosts``; nil if the text is none.
        public static func host(_ text: String) -> String? {
            let host = IPNetwork.isAddress(text) ? text : HostAndPort.Parts(text).host
            return host.isEmpty || text.contains("/") ? nil : host.lowercased()
        }

        func serves(hostHeader: String) -> Bool {
            if allowedHosts.isEmpty || allowedHosts.contains("*") { return true }
            return allowedHosts.contains(Self.host(hostHeader) ?? "")
        }
    }

    /// The reason why the server cannot run, for the person who started it.
    public struct Failure: Error, CustomStringConvertible {
        public let description: String
    }

    private let responder: Responder
    private static let shutdownGrace = Duration.seconds(5)

    public init(
        _ table: RouteTable, configuration: Configuration, metrics: RequestMetrics = RequestMetrics(), logger: Logger
    ) {
        responder = Responder(table: table, configuration: configuration, metrics: metrics, logger: logger)
    }

    /// Serves until the task is cancelled. Streams then end at once, and other calls get five seconds.
    public func run(onListening: @escaping @Sendable (_ port: Int) async -> Void = { _ in }) async throws {
        let server = try makeServer(onListening: onListening)
        // The server has a task of its own, because cancelling it would cut the calls in progress.
        let (ended, end) = AsyncThrowingStream.makeStream(of: Void.self)
        let serving = Task {
            do { try await server.run() } catch { end.finish(throwing: failure(toListen: error)) }
            end.finish(throwing: Failure(description: "the server cannot accept connections any more"))
        }
        for try await _ in ended {}

        responder.endStreams()
        let grace = Task { try await Task.sleep(for: Self.shutdownGrace) }
        Task {
            try? await server.shutdownGracefully()
            await serving.value
            grace.cancel()
        }
        try? await grace.value
        serving.cancel()
    }

    private func makeServer(onListening: @escaping @Sendable (Int) async -> Void) throws -> Server<Connections> {
        let listen = responder.configuration.listen
        // The programs announce their start in their own words.
        var quiet = responder.logger
        quiet.logLevel = max(quiet.logLevel, .warning)
        // A failed accept would end the server. A quarter of the files stays for the store, the agents and the database.
        let most = Self.raiseFileLimit() / 4 * 3
        let limit = MaximumAvailableConnections(most, logger: quiet)
        return Server(
            childChannelSetup: try Connections(responder, limit: most),
            configuration: ServerConfiguration(
                address: .hostname(listen.host, port: listen.port), backlog: 4_096, availableConnectionsDelegate: limit),
            onServerRunning: { channel in
                // Hummingbird accepts no connection until this closure returns.
                Task { await onListening(channel.localAddress?.port ?? listen.port) }
            }, eventLoopGroup: MultiThreadedEventLoopGroup.singleton, logger: quiet)
    }

    private func failure(toListen error: any Error) -> Failure {
        let reason =
            switch (error as? IOError)?.errnoCode {
            case EADDRINUSE: "the port is in use"
            case EADDRNOTAVAIL: "this machine does not have that address"
            case let code?: String(cString: strerror(code))
            case nil: "the name does not resolve"
            }
        return Failure(description: "cannot listen on \(responder.configuration.listen): \(reason); change --listen")
    }

    /// Raises the limit of open files as far as the process may, and returns it.
    private static func raiseFileLimit() -> Int {
        let resource = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
        var given = rlimit(rlim_cur: 1_024, rlim_max: 1_024)
        getrlimit(resource, &given)
        var raised = rlimit(rlim_cur: given.rlim_max, rlim_max: given.rlim_max)
        return Int(clamping: setrlimit(resource, &raised) == 0 ? raised.rlim_cur : given.rlim_cur)
    }
}

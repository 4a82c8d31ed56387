import AgentAPI
import GRPC
import LocalNode
import NIOCore
import NIOPosix
import Trust

/// The agent's port. It serves the calls of the agent's services, and the lines that components wrote: over gRPC
/// (`megam.Agent/Logs`), and over plain HTTP for curl (`GET /logs/INSTANCE?tail=N` and `GET /health`).
///
/// In a secure cluster it speaks TLS, and ``AgentAccess`` says who may call what.
final class AgentServer: Sendable {
    /// The port that it listens on.
    let port: Int
    private let server: RPCServer
    private let calls: LogCalls

    /// Listens. Throws ``AgentError`` if it cannot.
    init(_ context: NodeContext, parts: [any AgentService]) async throws {
        let configuration = context.configuration
        let calls = LogCalls(context)
        self.calls = calls
        let methods = [RPCMethod(path: AgentMethod.logs, serverStreaming: true)] + parts.flatMap(\.methods)
        let security = try context.portSecurity(acceptsPlainBefore: .closed)
        let conditions = AccessConditions(context)
        var options = RPCServerOptions()
        options.admitsHTTP = { AgentServer.admits($0, configuration) }
        let group = MultiThreadedEventLoopGroup.singleton
        server = try await RPCServer(group: group, methods: methods, options: options) { _ in
            let router = Router(LogService(calls), parts)
            guard let trust = configuration.trust else { return router }
            return AgentGate(before: router, methods: methods, context, trust: trust, conditions: conditions)
        }
        let place = "\(configuration.listenHost):\(configuration.listenPort)"
        do {
            let address = try await server.listen(
                host: configuration.listenHost, port: configuration.listenPort, security: security)
            port = address.port ?? configuration.listenPort
        } catch {
            throw AgentError(
                "the agent cannot listen on \(place): \(error); "
                    + "choose an address that this machine has and that no other program uses")
        }
    }

    /// Refuses a request for a foreign host name. Such a name does not match the certificate, so TLS needs no check.
    private static func admits(_ exchange: HTTPExchange, _ configuration: AgentConfiguration) -> Bool {
        guard !exchange.isSecure, let host = exchange.header("host"), !configuration.serves(hostHeader: host) else {
            return true
        }
        let text = "the Host header is refused to prevent DNS rebinding; add the host to --host-whitelist\n"
        exchange.respond(
            status: 421, headers: [("content-type", "text/plain; charset=utf-8")], body: ByteBuffer(string: text))
        return false
    }

    /// Ends the calls under way.
    func close() async {
        calls.close()
        await server.shutdown(deadline: .seconds(2))
    }
}

/// Hands each call of one event loop to the service that has its method or path.
private final class Router: RPCLoopService {
    private let logs: any RPCLoopService
    private var routes: [(methods: Range<Int>, httpPrefix: String?, service: any RPCLoopService)]

    init(_ logs: LogService, _ parts: [any AgentService]) {
        self.logs = logs
        routes = [(0..<1, nil, logs)]
        var first = 1
        for part in parts {
            let methods = first..<first + part.methods.count
            if let service = part.makeService(firstMethod: first) { routes.append((methods, part.httpPrefix, service)) }
            first = methods.upperBound
        }
    }

    func began(on calls: RPCLoopCalls) { for route in routes { route.service.began(on: calls) } }

    func handle(_ batch: [RPCEvent]) {
        for route in routes {
            let own = batch.filter { event in
                switch event {
                case .message(let call, _), .requestEnd(let call), .cancelled(let call):
                    route.methods.contains(call.method)
                }
            }
            if !own.isEmpty { route.service.handle(own) }
        }
    }

    func handleHTTP(_ request: HTTPExchange) {
        let route = routes.first { $0.httpPrefix.map { request.uri.hasPrefix($0) } ?? false }
        (route?.service ?? logs).handleHTTP(request)
    }
}

import EtcdClient
import GRPC
import GulpdFlags
import MemberIdentity
import NIOCore
import Synchronization

/// Serves etcd's v2 discovery protocol on the client port, at the paths of discovery.etcd.io.
///
/// Every member serves the tokens in its store at `/TOKEN`; with `--discovery-serve` it also makes new ones at `/new`. The service keeps no
/// state: for each request it is a client of its own member. ``DiscoveryRequest`` checks a request and ``TokenStore`` performs it.
///
/// With logins on, the token is its holder's credential. The member judges the calls of a request as those of a caller
/// that has the keys of this token and nothing else. Making a token needs a login (``NewToken``).
public enum DiscoveryService {
    /// Each request holds a connection to the member. Requests beyond the limit get a 503, after which members try
    /// again.
    private static let mostOpenRequests = 256
    private static let openRequests = Atomic(0)

    /// Answers the request, unless its path is not one of discovery. Call it on the exchange's event loop.
    /// - Returns: whether the request is taken.
    public static func handle(
        _ exchange: HTTPExchange, path: Substring, _ configuration: MemberConfiguration, _ host: DiscoveryHost
    ) -> Bool {
        let isOurs =
            path == "/new"
            ? configuration.discovery.servesNewTokens : DiscoveryProtocol.isToken(path.dropFirst().prefix { $0 != "/" })
        guard isOurs else { return false }
        do throws(Reply) {
            switch try DiscoveryRequest(
                method: exchange.method, target: exchange.uri, body: exchange.body.readableBytesView)
            {
            case .newToken(let size):
                let urls = configuration.advertiseClientURLs
                guard let base = urls.discoveryBase ?? configuration.listenClientURLs.discoveryBase else {
                    throw Reply(.unavailable, "this gulpd has no client URL of http or https")
                }
                let token = NewToken(size: size, base: base)
                host.put(exchange, token.request, token)
            case .token(let token, let action):
                let task = Task { [role = host.role] in
                    let reply = await limited { try await perform(action, token: token, for: exchange, as: role) }
                    if !Task.isCancelled { exchange.eventLoop.execute { send(reply, to: exchange) } }
                }
                exchange.whenClosed { task.cancel() }
            }
        } catch {
            send(error, to: exchange)
        }
        return true
    }

    private static func limited(_ body: () async throws -> Reply) async -> Reply {
        let count = openRequests.add(1, ordering: .relaxed).newValue
        defer { openRequests.subtract(1, ordering: .relaxed) }
        guard count <= mostOpenRequests else { return Reply(.unavailable, "too many discovery requests") }
        do { return try await body() } catch { return error as? Reply ?? Reply(.unavailable, "\(error)") }
    }

    private static func perform(
        _ action: DiscoveryRequest.Action, token: String, for exchange: HTTPExchange, as role: DiscoveryHost.Role
    ) async throws -> Reply {
        let client = try role.client(for: token)
        defer { Task { await client.close() } }
        do {
            return try await TokenStore(client, token: token).perform(action)
        } catch let error as EtcdError where error.loginReason == .userNameEmpty {
            guard case .proxy(_, let forward?) = role else { throw error }
            // Do not forward a path with a dot, a percent sign or a backslash. No valid path has one, and a load balancer in
            // front of the member could normalise such a path into another route.
            let path = exchange.uri.prefix { $0 != "?" }
            if path.contains(where: ".%\\".contains) { throw Reply(.keyNotFound, String(path)) }
            let (status, index, body) = try await forward(exchange.method, exchange.uri, Array(buffer: exchange.body))
            return Reply(
                status: status, text: String(decoding: body, as: UTF8.self), contentType: "application/json",
                index: index)
        }
    }

    private static func send(_ reply: Reply, to exchange: HTTPExchange) {
        exchange.respond(
            status: reply.status,
            headers: [
                ("Content-Type", reply.contentType), ("X-Etcd-Index", "\(reply.index)"), ("Cache-Control", "no-store"),
            ],
            body: ByteBuffer(string: reply.text))
    }
}

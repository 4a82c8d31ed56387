import DiscoveryProtocol
import EtcdClient
import GRPC
import GulpdFlags
import MemberIdentity
import NIOCore
import Synchronization

/// Serves etcd's v2 discovery protocol on the client port, at the paths of discovery.etcd.io.
///
/// Every member serves the tokens in its store at `/TOKEN`; with `--discovery-serve` it also makes new ones at `/new`. The service keeps no
/// state: for each request it is an ordinary client of its own member. ``DiscoveryRequest`` checks a request and ``TokenStore`` performs it.
public enum DiscoveryService {
    /// Each request holds a connection to the member. Requests beyond the limit get a 503, after which members try
    /// again.
    private static let mostOpenRequests = 256
    private static let openRequests = Atomic(0)

    /// Answers the request, unless its path is not one of discovery. Call it on the exchange's event loop.
    /// - Returns: whether the request is taken.
    public static func handle(_ exchange: HTTPExchange, path: Substring, _ configuration: MemberConfiguration) -> Bool {
        let isOurs =
            path == "/new"
            ? configuration.discovery.servesNewTokens : DiscoveryProtocol.isToken(path.dropFirst().prefix { $0 != "/" })
        guard isOurs, let own = configuration.listenClientURLs.first(where: { $0.scheme == .http }) else {
            return false
        }
        let request: DiscoveryRequest
        do {
            request = try DiscoveryRequest(
                method: exchange.method, target: exchange.uri, body: exchange.body.readableBytesView)
        } catch {
            send(error, to: exchange)
            return true
        }
        let base = configuration.advertiseClientURLs.discoveryBase ?? own
        let task = Task {
            let reply = await perform(request, at: own, base: base)
            if !Task.isCancelled { exchange.eventLoop.execute { send(reply, to: exchange) } }
        }
        exchange.whenClosed { task.cancel() }
        return true
    }

    private static func perform(_ request: DiscoveryRequest, at own: MemberURL, base: MemberURL) async -> Reply {
        let count = openRequests.add(1, ordering: .relaxed).newValue
        defer { openRequests.subtract(1, ordering: .relaxed) }
        guard count <= mostOpenRequests else { return Reply(.unavailable, "too many discovery requests") }
        let host = ["0.0.0.0": "127.0.0.1", "localhost": "127.0.0.1", "::": "::1"][own.host] ?? own.host
        do {
            let client = try EtcdClient(endpoints: [EtcdEndpoint(host: host, port: own.port)])
            defer { Task { await client.close() } }
            switch request {
            case .newToken(let size):
                let token = DiscoveryProtocol.newToken()
                _ = try await client.put(TokenKeys(token).size, "\(size)")
                return Reply(status: 200, text: "\(base)/\(token)")
            case .token(let token, let action): return try await TokenStore(client, token: token).perform(action)
            }
        } catch {
            return error as? Reply ?? Reply(.unavailable, "\(error)")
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

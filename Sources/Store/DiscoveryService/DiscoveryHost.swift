import EtcdClient
import GRPC
import MemberIdentity
import NIOCore

/// The member or the proxy whose client port serves the discovery routes.
public struct DiscoveryHost {
    /// Sends a request to a member's discovery routes, and returns the status, `X-Etcd-Index` and the body.
    public typealias Forward =
        @Sendable (_ method: String, _ target: String, _ body: [UInt8]) async throws -> (Int, Int64, [UInt8])

    /// Each case has the endpoint at which this process reaches its own API.
    public enum Role: Sendable {
        case member(String)
        /// A proxy may not act for a token's holder while logins are on. It then uses `forward`.
        case proxy(String, forward: Forward?)
    }

    let role: Role
    let put: (HTTPExchange, ByteBuffer, any HTTPCallForm) -> Void

    /// - Parameter put: makes the request a call of `KV/Put` with this message and the request's own credentials.
    public init(_ role: Role, put: @escaping (HTTPExchange, ByteBuffer, any HTTPCallForm) -> Void) {
        self.role = role
        self.put = put
    }
}

extension DiscoveryHost.Role {
    /// Returns a client for the requests of this token's holder.
    func client(for token: String) throws -> EtcdClient {
        var options = EtcdClientOptions()
        switch self {
        case .member(let endpoint):
            // The member takes its own process for root, unless this token confines the caller to a prefix.
            options.authenticationToken = "confined:" + TokenKeys(token).prefix
            return try EtcdClient(endpoints: [EtcdEndpoint(endpoint)], options: options)
        case .proxy(let endpoint, _): return try EtcdClient(endpoints: [EtcdEndpoint(endpoint)], options: options)
        }
    }
}

import GRPC
import NIOCore
import Synchronization
import TLS

/// Opens connections to endpoints, with TLS where the endpoint asks for it.
package final class Dialler: Sendable {
    private let tls: Mutex<TLSClient?>

    /// - Throws: if the settings' files cannot be used.
    package init(_ settings: EtcdTLS?) throws(EtcdError) {
        var client: TLSClient?
        if let settings { client = try Self.makeClient(settings) }
        tls = Mutex(client)
    }

    /// Returns what secures the connections. Without settings it is made at the first use, so a plain client never
    /// sets up OpenSSL.
    package func tlsClient() throws(EtcdError) -> TLSClient {
        if let client = tls.withLock({ $0 }) { return client }
        let client = try Self.makeClient(EtcdTLS())
        tls.withLock { $0 = client }
        return client
    }

    var hasMetSecureCluster: Bool { tls.withLock { $0 }?.hasMetSecureCluster ?? false }

    /// Connects with the timeouts and the keep-alive of `options`.
    package func connect(
        to endpoint: EtcdEndpoint, group: any EventLoopGroup, options: EtcdClientOptions
    ) async throws(EtcdError) -> RPCClient {
        var transport = options.transport
        if endpoint.usesTLS { transport.tls = try tlsClient() }
        let timeout = TimeAmount(options.connectTimeout)
        do {
            if let path = endpoint.socketPath {
                return try await RPCClient.connect(group: group, socketPath: path, timeout: timeout, options: transport)
            }
            return try await RPCClient.connect(
                group: group, host: endpoint.host, port: endpoint.port, timeout: timeout, options: transport)
        } catch {
            throw EtcdError(error as? RPCError ?? RPCError(.unavailable, "\(error)", origin: .neverSent))
        }
    }

    private static func makeClient(_ tls: EtcdTLS) throws(EtcdError) -> TLSClient {
        let settings = try tls.settings(expecting: .store)
        do { return try TLSClient(settings) } catch { throw EtcdError(local: .invalidArgument, "\(error)") }
    }
}

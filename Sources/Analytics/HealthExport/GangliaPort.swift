import LaunchModel
import NIOCore
import NIOPosix
import Synchronization
import TLS

/// Stands in for a gmond's TCP port: each connection gets the XML and is closed.
package final class GangliaPort: Sendable {
    /// These limits bound the memory that clients hold which do not read.
    private static let mostClients = 8
    private static let patience = TimeAmount.seconds(10)

    private let cluster: String
    private let isLocal: Bool
    private let hosts: @Sendable () -> [GangliaHost]
    private let clients = Atomic(0)

    /// - Parameter isLocal: answers only on loopback, because the protocol has neither TLS nor logins.
    package init(cluster: String, isLocal: Bool = false, hosts: @escaping @Sendable () -> [GangliaHost]) {
        self.cluster = cluster
        self.isLocal = isLocal
        self.hosts = hosts
    }

    /// Opens the port, and serves it until the process ends.
    package func listen(host: String, port: Int) async throws {
        _ = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            // `nc HOST PORT </dev/null` closes its side at once, and still wants the answer.
            .childChannelOption(.allowRemoteHalfClosure, value: true)
            .childChannelInitializer { client in client.eventLoop.makeCompletedFuture { try self.answer(client) } }
            .bind(host: host == "localhost" ? "127.0.0.1" : host, port: port).get()
    }

    /// A thrown error closes the connection.
    private func answer(_ client: any Channel) throws {
        guard !isLocal || client.remoteAddress?.isOfThisMachine == true else { throw ChannelError.eof }
        guard clients.add(1, ordering: .relaxed).newValue <= Self.mostClients else {
            clients.subtract(1, ordering: .relaxed)
            throw ChannelError.eof
        }
        let timer = client.eventLoop.scheduleTask(in: Self.patience) { client.close(promise: nil) }
        Task {
            let text = GangliaHost.xml(hosts(), cluster: cluster, now: Timestamp.now.milliseconds / 1_000)
            try? await client.writeAndFlush(ByteBuffer(string: text))
            clients.subtract(1, ordering: .relaxed)
            timer.cancel()
            client.close(promise: nil)
        }
    }
}

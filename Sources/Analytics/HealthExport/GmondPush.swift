import Logging
import NIOCore
import NIOPosix
import Synchronization

/// Sends the figures to a gmond's UDP port at intervals.
package final class GmondPush: Sendable {
    /// The rounds that could not be sent, or that gmond's host has refused.
    package var failureCount: Int { failures.load(ordering: .relaxed) }

    private let failures = Atomic(0)
    private let host: String
    private let port: Int

    /// gmond's default buffer holds a few hundred packets, and drops the rest of a burst.
    private static let burstPackets = 50
    private static let burstPause = Duration.milliseconds(5)

    package init(host: String, port: Int) {
        // gmond listens on IPv4 unless told otherwise, and `localhost` may be ::1 first.
        self.host = host == "localhost" ? "127.0.0.1" : host
        self.port = port
    }

    /// Sends until the task is cancelled. An outage is logged once.
    package func run(every interval: Duration, logger: Logger, hosts: @Sendable () -> [GangliaHost]) async {
        var isFailing = false
        while (try? await Task.sleep(for: interval)) != nil {
            let hosts = hosts().filter { !$0.metrics.isEmpty }
            guard !hosts.isEmpty else { continue }
            do {
                try await send(hosts)
                if isFailing { logger.info("gmond is reached again", metadata: ["gmond": "\(host):\(port)"]) }
                isFailing = false
            } catch {
                if Task.isCancelled { return }
                failures.add(1, ordering: .relaxed)
                logger.log(
                    level: isFailing ? .debug : .warning,
                    "cannot send to gmond; check --gmond and its udp_recv_channel",
                    metadata: ["gmond": "\(host):\(port)", "error": "\(error)"])
                isFailing = true
            }
        }
    }

    /// Each round looks the name up again. The socket is connected, because only then does the system report a closed port.
    private func send(_ hosts: [GangliaHost]) async throws {
        let address = try await NIOThreadPool.singleton.runIfActive {
            try SocketAddress.makeAddressResolvingHost(self.host, port: self.port)
        }
        let refusal = Refusal()
        let channel = try await DatagramBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .channelInitializer { $0.pipeline.addHandler(refusal) }.connect(to: address).get()
        defer { channel.close(promise: nil) }
        for host in hosts {
            let packets = host.packets
            for start in stride(from: 0, to: packets.count, by: Self.burstPackets) {
                let writes: [EventLoopFuture<Void>] = packets[start...].prefix(Self.burstPackets).map {
                    channel.write(ByteBuffer(bytes: $0))
                }
                channel.flush()
                try await EventLoopFuture.andAllSucceed(writes, on: channel.eventLoop).get()
                try await Task.sleep(for: Self.burstPause)
                if let error = refusal.error.withLock({ $0 }) { throw error }
            }
        }
    }
}

/// Keeps an error that arrives after its packet was sent.
private final class Refusal: ChannelInboundHandler, Sendable {
    typealias InboundIn = AddressedEnvelope<ByteBuffer>

    let error = Mutex<(any Error)?>(nil)

    func errorCaught(context: ChannelHandlerContext, error: any Error) { self.error.withLock { $0 = error } }
}

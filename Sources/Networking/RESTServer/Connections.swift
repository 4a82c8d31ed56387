import FairShares
import HostPort
internal import HummingbirdCore
import Logging
internal import NIOCore
import REST
import TLS

/// Sets up accepted connections, and cancels the task of each when it closes.
struct Connections: ServerChildChannel {
    private let http: HTTP1Channel
    private let tls: TLSServer?
    /// The connections of each client's network.
    private let shares: Shares
    /// A balancer carries the connections of many clients, and has to share them out itself.
    private let balancers: [IPNetwork]

    /// - Parameter limit: the most connections of the server.
    init(_ responder: Responder, limit: Int) throws {
        let configuration = responder.configuration
        shares = Shares(each: limit / 2, assured: 0)
        balancers = configuration.trustedProxies
        let keyPair = configuration.identity.map { TLSKeyPair(certificateFile: $0.certificate, keyFile: $0.key) }
        var settings = configuration.clusterPort?.tls ?? keyPair.map(TLSServerSettings.init)
        if let ingressNodes = configuration.doors { settings?.authoritiesFile = ingressNodes.authorityFile }
        tls = try settings.map { try TLSServer($0, logger: responder.logger) }
        http = HTTP1Channel(
            responder: { request, _, channel in try await responder.respond(to: request, on: channel) },
            configuration: .init(
                additionalChannelHandlers: [ParserRefusals()],
                idleTimeout: TimeAmount(responder.configuration.idleTimeout),
                httpDecoderConfiguration: .init(
                    maxHeaderFieldSize: ParserRefusals.mostFieldBytes, maxHeaderListSize: ParserRefusals.mostHeadBytes,
                    maxHeaderFieldCount: ParserRefusals.mostHeaders)))
    }

    func setup(channel: any Channel, logger: Logger) -> EventLoopFuture<HTTP1Channel.Value> {
        // With half closure, a quiet stream would not notice that its client has left.
        channel.setOption(.allowRemoteHalfClosure, value: false)
            .flatMapThrowing { try tls?.secure(channel) }
            .flatMap { _ in http.setup(channel: channel, logger: logger) }
    }

    func handle(value: HTTP1Channel.Value, logger: Logger) async {
        let peer = value.channel.remoteAddress?.ipAddress ?? ""
        let network = ClientNetwork(peer)
        let isCounted = !balancers.contains { $0.contains(peer) }
        let slot = isCounted ? shares.take(for: network.sitePrefix ?? network.name) : nil
        defer { slot?.hold() }
        // A failure in `setup` would end the server.
        if isCounted, slot == nil { value.channel.close(promise: nil) }
        let task = Task { await http.handle(value: value, logger: logger) }
        value.channel.closeFuture.whenComplete { _ in task.cancel() }
        await withTaskCancellationHandler {
            await task.value
        } onCancel: {
            value.channel.close(promise: nil)
        }
    }
}

import GRPC
import Logging
import NIOCore
import Trust

/// The side of a worker's proxy that faces the voters, without a port for clients.
///
/// `simulated-nodes` runs thousands of these in one process. They choose, check and change their voter by the code that
/// ships, so a measured fleet behaves as a real one does. Use it only on its event loop.
package final class BareProxy {
    /// Called when the connection is lost or replaced. A watch stream must then be opened again.
    package var onLinkChanged: () -> Void = {}

    private let monitor: MemberMonitor
    private let upstream: Upstream
    private let token: String?
    private var timer: Scheduled<Void>?

    /// - Parameter patience: how long a call may wait for a voter.
    package init(_ trust: MachineTrust, patience: TimeAmount, loop: any EventLoop, logger: Logger) throws {
        var options = ProxyOptions()
        options.dialler = try MemberDialler(trust, logger: logger)
        token = CallerRule(machine: trust.machine, stage: trust.stage).ownToken
        monitor = MemberMonitor(options, cluster: KnownCluster(id: 0), loop: loop, logger: logger)
        upstream = Upstream(monitor, namespace: nil, patience: patience)
    }

    package func start(endpoints: [String]) {
        monitor.onLinkChanged = { [self] in
            upstream.linkChanged()
            onLinkChanged()
        }
        monitor.suggest(endpoints)
        tick()
    }

    /// Makes a call as the node's agent does.
    package func call(
        _ path: String, _ request: ByteBuffer, completion: @escaping (Result<ByteBuffer, GRPCStatus>) -> Void
    ) {
        guard let method = ([.renewal] + ProxyMethod.all).first(where: { $0.rpc.path == path }) else {
            return completion(.failure(GRPCStatus(.unimplemented, "no method \(path)")))
        }
        upstream.ask(
            method, request, .ofAgent(token: token, requiresLeader: method.isRepeatable), completion: completion)
    }

    /// Returns nil without a connection.
    package func openWatchStream(receiver: @escaping (RPCRelayStream.Event) -> Void) -> RPCRelayStream? {
        monitor.link?.client.relay(
            path: ProxyMethod.watchPath, metadata: CallMetadata(token: token).fields, receiver: receiver)
    }

    /// Closes the connection, as a failure of the network would.
    package func dropConnection() { monitor.link?.close() }

    private func tick() {
        let now = NIODeadline.now()
        monitor.tick(now)
        upstream.tick(now)
        let soon = now + ProxyRouter.tickInterval
        guard monitor.isQuiet, upstream.isQuiet else { return setTimer(soon) }
        setTimer(max(monitor.pace.nextRegularCheck, soon))
        monitor.resumeTicks = { [self] in setTimer(.now() + ProxyRouter.tickInterval) }
    }

    private func setTimer(_ deadline: NIODeadline) {
        monitor.resumeTicks = nil
        timer?.cancel()
        timer = monitor.loop.assumeIsolated().scheduleTask(deadline: deadline) { self.tick() }
    }
}

import Foundation
import Logging
import NIOCore
import Proxy
import Trust

/// The figures of all nodes of this process. Times are seconds of the monotonic clock.
struct FleetStatus: Encodable {
    var time: Double
    /// The nodes whose watches stand on their present connection.
    var watching: Int
    /// The instances that the store knows as running.
    var running: Int
    /// Every node's lease was granted or renewed by a request from this time or later.
    var renewedSince: Double
    /// The least time that a lease had left since the last status. An agent gives its lease up at zero.
    var leastLeaseLeft: Double?
    /// How often a node has got a connection.
    var connections: Int
    /// The number of nodes that have failed, and the first reason.
    var failed: Int
    var failure: String?
}

/// The nodes of this process. Use it only on its event loop.
final class Fleet {
    private let voters: [String]
    private let leaseSeconds: Int64
    private let loop: any EventLoop
    private let logger: Logger
    private var nodes: [SimulatedNode] = []

    init(voters: [String], leaseSeconds: Int64, loop: any EventLoop, logger: Logger) {
        self.voters = voters
        self.leaseSeconds = leaseSeconds
        self.loop = loop
        self.logger = logger
    }

    /// Starts a node. The future succeeds when it has registered.
    func add(_ trust: MachineTrust) throws -> EventLoopFuture<Void> {
        let proxy = try BareProxy(trust, patience: .seconds(7), loop: loop, logger: logger)
        let node = SimulatedNode(trust, NodeStore(proxy, loop: loop), leaseSeconds: leaseSeconds)
        nodes.append(node)
        let registered = loop.makePromise(of: Void.self)
        node.start { registered.succeed() }
        proxy.start(endpoints: voters)
        return registered.futureResult
    }

    func dropConnections() { for node in nodes { node.store.proxy.dropConnection() } }

    func printStatus() {
        let now = NIODeadline.now()
        let failures = nodes.compactMap { node in node.store.failure.map { "\(node.name): \($0)" } }
        let status = FleetStatus(
            time: now.seconds, watching: nodes.count { $0.watch.isStanding },
            running: nodes.reduce(0) { $0 + $1.running.count },
            renewedSince: nodes.map(\.lease.renewedAt).min()?.seconds ?? 0,
            leastLeaseLeft: nodes.compactMap { $0.lease.takeLeastTimeLeft(at: now) }.min()?.seconds,
            connections: nodes.reduce(0) { $0 + $1.watch.streams }, failed: failures.count, failure: failures.first)
        guard let line = try? JSONEncoder().encode(status) else { return }
        FileHandle.standardOutput.write(line + [UInt8(ascii: "\n")])
    }
}

extension NIODeadline {
    fileprivate var seconds: Double { Double(uptimeNanoseconds) / 1e9 }
}

extension TimeAmount {
    fileprivate var seconds: Double { Double(nanoseconds) / 1e9 }
}

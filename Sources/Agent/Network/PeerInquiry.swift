import Dispatch
import EtcdClient
import GRPC
import HostPort
import LaunchModel
import LocalNode
import NIOCore
import Trust
import Waiting

/// Asks the resolver, the store and the other nodes. Each may be slow, so no installation waits for this.
struct PeerInquiry {
    private static let mostProofsAtOnce = 16

    private let context: NodeContext
    private var silentSince: [String: ContinuousClock.Instant] = [:]

    init(_ context: NodeContext) { self.context = context }

    /// Looks up the nodes that are known by host names. A name that fails keeps its last address.
    func resolveHosts(of state: NetworkState) async -> [String: NodeAddress] {
        let hosts = (state.nodes.values.map(\.host) + [context.configuration.advertiseHost]).filter {
            !IPNetwork.isAddress($0)
        }
        let resolved = try? await DispatchQueue.global().result {
            hosts.reduce(into: [String: NodeAddress]()) { resolved, host in
                let addresses = HostAddresses.resolve(host)?.compactMap(NodeAddress.init).sorted()
                resolved[host] = addresses?.first { !$0.isSix } ?? addresses?.first ?? state.resolved[host]
            }
        }
        return resolved ?? state.resolved
    }

    /// Returns those of the live nodes that have had no handshake for longer than `grace`.
    mutating func silent(among live: [String], grace: Duration) -> [String] {
        silentSince = Dictionary(live.map { [silentSince] in ($0, silentSince[$0] ?? .now) }) { first, _ in first }
        return silentSince.filter { .now - $0.value >= grace }.keys.sorted()
    }

    /// Lets nodes prove their claims, and passes on each one that holds.
    func prove(
        _ claims: [String: NetworkState.Claim], of state: NetworkState,
        accept: @escaping @Sendable (String, NetworkState.Claim) -> Void
    ) async {
        await withTaskGroup(of: Void.self) { group in
            for (index, (name, claim)) in claims.enumerated() {
                guard let port = state.nodes[name]?.agentPort else { continue }
                if index >= Self.mostProofsAtOnce { await group.next() }
                group.addTask { if await finds(name, at: claim.address, port: port) { accept(name, claim) } }
            }
        }
    }

    /// Whether the agent of this node answers at the address. A worker writes its own record, and could name any.
    private func finds(_ node: String, at address: NodeAddress, port: Int) async -> Bool {
        let endpoint = EtcdEndpoint(host: address.description, port: port)
        guard let connection = try? await context.client.connect(toAgentOf: node, at: endpoint, timeout: .seconds(3))
        else { return false }
        await connection.close()
        return true
    }

    /// Returns those of the nodes that are registered; nil while the store is down.
    func live(among nodes: [String]) async -> [String]? {
        var live: [String] = []
        for start in stride(from: 0, to: nodes.count, by: 64) {
            let some = Array(nodes[start...].prefix(64))
            let reads = Transaction().then(some.map { .get(.key(Keys.alive($0))) })
            guard let answer = try? await context.client.commit(reads, timeout: .seconds(3)) else { return nil }
            live += some.indices.filter { answer.get($0)?.first != nil }.map { some[$0] }
        }
        return live
    }
}

extension MachineTrust {
    /// The number of revoked machines and people of each name.
    var revocationCounts: [String: Int] { revocations.values.reduce(into: [:]) { $0[$1.name, default: 0] += 1 } }
}

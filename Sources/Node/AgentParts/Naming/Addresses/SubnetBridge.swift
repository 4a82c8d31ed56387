import Containers
import Foundation
import LaunchModel
import NodeKit
import Synchronization
import Waiting

/// Makes the engine's network for the node's subnet, and finds out whether containers can work on it.
final class SubnetBridge: Sendable {
    private struct Listing: Decodable {
        struct Chain: Decodable {
            var family, table, name: String
            var hook, policy: String?
        }
        struct Entry: Decodable { var chain: Chain? }

        var nftables: [Entry]
    }

    /// Docker drops what is forwarded to its bridges or between them, unless its chain for the owner's rules accepts it.
    /// Our own table has decided about these packets by then.
    private static let pastDocker = [
        ["-i", ContainerSubnet.overlayPrefix + "+"], ["-o", ContainerSubnet.overlayPrefix + "+"],
        ["-m", "conntrack", "--ctorigdst", Naming.range],
    ].map { ["DOCKER-USER"] + $0 + ["-m", "comment", "--comment", "gulp", "-j", "ACCEPT"] }

    private let engine: ContainerEngine?
    private let turns = KeyedLock<Int>()
    private let lastProblem = Mutex<String?>(nil)
    /// Whether the engine is root's on this machine, once that is known. Another one's bridges are not in the node's network.
    private let isSuitable = Mutex<Bool?>(nil)

    init(_ context: NodeContext) { engine = context.configuration.containerEngine.flatMap(ContainerEngine.init) }

    /// The reason why the last container has got no address, with the fix.
    var problem: String? {
        get { lastProblem.withLock { $0 } }
        set { lastProblem.withLock { $0 = newValue } }
    }

    /// Returns whether a container can start in the subnet. If not, it starts on the engine's own bridge.
    func prepare(_ subnet: ContainerSubnet) async throws -> Bool {
        do {
            try await turns.withLock([0]) { try await provide(subnet) }
            problem = nil
        } catch let error as AgentError {
            problem = error.description
        } catch DockerError.refused(_, let message) {
            problem = "its container engine makes no network \(subnet): \(message)"
        }
        try Task.checkCancellation()
        return problem == nil
    }

    /// Puts the rules into Docker's chain again. A machine without Docker has no such chain.
    func passDocker() async {
        guard let listed = try? await NetworkTool.iptables("--wait", "--list-rules", "DOCKER-USER"),
            String(decoding: listed, as: UTF8.self).ranges(of: "--comment gulp ").count < Self.pastDocker.count
        else { return }
        for rule in Self.pastDocker where (try? await NetworkTool.iptables.run(["--wait", "--check"] + rule)) == nil {
            // The other nodes' probes show a failure.
            _ = try? await NetworkTool.iptables.run(["--wait", "--insert"] + rule)
        }
    }

    private func provide(_ subnet: ContainerSubnet) async throws {
        guard let engine, engine.address.hasPrefix("unix://"), try await isRoots(engine) else {
            throw AgentError("its container engine is not root's on a local socket; use that one")
        }
        try await engine.provideNetwork(for: subnet, mtu: Self.uplinkMTU)
        await passDocker()
        guard let table = try await Self.tableThatDrops() else { return }
        let (bridge, overlay) = (ContainerSubnet.bridgePrefix, ContainerSubnet.overlayPrefix)
        throw AgentError(
            "its firewall drops forwarded packets (\(table)); let it forward from and to the interfaces "
                + "\(bridge)* and \(overlay)*, and restart its assemblies")
    }

    private func isRoots(_ engine: ContainerEngine) async throws -> Bool {
        if let known = isSuitable.withLock({ $0 }) { return known }
        let found = try await !engine.isRootless()
        isSuitable.withLock { $0 = found }
        return found
    }

    /// Downloads hang in a container whose packets are larger than the way to the internet takes.
    private static func uplinkMTU() async throws -> Int {
        struct Link: Decodable { var mtu: Int }
        let usual = 1_500
        let routes = try await NetworkTool.ip("-4", "--json", "route", "show", "default")
        guard let device = routes.listed(as: NetworkTool.Device.self).compactMap(\.dev).first else { return usual }
        let link = try await NetworkTool.ip("--json", "link", "show", "dev", device).listed(as: Link.self).first
        return min(link?.mtu ?? usual, usual)
    }

    /// Finds a firewall that forwards only what it names, and does not name our bridge. Its owner may have named the
    /// engine's, so a container would lose on ours what works today.
    private static func tableThatDrops() async throws(AgentError) -> String? {
        let listed = try await NetworkTool.nft("--json", "list", "chains")
        let chains = ((try? JSONDecoder().decode(Listing.self, from: Data(listed)))?.nftables ?? []).compactMap(\.chain)
        for chain in chains
        where chain.hook == "forward" && chain.policy == "drop" && ["ip", "inet"].contains(chain.family) {
            let rules = try await NetworkTool.nft("list", "table", chain.family, chain.table)
            if !String(decoding: rules, as: UTF8.self).contains(ContainerSubnet.bridgePrefix) {
                return "table \(chain.family) \(chain.table)"
            }
        }
        return nil
    }
}

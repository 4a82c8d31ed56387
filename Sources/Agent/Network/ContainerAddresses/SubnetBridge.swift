import Containers
import LaunchModel
import LocalNode
import Synchronization
import Waiting

/// Makes the engine's network for the node's subnet, and finds out whether containers can work on it.
final class SubnetBridge: Sendable {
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
        var found: String?
        do { try await turns.withLock([0]) { try await provide(subnet) } } catch let error as AgentError {
            found = error.description
        } catch DockerError.refused(_, let message) {
            found = "its container engine makes no network \(subnet): \(message)"
        }
        try Task.checkCancellation()
        problem = found
        return found == nil
    }

    /// Whether a container with this host name can be on the bridge. Docker would give the name to the DNS of all
    /// containers there, so one organisation could take a name that another looks up.
    func takes(hostname: String?) async throws -> Bool { try await hostname == nil ? true : engine?.isPodman() == true }

    private func provide(_ subnet: ContainerSubnet) async throws {
        guard let engine, engine.address.hasPrefix("unix://"), try await isRoots(engine) else {
            throw AgentError("its container engine is not root's on a local socket; use that one")
        }
        try await engine.provideNetwork(for: subnet, hasOwnersChain: Self.hasOwnersChain, mtu: Self.uplinkMTU)
        if let table = try await Ruleset.read(isBrief: true).tableBanningOnlyEngineBridges {
            throw AgentError(
                "its firewall drops packets of the container engine's own bridge (table \(table)); "
                    + "repeat those rules for the interfaces \(ContainerSubnet.bridgePrefix)*, and restart its assemblies"
            )
        }
    }

    private func isRoots(_ engine: ContainerEngine) async throws -> Bool {
        if let known = isSuitable.withLock({ $0 }) { return known }
        let found = try await !engine.isRootless()
        isSuitable.withLock { $0 = found }
        return found
    }

    private static func hasOwnersChain() async -> Bool {
        (try? await NetworkTool.iptables("--wait", "--list-rules", "DOCKER-USER")) != nil
    }

    /// Downloads hang in a container whose packets are larger than the MTU of the path to the internet.
    private static func uplinkMTU() async throws -> Int {
        struct Link: Decodable { var mtu: Int }
        let usual = 1_500
        guard let device = try await NetworkTool.uplinks(ofFamily: "-4").first else { return usual }
        let link = try await NetworkTool.ip("--json", "link", "show", "dev", device).listed(as: Link.self).first
        return min(link?.mtu ?? usual, usual)
    }
}

import EtcdClient
import LaunchModel
import Trust

/// An admin's change of the network. A mode that is nil stays as it is.
public struct NetworkOrder: Codable, Sendable {
    public var privateNetwork: NetworkSettings.Mode?
    public var walls: NetworkSettings.Mode?
    /// Switches a feature on even if its mode `preview` has shown problems; nil for false.
    public var force: Bool?

    public init(privateNetwork: NetworkSettings.Mode? = nil, walls: NetworkSettings.Mode? = nil, force: Bool? = nil) {
        self.privateNetwork = privateNetwork
        self.walls = walls
        self.force = force
    }
}

/// The operations on the network, in the store or through a gateway.
public protocol NetworkAccess: Sendable {
    /// Reads the settings, and the nodes' reports on them.
    func network() async throws -> NetworkStatus

    /// Changes the settings. A feature goes on only after its mode `preview` has shown no problem.
    func setNetwork(_ order: NetworkOrder) async throws -> NetworkStatus
}

extension LaunchStore: NetworkAccess {
    public func network() async throws -> NetworkStatus { try await readNetwork().status }

    public func setNetwork(_ order: NetworkOrder) async throws -> NetworkStatus {
        while true {
            let (status, revision) = try await readNetwork()
            let wanted = NetworkSettings(
                privateNetwork: order.privateNetwork ?? status.privateNetwork, walls: order.walls ?? status.walls)
            if wanted != NetworkSettings(), try await client.trustState()?.stage != .secure {
                throw OperationError(
                    .refused, "an open cluster has no private network and no network isolation; run gulpctl secure")
            }
            if order.force != true {
                try Self.check("private", from: status.privateNetwork, to: wanted.privateNetwork, status.tunnelProblems)
                try Self.check(
                    "walls", from: status.walls, to: wanted.walls, status.wallProblems + status.crossings.map(\.text))
            }
            let change = Transaction.if(.modRevision(.key(Keys.network), .equal, revision))
                .then(.put(Keys.network, wanted.json))
            if try await client.change(change, mayRepeat: true).succeeded { return try await network() }
        }
    }

    private static func check(
        _ feature: String, from present: NetworkSettings.Mode, to wanted: NetworkSettings.Mode, _ findings: [String]
    ) throws(OperationError) {
        guard wanted == .on, present != .on else { return }
        guard present == .preview else {
            throw OperationError(.refused, "first see what would be cut, by megam network \(feature) preview")
        }
        guard let first = findings.first else { return }
        let more = findings.count > 1 ? " (megam network shows \(findings.count - 1) more)" : ""
        throw OperationError(.refused, "the preview goes on, because \(first)\(more). --force accepts that")
    }

    private func readNetwork() async throws -> (status: NetworkStatus, revision: Int64) {
        var (inventory, keys) = try await inventoryAndKeys(Inventory.clusterRanges + [.key(Keys.network)])
        let stored = keys.first { $0.keyText == Keys.network }
        let settings = try stored.map { try NetworkSettings(json: $0.value) } ?? NetworkSettings()
        if settings.walls != .off { try await addOwnerships(to: &inventory) }
        return (NetworkStatus(settings, inventory), stored?.modRevision ?? 0)
    }
}

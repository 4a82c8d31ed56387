import LaunchModel
import Operations
import REST
import Voters

/// The request to take a machine out of the cluster.
public struct RetirementOrder: Codable, Sendable, Exemplified {
    public static let examples = [#"{"abandonVolumes": false}"#]

    public var abandonVolumes: Bool?

    public init(abandonVolumes: Bool? = nil) { self.abandonVolumes = abandonVolumes }
}

/// A page of the nodes, with the state of the cluster.
public struct NodePage: Codable, Sendable {
    public var items: [NodeList.Node]
    public var next: String?
    public var brake: EngineStatus.Brake?
    public var refusals: [String: NodeRefusal]
    public var store: VoterStatus?
    public var security: ClusterSecurity?

    public init(
        items: [NodeList.Node], next: String? = nil, brake: EngineStatus.Brake? = nil, refusals: [String: NodeRefusal],
        store: VoterStatus? = nil, security: ClusterSecurity? = nil
    ) {
        self.items = items
        self.next = next
        self.brake = brake
        self.refusals = refusals
        self.store = store
        self.security = security
    }
}

/// The leading engine, or the reason why no fit one leads.
public struct EngineNews: Codable, Sendable {
    public var leader: String?
    public var warning: String?

    public init(leader: String? = nil, warning: String? = nil) {
        self.leader = leader
        self.warning = warning
    }
}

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

/// The request for a line that adds a server.
public struct JoinOrder: Codable, Sendable, Exemplified {
    public static let examples = [#"{"name": "n4"}"#]

    /// The name of the new node.
    public var name: String
    /// The server's address at which the other nodes reach it; nil lets the server choose.
    public var address: String?
    /// Makes it a voter, with ingress, an engine and a gateway; nil for a worker.
    public var voter: Bool?

    public init(name: String, address: String? = nil) {
        self.name = name
        self.address = address
    }
}

/// A line of shell that makes a server a worker. It is a secret until it is used or has expired.
public struct JoinLine: Codable, Sendable {
    public var line: String
    public var expiresAt: Timestamp

    public init(line: String, expiresAt: Timestamp) {
        self.line = line
        self.expiresAt = expiresAt
    }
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
public struct EngineLeadership: Codable, Sendable {
    public var leader: String?
    public var warning: String?

    public init(leader: String? = nil, warning: String? = nil) {
        self.leader = leader
        self.warning = warning
    }
}

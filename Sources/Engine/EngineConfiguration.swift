import EtcdClient
import LaunchModel
import Scheduler
import Timetable

/// How an engine behaves.
public struct EngineConfiguration: Sendable {
    /// The engine's name in the election and in ``LaunchModel/EngineStatus``.
    public var name: String
    /// Members of the store; at least one.
    public var endpoints: [EtcdEndpoint]
    /// The TLS settings and the user for the store.
    package var access = EtcdAccess()
    /// Whether the client also uses the other members that the endpoints announce.
    public var followsMembers = true
    /// How long the leader may be silent before another engine takes over.
    public var leaseTTL: Duration = .seconds(10)
    /// How long a node must have been absent before its instances are moved: see ``Planner/Configuration/nodeGrace``.
    public var nodeGrace: Duration = .seconds(5)
    /// How long a node that went down without assignments still counts for the brake.
    public var brakeWindow: Duration = .seconds(60)
    /// After how long the record of an absent node that has no assignments is deleted.
    public var forgetNodesAfter: Duration = .seconds(86_400)
    /// The id of the store in which the engine was elected.
    var store: String?
    /// The least time between two writes about one assembly that only change the reason.
    public var reasonInterval: Duration = .seconds(5)
    /// How long a new run must stay healthy, unless its component sets `update.stable-for`.
    public var stableFor: Duration = .milliseconds(UpdateRule.defaultStableForMilliseconds)
    /// How long a fault must last to open an incident.
    package var incidentAfter: Duration = .seconds(20)
    /// The addresses from which nodes get the subnets of their containers. With none they get no subnets.
    package var containerRanges = ContainerSubnet.usualRanges
    /// How many transactions may be in flight at once.
    public var maximumCommits = 8
    /// Is asked after each election that this engine wins. With true it queues again, behind the other candidates.
    package var standsBack: (@Sendable (EtcdClient) async throws -> Bool)?

    public init(name: String, endpoints: [EtcdEndpoint]) {
        self.name = name
        self.endpoints = endpoints
    }

    var planner: Planner.Configuration {
        var planner = Planner.Configuration()
        planner.nodeGrace = nodeGrace.milliseconds
        planner.brakeAftermath = 3 * nodeGrace.milliseconds
        planner.brakeWindow = brakeWindow.milliseconds
        planner.forgetNodesAfter = forgetNodesAfter.milliseconds
        planner.reasonInterval = reasonInterval.milliseconds
        planner.stableFor = stableFor.milliseconds
        planner.store = store
        planner.givesSubnets = !containerRanges.isEmpty
        planner.zones = { ZoneRules.installed($0) }
        return planner
    }
}

import LaunchModel

/// A reason why a node cannot take an instance.
enum Obstacle: Sendable, Hashable {
    case isLost
    case isUnreadable
    case isNotAdmitted
    case isDraining
    case isExcluded
    case policy(String, PlaceRule)
    /// The node lacks the zone or label that a policy goes by.
    case noPlace(policy: String, by: String)
    case zone(String)
    case label(String)
    /// The node is another instance's own machine.
    case isReserved
    case isNotOwnMachine
    case user(String)
    case hasNoContainerEngine
    case servesNoNames
    case enforcesNoLimits
    case isolatesNoCopies
    case architecture(needed: String, own: String)
    case hasFullDisk
    case cores(free: Int64, of: Int64)
    case memory(free: Int64, of: Int64)
    case port(Int, holder: InstanceID)
    case ingressPort(Int)

    /// The obstacle as a cause, without a count of nodes.
    var cause: Cause {
        switch self {
        case .isLost: Cause.nodeLost
        case .isUnreadable: Cause.nodeUnreadable
        case .isNotAdmitted: Cause.nodeNotAdmitted
        case .isDraining: Cause.nodeDraining
        case .isExcluded: Cause.nodeHasInstance
        case .policy(let name, let rule): Cause.nodeRuledOut(policy: name, name: "\(rule.kind)", detail: rule.by)
        case .noPlace(let name, let by): Cause.nodeLacksTopology(policy: name, detail: by)
        case .zone(let zone): Cause.wrongZone(detail: zone)
        case .label(let label): Cause.lacksLabel(detail: label)
        case .isReserved: Cause.nodeReserved
        case .isNotOwnMachine: Cause.notOwnMachine
        case .user(let user): Cause.cannotRunAsUser(detail: user)
        case .hasNoContainerEngine: Cause.noContainerEngine
        case .servesNoNames: Cause.servesNoNames
        case .enforcesNoLimits: Cause.enforcesNoLimits
        case .isolatesNoCopies: Cause.isolatesNoCopies
        case .architecture(let needed, let own): Cause.wrongArchitecture(name: own, detail: needed)
        case .hasFullDisk: Cause.diskFull
        case .cores(let free, let all): Cause.notEnoughCpu(free: free, capacity: all)
        case .memory(let free, let all): Cause.notEnoughMemory(free: free, capacity: all)
        case .port(let port, let holder): Cause.portTaken(holder: holder, port: port)
        case .ingressPort(let port): Cause.doorHasPort(port: port)
        }
    }
}

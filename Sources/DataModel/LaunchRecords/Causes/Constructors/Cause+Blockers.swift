/// The constructors of the causes about what keeps an instance from a node.
extension Cause {
    // MARK: Blockers

    package static func noNodeFits(instance: InstanceID, total: Int, because reasons: [Cause?]) -> Cause {
        Cause(.noNodeFits, instance: instance, total: total, because: reasons)
    }
    package static func notPlaced(instance: InstanceID, needs: Resources?, because reason: Cause?) -> Cause {
        var cause = Cause(.notPlaced, instance: instance, because: [reason])
        cause.needs = needs
        return cause
    }
    package static func waitsForMachine(because reason: Cause?) -> Cause { Cause(.waitsForMachine, because: [reason]) }
    package static func waitsForMachine(names: [String], count: Int) -> Cause {
        Cause(.waitsForMachine, names: names, count: count)
    }
    package static func poolBlocked(instance: InstanceID?, name: String?, detail: String?) -> Cause {
        Cause(.poolBlocked, instance: instance, name: name, detail: detail)
    }
    package static func pinnedNodeUnfit(instance: InstanceID, node: String, because reason: Cause?) -> Cause {
        Cause(.pinnedNodeUnfit, instance: instance, node: node, because: [reason])
    }
    package static func tiedToVolumes(instance: InstanceID, node: String) -> Cause {
        Cause(.tiedToVolumes, instance: instance, node: node)
    }
    package static func runsOnlyOnce(of run: some PlacedInstance) -> Cause {
        Cause(.runsOnlyOnce, instance: run.instance, node: run.node)
    }
    package static func pinnedByVolumes(because reasons: [Cause?]) -> Cause {
        Cause(.pinnedByVolumes, because: reasons)
    }
    package static func cannotMove(because reasons: [Cause?]) -> Cause { Cause(.cannotMove, because: reasons) }
    package static func needsSecondNode(because reason: Cause?) -> Cause { Cause(.needsSecondNode, because: [reason]) }
    package static func ownNodeUnfit(because reasons: [Cause?]) -> Cause { Cause(.ownNodeUnfit, because: reasons) }
    package static func lostAndUnplaced(of run: some PlacedInstance, because reason: Cause?) -> Cause {
        Cause(.lostAndUnplaced, instance: run.instance, node: run.node, because: [reason])
    }
    package static func lostWithVolumes(of run: some PlacedInstance, because reason: Cause?) -> Cause {
        Cause(.lostWithVolumes, instance: run.instance, node: run.node, because: [reason])
    }
    package static func noPlaceInTime(instance: InstanceID, milliseconds: Int64, because reason: Cause?) -> Cause {
        Cause(.noPlaceInTime, instance: instance, milliseconds: milliseconds, because: [reason])
    }
    package static func placedWithOthers(because reason: Cause?) -> Cause {
        Cause(.placedWithOthers, because: [reason])
    }
    package static func unmarkedCopy(name: String) -> Cause { Cause(.unmarkedCopy, name: name) }

    // MARK: An organisation's rules

    package static func permissionMissing(component: String, field: String, name: String, organisation: String?)
        -> Cause
    {
        var cause = Cause(.permissionMissing, component: component, name: name)
        cause.field = field
        cause.organisation = organisation
        return cause
    }
    package static func permissionRevoked(of run: some PlacedInstance, because reason: Cause?) -> Cause {
        Cause(.permissionRevoked, instance: run.instance, node: run.node, because: [reason])
    }
    package static func cpuQuota(organisation: String, capacity: Int64, used: Int64, needed: Int64) -> Cause {
        var cause = Cause(.cpuQuota, capacity: capacity)
        cause.organisation = organisation
        cause.used = used
        cause.needed = needed
        return cause
    }
    package static func memoryQuota(organisation: String, capacity: Int64, used: Int64, needed: Int64) -> Cause {
        var cause = Cause(.memoryQuota, capacity: capacity)
        cause.organisation = organisation
        cause.used = used
        cause.needed = needed
        return cause
    }
    package static func instanceQuota(organisation: String, capacity: Int64, used: Int64, needed: Int64) -> Cause {
        var cause = Cause(.instanceQuota, capacity: capacity)
        cause.organisation = organisation
        cause.used = used
        cause.needed = needed
        return cause
    }
    package static func machineQuota(organisation: String, capacity: Int64, used: Int64, needed: Int64) -> Cause {
        var cause = Cause(.machineQuota, capacity: capacity)
        cause.organisation = organisation
        cause.used = used
        cause.needed = needed
        return cause
    }
    package static func routeQuota(organisation: String, capacity: Int64, used: Int64, needed: Int64) -> Cause {
        var cause = Cause(.routeQuota, capacity: capacity)
        cause.organisation = organisation
        cause.used = used
        cause.needed = needed
        return cause
    }
    package static func resourceUndeclared(component: String, field: String, organisation: String) -> Cause {
        var cause = Cause(.resourceUndeclared, component: component)
        cause.field = field
        cause.organisation = organisation
        return cause
    }
    package static func needsSecondRun(because reason: Cause?) -> Cause { Cause(.needsSecondRun, because: [reason]) }
    package static func unreadableRules(organisation: String, detail: String?) -> Cause {
        var cause = Cause(.unreadableRules, detail: detail)
        cause.organisation = organisation
        return cause
    }

    // MARK: A node's obstacles

    package static let nodeLost = Cause(.nodeLost)
    package static let nodeUnreadable = Cause(.nodeUnreadable)
    package static let nodeNotAdmitted = Cause(.nodeNotAdmitted)
    package static let nodeDraining = Cause(.nodeDraining)
    package static let nodeHasInstance = Cause(.nodeHasInstance)
    package static func nodeRuledOut(policy: String, name: String, detail: String?) -> Cause {
        Cause(.nodeRuledOut, policy: policy, name: name, detail: detail)
    }
    package static func nodeLacksTopology(policy: String, detail: String?) -> Cause {
        Cause(.nodeLacksTopology, policy: policy, detail: detail)
    }
    package static func wrongZone(detail: String?) -> Cause { Cause(.wrongZone, detail: detail) }
    package static func lacksLabel(detail: String?) -> Cause { Cause(.lacksLabel, detail: detail) }
    package static let nodeReserved = Cause(.nodeReserved)
    package static let notOwnMachine = Cause(.notOwnMachine)
    package static func cannotRunAsUser(detail: String?) -> Cause { Cause(.cannotRunAsUser, detail: detail) }
    package static let noContainerEngine = Cause(.noContainerEngine)
    package static let servesNoNames = Cause(.servesNoNames)
    package static let enforcesNoLimits = Cause(.enforcesNoLimits)
    package static let isolatesNoCopies = Cause(.isolatesNoCopies)
    package static func wrongArchitecture(name: String, detail: String?) -> Cause {
        Cause(.wrongArchitecture, name: name, detail: detail)
    }
    package static let diskFull = Cause(.diskFull)
    package static func notEnoughCpu(free: Int64, capacity: Int64) -> Cause {
        Cause(.notEnoughCpu, free: free, capacity: capacity)
    }
    package static func notEnoughMemory(free: Int64, capacity: Int64) -> Cause {
        Cause(.notEnoughMemory, free: free, capacity: capacity)
    }
    package static func portTaken(holder: InstanceID, port: Int) -> Cause {
        Cause(.portTaken, holder: holder, port: port)
    }
    package static func doorHasPort(port: Int) -> Cause { Cause(.doorHasPort, port: port) }
}

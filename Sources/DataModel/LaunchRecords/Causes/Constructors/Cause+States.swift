/// The constructors of the causes about the states of assemblies, nodes and instances.
extension Cause {
    // MARK: Other

    package static func other(detail: String?) -> Cause { Cause(.other, detail: detail) }

    // MARK: An assembly's states

    package static func launched(names: [String], count: Int) -> Cause { Cause(.launched, names: names, count: count) }
    package static let launched = Cause(.launched)
    package static func requested(instance: InstanceID?, name: String) -> Cause {
        Cause(.requested, instance: instance, name: name)
    }
    package static func placed(total: Int, because reasons: [Cause?]) -> Cause {
        Cause(.placed, total: total, because: reasons)
    }
    package static func location(instance: InstanceID, node: String?) -> Cause {
        Cause(.location, instance: instance, node: node)
    }
    package static func allStarted(count: Int) -> Cause { Cause(.allStarted, count: count) }
    package static func allRunning(count: Int) -> Cause { Cause(.allRunning, count: count) }
    package static let nothingToRun = Cause(.nothingToRun)
    package static func retrying(because reason: Cause?) -> Cause { Cause(.retrying, because: [reason]) }
    package static func notAllRunning(because reason: Cause?) -> Cause { Cause(.notAllRunning, because: [reason]) }
    package static func severalStuck(count: Int, total: Int, because reason: Cause?) -> Cause {
        Cause(.severalStuck, count: count, total: total, because: [reason])
    }
    package static func healthSummary(name: String, count: Int, time: Timestamp, because reason: Cause?) -> Cause {
        Cause(.healthSummary, name: name, count: count, time: time, because: [reason])
    }
    package static func stopping(count: Int) -> Cause { Cause(.stopping, count: count) }
    package static let stopped = Cause(.stopped)
    package static let neverPlaced = Cause(.neverPlaced)
    package static func destroying(count: Int) -> Cause { Cause(.destroying, count: count) }
    package static func destroyedOnReturn(names: [String]) -> Cause { Cause(.destroyedOnReturn, names: names) }
    package static let destroyed = Cause(.destroyed)
    package static let clearingFormerLaunch = Cause(.clearingFormerLaunch)
    package static func unreadableSpecification(detail: String?) -> Cause {
        Cause(.unreadableSpecification, detail: detail)
    }
    package static let unreadableSpecification = Cause(.unreadableSpecification)
    package static func invalidSpecification(detail: String?) -> Cause { Cause(.invalidSpecification, detail: detail) }
    package static func missingWanted(name: String) -> Cause { Cause(.missingWanted, name: name) }
    package static func unreadableWanted(detail: String?) -> Cause { Cause(.unreadableWanted, detail: detail) }
    package static let braked = Cause(.braked)
    package static func inState(name: String, names: [String], time: Timestamp, because reason: Cause?) -> Cause {
        Cause(.inState, name: name, names: names, time: time, because: [reason])
    }
    package static func notSeenByEngine(name: String) -> Cause { Cause(.notSeenByEngine, name: name) }

    // MARK: The engine and the nodes

    package static func brake(count: Int, total: Int) -> Cause { Cause(.brake, count: count, total: total) }
    package static func brakeHolds(names: [String], time: Timestamp, because reason: Cause?) -> Cause {
        Cause(.brakeHolds, names: names, time: time, because: [reason])
    }
    package static func brakeApplied(because reason: Cause?) -> Cause { Cause(.brakeApplied, because: [reason]) }
    package static let brakeReleased = Cause(.brakeReleased)
    package static func nodeForgotten(node: String) -> Cause { Cause(.nodeForgotten, node: node) }
    package static let noEngine = Cause(.noEngine)
    package static let noNodes = Cause(.noNodes)
    package static func nodeDown(node: String, count: Int) -> Cause { Cause(.nodeDown, node: node, count: count) }
    package static func foreignNode(node: String, name: String, detail: String?) -> Cause {
        Cause(.foreignNode, node: node, name: name, detail: detail)
    }
    package static func outOfDiskSpace(node: String, capacity: Int64, needed: Int64, detail: String?) -> Cause {
        var cause = Cause(.outOfDiskSpace, node: node, capacity: capacity, detail: detail)
        cause.needed = needed
        return cause
    }
    package static func outOfInodes(node: String, capacity: Int64, needed: Int64, detail: String?) -> Cause {
        var cause = Cause(.outOfInodes, node: node, capacity: capacity, detail: detail)
        cause.needed = needed
        return cause
    }

    // MARK: An instance's state

    package static func unplaced(instance: InstanceID) -> Cause { Cause(.unplaced, instance: instance) }
    package static func onLostNode(instance: InstanceID, node: String) -> Cause {
        Cause(.onLostNode, instance: instance, node: node)
    }
    package static func cutOff(of run: some PlacedInstance) -> Cause {
        Cause(.cutOff, instance: run.instance, node: run.node)
    }
    package static func notStarted(of run: some PlacedInstance) -> Cause {
        Cause(.notStarted, instance: run.instance, node: run.node)
    }
    package static func notReported(of run: some PlacedInstance) -> Cause {
        Cause(.notReported, instance: run.instance, node: run.node)
    }
    package static func starting(of run: some PlacedInstance) -> Cause {
        Cause(.starting, instance: run.instance, node: run.node)
    }
    package static func starting(of run: some PlacedInstance, time: Timestamp, detail: String?, because reason: Cause?)
        -> Cause
    { Cause(.starting, instance: run.instance, node: run.node, time: time, detail: detail, because: [reason]) }
    package static let checkPending = Cause(.checkPending)
    package static func notUpLongEnough(milliseconds: Int64) -> Cause {
        Cause(.notUpLongEnough, milliseconds: milliseconds)
    }
    package static func restarting(of run: some PlacedInstance, detail: String?) -> Cause {
        Cause(.restarting, instance: run.instance, node: run.node, detail: detail)
    }
    package static func instanceStopped(of run: some PlacedInstance) -> Cause {
        Cause(.instanceStopped, instance: run.instance, node: run.node)
    }
    package static func ended(instance: InstanceID, node: String, detail: String?, lastLines: [String]?) -> Cause {
        Cause(.ended, instance: instance, node: node, detail: detail, lastLines: lastLines)
    }
    package static func ended(instance: InstanceID, node: String, detail: String?) -> Cause {
        Cause(.ended, instance: instance, node: node, detail: detail)
    }
    package static func failed(of run: some PlacedInstance, detail: String?) -> Cause {
        Cause(.failed, instance: run.instance, node: run.node, detail: detail)
    }
    package static func unhealthy(of run: some PlacedInstance, detail: String?) -> Cause {
        Cause(.unhealthy, instance: run.instance, node: run.node, detail: detail)
    }
    package static func foreignListener(of run: some PlacedInstance, port: Int) -> Cause {
        Cause(.foreignListener, instance: run.instance, node: run.node, port: port)
    }
    package static func failsCheck(of run: some PlacedInstance, count: Int?, milliseconds: Int64?, detail: String?)
        -> Cause
    {
        Cause(
            .failsCheck, instance: run.instance, node: run.node, count: count, milliseconds: milliseconds,
            detail: detail)
    }
    package static func crashLoop(of run: some PlacedInstance, count: Int?, detail: String?) -> Cause {
        Cause(.crashLoop, instance: run.instance, node: run.node, count: count, detail: detail)
    }

    /// A loop in which each attempt fails before a run starts, as when the image cannot be pulled. `total` counts the runs.
    package static func neverStarts(_ run: some PlacedInstance, count: Int?, detail: String) -> Cause {
        Cause(.crashLoop, instance: run.instance, node: run.node, count: count, total: 0, detail: detail)
    }
    package static func failing(of run: some PlacedInstance, count: Int, detail: String?) -> Cause {
        Cause(.failing, instance: run.instance, node: run.node, count: count, detail: detail)
    }
    package static func hasFailed(of run: some PlacedInstance, count: Int, detail: String?) -> Cause {
        Cause(.hasFailed, instance: run.instance, node: run.node, count: count, detail: detail)
    }
    package static func recentCrashes(of run: some PlacedInstance, count: Int, time: Timestamp, detail: String?)
        -> Cause
    { Cause(.recentCrashes, instance: run.instance, node: run.node, count: count, time: time, detail: detail) }
    package static func notHealthyInTime(
        of run: some PlacedInstance, milliseconds: Int64, detail: String?, because reason: Cause?
    ) -> Cause {
        Cause(
            .notHealthyInTime, instance: run.instance, node: run.node, milliseconds: milliseconds, detail: detail,
            because: [reason])
    }
    package static func onTrial(of run: some PlacedInstance, milliseconds: Int64) -> Cause {
        Cause(.onTrial, instance: run.instance, node: run.node, milliseconds: milliseconds)
    }
    package static func jobRunning(of run: some PlacedInstance, because reason: Cause?) -> Cause {
        Cause(.jobRunning, instance: run.instance, node: run.node, because: [reason])
    }
    package static func jobNotDoneInTime(
        of run: some PlacedInstance, milliseconds: Int64, detail: String?, because reason: Cause?
    ) -> Cause {
        Cause(
            .jobNotDoneInTime, instance: run.instance, node: run.node, milliseconds: milliseconds, detail: detail,
            because: [reason])
    }
    package static let presumedJob = Cause(.presumedJob)
    package static func portUnreachable(instance: InstanceID, node: String, name: String, port: Int, detail: String?)
        -> Cause
    { Cause(.portUnreachable, instance: instance, node: node, name: name, port: port, detail: detail) }
    package static func noHandshake(node: String, names: [String]) -> Cause {
        Cause(.noHandshake, node: node, names: names)
    }
    package static func noContainerPath(node: String, names: [String]) -> Cause {
        Cause(.noContainerPath, node: node, names: names)
    }
    package static func containerPathFault(node: String, detail: String) -> Cause {
        Cause(.containerPathFault, node: node, detail: detail)
    }
    package static func networkFault(node: String, detail: String) -> Cause {
        Cause(.networkFault, node: node, detail: detail)
    }
    package static func loopbackAddress(instance: InstanceID, node: String, name: String, names: [String]) -> Cause {
        Cause(.loopbackAddress, instance: instance, node: node, name: name, names: names)
    }
}

import LaunchModel

/// Has a node try what a new run needs before the old run is touched. docs/contributing/decisions/updates.md has the reasons.
extension AssemblyPlanning {
    private enum Verdict { case passed, pending, failed }

    /// The least time for a preflight. `healthy-within` may be shorter, because it was chosen for a start alone.
    private static let shortestPreflightMilliseconds: Int64 = 10_000

    /// Returns whether it is an instance's turn and `node` is ready for its next run. Until then the old run keeps its
    /// address.
    mutating func admit(
        _ old: AssignedInstance, _ turn: inout Turn, ignoringStuck: Bool, toRun component: ComponentSpecification,
        on node: String
    ) -> Bool {
        var claimed = turn
        guard admit(old, &claimed, ignoringStuck: ignoringStuck) else { return false }
        let verdict = needsPreflight(old) ? preflight(old, component, on: node, turn) : .passed
        // A failed preflight gives up its share of `max-unavailable`, or a drain would wait behind it for ever.
        if verdict != .failed { turn = claimed }
        if verdict == .pending, node != old.node {
            // The next instance of this round should choose its node as if this one were there already.
            var next = AssignedInstance(node: node, assignment: old.assignment)
            next.assignment.component = component
            placement.occupy(next.claim)
        }
        return verdict == .passed
    }

    /// Whether a preflight must pass before this run is replaced. Any live run needs one, even if it is unhealthy for a
    /// moment. A run on probation needs one only if its last report says that it is running; an order to restart does not
    /// change that.
    private func needsPreflight(_ old: AssignedInstance) -> Bool {
        guard goal.wanted.state == .running else { return false }
        guard old.assignment.run, let state = old.latest?.state, state.isLive else { return false }
        return !goal.isOnProbation(old) || (state == .running && !old.awaitsOldRun)
    }

    private mutating func preflight(
        _ old: AssignedInstance, _ component: ComponentSpecification, on node: String, _ turn: Turn
    )
        -> Verdict
    {
        let instance = old.instance
        // Keep the preflights that have passed on other nodes. If placement alternates between two nodes, each change would
        // otherwise start a new preflight, and the update would never go on.
        var orders = (view.preflights[instance] ?? [:]).compactMapValues(\.value).filter {
            $0.value.replaces == old.token && $0.value.seed == nil && $0.value.component.runsLike(component)
                && $0.value.permissions == allowance.permissions
                && $0.value.registryLogin == allowance.logins?.login(for: component)
                && ($0.key == node || $0.value.result?.hasPassed == true)
        }
        var order =
            orders[node]
            ?? Preflight(
                replaces: old.token, component: component.withoutBuildSecrets,
                ports: portsToCheck(of: component, on: node))
        order.permissions = allowance.permissions
        order.organisation = allowance.permissions == nil ? nil : allowance.organisation
        order.registryLogin = allowance.logins?.login(for: component)
        orders[node] = order
        progress.preflights[instance, default: [:]].merge(orders) { _, new in new }
        if order.result?.hasPassed == true { return .passed }

        let decidesUpdate = goal.isUpdating && goal.isOutdated(old)
        if let failure = order.result?.lastingFailure {
            let cause = Cause.preflightFailed(instance: instance, node: node, because: failure.cause)
            progress.blockers[instance] = cause
            if decidesUpdate, progress.failure == nil { progress.failure = cause }
            return .failed
        }
        let step = order.result?.failure?.detail ?? order.result?.step
        progress.preparations[instance] = Cause.preparing(instance: instance, node: node, detail: step)
        guard decidesUpdate else { return .pending }
        progress.isTimed = true
        let limit = max(turn.rule.healthyWithinMilliseconds, Self.shortestPreflightMilliseconds)
        if draft.clocks.hasHeld(.unprepared(instance, revision: goal.number), for: limit), progress.failure == nil {
            progress.failure = Cause.preflightTimedOut(
                instance: instance, node: node, milliseconds: limit, detail: step)
        }
        return .pending
    }

    /// Leaves out the ports of the assembly's own runs at that address. Placement has found that those runs make way.
    private func portsToCheck(of component: ComponentSpecification, on node: String) -> [Int] {
        guard !component.fixedPorts.isEmpty else { return [] }
        let neighbours = view.reports.values.joined().filter { nodes.address($0.key) == nodes.address(node) }
        let held = Set(neighbours.compactMap(\.value.value).filter(\.state.isLive).compactMap(\.ports?.values).joined())
        return component.fixedPorts.filter { !held.contains($0) }
    }
}

extension Preflight.Failure {
    var cause: Cause {
        // The subject is foreign text that may hold a secret input, and only `detail` is redacted.
        switch kind {
        case .image: Cause.imageUnavailable(detail: detail)
        case .files: Cause.filesUnavailable(detail: detail)
        case .secret: Cause.secretUnavailable(detail: detail)
        case .user: Cause.userUnavailable(detail: detail)
        case .program: Cause.programUnavailable(detail: detail)
        case .directory: Cause.directoryUnavailable(detail: detail)
        case .port: Cause.portInUse(port: Int(subject), detail: detail)
        default: Cause.other(detail: detail)
        }
    }
}

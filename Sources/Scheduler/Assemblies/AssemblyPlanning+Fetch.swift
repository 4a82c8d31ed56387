import LaunchModel

/// Fetches a restore's backups while the old runs still serve. If a fetch keeps failing, the request is blocked and finally
/// given up. Its order ends with it, so no run is stopped.
extension AssemblyPlanning {
    private typealias Fetch = (holding: AssignedInstance, order: Preflight)

    /// Orders the fetches that an instance's restore needs, and returns whether its run may end.
    mutating func hasFetchedBackups(for instance: InstanceID) -> Bool {
        var isDone = true
        for (holding, order) in fetches(before: instance) {
            let (fetcher, node) = (holding.instance, holding.node)
            progress.preflights[fetcher, default: [:]][node] = order
            if nodes.draining.contains(node), order.onlyReads != true {
                // The drain has come during the fetch, and the node would take no new assignment.
                progress.blockers[instance] = Cause.nodeDrained(node: node)
            } else if let failure = order.result?.lastingFailure {
                progress.blockers[instance] = Cause.preflightFailed(
                    instance: fetcher, node: node, because: failure.cause)
            } else if order.result?.hasPassed == true {
                continue
            } else {
                let step = order.result?.failure?.detail ?? order.result?.step
                progress.preparations[instance] = Cause.preparing(instance: fetcher, node: node, detail: step)
            }
            isDone = false
        }
        return isDone
    }

    /// Returns an instance of the same restore whose backup is not fetched yet. Until then no instance may get its seed,
    /// because it would keep the restored data even if that fetch fails.
    func sharerThatFetches(beside instance: InstanceID) -> InstanceID? {
        fetches(before: instance).first { $0.order.result?.hasPassed != true }?.holding.instance
    }

    /// The instances that share volumes have one order, and all wait for each of them.
    private func fetches(before instance: InstanceID) -> [Fetch] {
        guard let moves = goal.wanted.moves, let own = moves["\(instance)"], own.seed != nil else { return [] }
        let sharers = moves.filter { own.groupSince != nil && $0.value.groupSince == own.groupSince }.keys
        return Set(sharers.compactMap { InstanceID($0) } + [instance]).sorted().flatMap(view.assignedInstances)
            .compactMap {
                holding in fetchOrder(for: holding).map { (holding, $0) }
            }
    }

    /// Returns the preflight that must pass before a restore ends this assignment; nil if it has no run to protect.
    private func fetchOrder(for assigned: AssignedInstance) -> Preflight? {
        guard let move = goal.wanted.moveOrder(for: assigned), let seed = move.seed,
            seed.sources.contains(where: { $0.snapshot != nil }),
            goal.wanted.state == .running, assigned.assignment.run, assigned.assignment.seed == nil, !assigned.hasEnded,
            nodes.alive.contains(assigned.node), nodes.records[assigned.node]?.value?.has(.fetchesFirst) == true
        else { return nil }
        // The node that it leaves may be the very reason for the restore.
        let leaves = move.node != assigned.node
        if leaves, !assigned.isUp { return nil }
        if let known = view.preflights[assigned.instance]?[assigned.node]?.value, known.replaces == assigned.token,
            known.seed == seed
        {
            return known
        }
        var order = Preflight(replaces: assigned.token, component: assigned.component.withoutBuildSecrets, ports: [])
        order.seed = seed
        // Another node gets the right to read the backups only with the instance.
        order.onlyReads = leaves ? true : nil
        return order
    }
}

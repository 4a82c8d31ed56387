import LaunchModel

/// Follows the primary that a component's instances have chosen: it goes last, hands over first, and lets its copies start
/// empty. docs/contributing/decisions/databases.md has the reasons.
extension AssemblyPlanning {
    /// Returns a component's instances in the order of their turns.
    func primaryLast(_ instances: [InstanceID], of component: ComponentSpecification) -> [InstanceID] {
        guard component.primary != nil, let last = roster.primary(of: component.name)?.instance else {
            return instances
        }
        return instances.filter { $0 != last } + instances.filter { $0 == last }
    }

    /// Whether a component has instances, and none of them is the primary that it needs.
    func lacksPrimary(_ component: ComponentSpecification) -> Bool {
        // No primary is missing while a run of an earlier revision without the check `primary` serves, because such runs
        // need none.
        component.primary != nil && component.count > 0 && roster.primary(of: component.name) == nil
            && !roster.runs(of: component.name).contains { $0.isServing && $0.component.primary == nil }
    }

    /// Notes when each claim began. A former primary claims its role for some more probes, and any other change of its
    /// report must not make that claim the newest. The note outlasts a lost node, whose agent may return with the claim.
    mutating func dateClaims() {
        for component in goal.specification.components where component.primary != nil {
            let reported = roster.runs(of: component.name).filter { $0.latest != nil }
            for assigned in reported.sorted(by: { $0.instance < $1.instance }) {
                let revision = assigned.runReport?.isPrimary == true ? assigned.claimRevision : nil
                if revision != assigned.notes.claimRevision {
                    roster.change(assigned) { $0.notes.claimRevision = revision }
                }
            }
        }
    }

    /// Writes an event for each new primary.
    mutating func announcePrimaries() {
        for component in goal.specification.components where component.primary != nil {
            let runs = roster.runs(of: component.name)
            guard let primary = runs.primary, primary.notes.isNamedPrimary != true else { continue }
            for former in runs.filter({ $0.notes.isNamedPrimary == true }).sorted(by: { $0.instance < $1.instance }) {
                roster.change(former) { $0.notes.isNamedPrimary = nil }
            }
            roster.change(primary) { $0.notes.isNamedPrimary = true }
            roster.emit(of: primary, Cause.becomesPrimary(of: primary))
        }
    }

    /// Whether a primary must wait, because another instance is out of service or is still to be updated.
    func mustGoLast(_ assigned: AssignedInstance, _ turn: Turn, ignoringStuck: Bool) -> Bool {
        guard assigned.claimsPrimary, !assigned.wasHandingOver, !assigned.wasWithdrawn else { return false }
        let busy = turn.busy.subtracting(ignoringStuck ? turn.stuck : []).subtracting([assigned.instance])
        return !busy.isEmpty
            || roster.runs(of: assigned.instance.component).contains {
                $0.instance != assigned.instance && $0.isServing && goal.wants($0.instance) && goal.isOutdated($0)
            }
    }

    /// Whether another instance of the component is unwanted and has not ended yet.
    func hasOtherSurplus(beside instance: InstanceID) -> Bool {
        view.reports.contains { other, reports in
            other != instance && other.component == instance.component && !goal.wants(other)
                && reports.contains { nodes.alive.contains($0.key) && $0.value.value?.state == .running }
        }
    }

    /// Orders a primary to hand its role to another instance. Returns false while the caller must wait for that.
    mutating func handOver(_ assigned: AssignedInstance) -> Bool {
        guard let rule = assigned.component.primary, rule.handOver != nil, assigned.isServing,
            assigned.claimsPrimary || assigned.wasHandingOver, !awaitsReplay(assigned)
        else { return true }
        let others = roster.runs(of: assigned.instance.component).filter {
            $0.node != assigned.node || $0.instance != assigned.instance
        }
        if others.primary?.claimRevision ?? -1 >= (assigned.claimsPrimary ? assigned.claimRevision : 0) { return true }
        guard others.contains(where: { $0.isServing && goal.wants($0.instance) }) else { return true }
        roster.change(assigned) { $0.assignment.handsOver = true }
        progress.isTimed = true
        if !assigned.wasHandingOver { roster.emit(of: assigned, Cause.handsOver(of: assigned)) }
        let limit = rule.handOverWithinMilliseconds
        guard draft.clocks.hasHeld(.handingOver(assigned.instance, token: assigned.token), for: limit) else {
            progress.preparations[assigned.instance] = Cause.handsOver(of: assigned)
            return false
        }
        progress.blockers[assigned.instance] = Cause.notHandedOver(of: assigned, milliseconds: limit)
        return true
    }

    // MARK: Copies

    /// Returns the primary from which an instance can fill empty volumes; nil if it must stay with its own.
    func original(for instance: InstanceID, _ component: ComponentSpecification) -> AssignedInstance? {
        guard component.hasCopies, goal.wanted.state == .running, let primary = roster.primary(of: component.name),
            primary.instance != instance, primary.component.hasCopies, !primary.wasWithdrawn
        else { return nil }
        return primary
    }

    /// Whether a node's drain leaves copies behind. A reboot ends soon, and a drain with data carries them.
    func leavesCopies(on node: String) -> Bool {
        nodes.draining.contains(node) && nodes.rebooting != node && !nodes.drainingWithData.contains(node)
    }

    /// Has the primary of a drained node hand over, although its volumes keep it there for now.
    ///
    /// - Returns: whether that is under way, or waits for its turn.
    mutating func handOverForDrain(_ assigned: AssignedInstance, _ turn: inout Turn) -> Bool {
        let runs = roster.runs(of: assigned.instance.component)
        guard assigned.wasHandingOver || assigned.canHandOver(among: runs),
            runs.contains(where: { $0.isServing && !nodes.draining.contains($0.node) }),
            admit(assigned, &turn, ignoringStuck: false)
        else { return false }
        return !handOver(assigned)
    }

    /// Marks a new assignment to start with empty volumes, which it fills from the primary. The step fails if the primary's
    /// report has changed meanwhile.
    mutating func startEmpty(_ new: AssignedInstance, from node: String?, after primary: AssignedInstance) {
        roster.change(new) { $0.notes.startsEmpty = true }
        roster.attach(to: new.instance) {
            $0.compares.append(
                .init(key: Keys.report(primary.node, primary.instance), modRevision: primary.reportRevision))
        }
        roster.emit(of: new, Cause.startsEmpty(of: new, from: node, holder: primary.instance))
    }

    /// Returns the node to which an assignment must give way, because the primary has gone before it could start empty.
    func homeToReturnTo(_ assigned: AssignedInstance) -> String? {
        guard assigned.notes.startsEmpty == true, !assigned.assignment.run, assigned.token != 0,
            original(for: assigned.instance, assigned.component) == nil,
            let home = home(of: assigned.instance, assigned.component), home != assigned.node
        else { return nil }
        return home
    }
}

extension Roster {
    /// Returns the assignments of a component, in no order.
    func runs(of component: String) -> [AssignedInstance] {
        assignedInstances.filter { $0.key.component == component }.flatMap(\.value)
    }

    func primary(of component: String) -> AssignedInstance? { runs(of: component).primary }
}

extension [AssignedInstance] {
    /// The primary among a component's runs. A node that is dead or cut off cannot take its claim back, so the newest counts.
    var primary: AssignedInstance? {
        filter(\.claimsPrimary).max {
            ($0.claimRevision, $0.token, $0.instance) < ($1.claimRevision, $1.token, $1.instance)
        }
    }
}

extension AssignedInstance {
    /// Whether the run is healthy and passes the check `primary`.
    package var claimsPrimary: Bool { component.primary != nil && isServing && runReport?.isPrimary == true }

    /// The revision at which its claim began.
    var claimRevision: Int64 { notes.claimRevision ?? reportRevision }

    /// Whether it is the primary, has a command to hand over, and another of these runs could take over.
    package func canHandOver(among runs: [AssignedInstance]) -> Bool {
        claimsPrimary && component.primary?.handOver != nil
            && runs.contains { $0.instance.component == instance.component && $0.instance != instance && $0.isServing }
    }

    /// Whether another instance is healthy, and none is the primary. A primary may give up its claim, and fail its health
    /// check, long before it has a successor.
    package func awaitsPrimary(among runs: [AssignedInstance]) -> Bool {
        guard component.primary != nil else { return false }
        let healthy = runs.filter { $0.instance.component == instance.component && $0.isServing }
        return healthy.contains { $0.instance != instance } && healthy.primary == nil
    }

    /// Whether it has data that no other instance has, and so must wait for its node.
    package func hasOnlyCopy(in cluster: ClusterView) -> Bool { component.hasVolumes && !hasCopyElsewhere(in: cluster) }

    /// Whether its volumes are copies, and another instance is healthy on a live node. A write may be on only two
    /// instances, so no second one may be lost.
    package func hasCopyElsewhere(in cluster: ClusterView, without lost: Set<String> = []) -> Bool {
        guard component.hasCopies, let assembly = cluster.assemblies[instance.assembly] else { return false }
        let others = assembly.assignments.keys.filter { $0.component == instance.component && $0 != instance }
            .flatMap(assembly.assignedInstances)
        return !others.contains { lost.contains($0.node) }
            && others.contains { $0.isServing && cluster.alive[$0.node] != nil }
    }
}

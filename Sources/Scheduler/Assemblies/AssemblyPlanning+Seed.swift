import LaunchModel

/// Carries out restores, imports and moves with data. Each ends the run and makes a new assignment, which has the seed.
extension AssemblyPlanning {
    /// Returns a person's order to fill an instance's volumes, unless a later assignment has opened them.
    func seedOrder(for instance: InstanceID, _ component: ComponentSpecification) -> MoveOrder? {
        goal.wanted.moves?["\(instance)"].flatMap { view.awaitsSeed($0, of: instance, component) ? $0 : nil }
    }

    /// Ends an assignment whose volumes get other content on the same node, or by a point-in-time restore. The next round
    /// places the instance again.
    mutating func makeWayForSeed(_ old: AssignedInstance, because reason: Cause) {
        guard letGo(old) else { return }
        // Stop the run first, and remove its assignment only after it has exited. It uploads its last files to the archive
        // while it shuts down, and has access only while it is assigned.
        if awaitsReplay(old), old.assignment.run || old.latest?.state.isLive == true {
            return roster.change(old) { $0.assignment.run = false }
        }
        remove(old, because: reason)
    }

    /// Whether an assignment must give way to a restore from its component's archive.
    func awaitsReplay(_ assigned: AssignedInstance) -> Bool {
        goal.wanted.moveOrder(for: assigned)?.seed?.replay != nil
    }

    /// Returns why a restore from an archive cannot begin yet. While any former run lives, it may acknowledge a write that
    /// the restore would miss.
    func formerRun(beforeReplayIn holding: AssignedInstance) -> Cause? {
        guard let seed = holding.assignment.seed, seed.replay != nil, let since = seed.groupSince else { return nil }
        for other in holding.component.instances(of: name) {
            let assigned = (view.assignments[other] ?? [:]).filter { $0.value.createRevision <= since }.map(\.key)
            let running = (view.reports[other] ?? [:]).filter { _, stored in
                stored.value.map { $0.token <= since && $0.state.isLive } ?? false
            }.map(\.key)
            guard let node = (assigned + running).filter(nodes.alive.contains).min() else { continue }
            return Cause.waitsForFormerRun(instance: other, node: node)
        }
        return nil
    }

    /// Records in the assignment that the instance has served on its restored data. The request may be judged much later,
    /// when the report does not show that any more.
    mutating func noteRestoreServing(_ assigned: AssignedInstance) {
        guard let moves = goal.wanted.moves, assigned.servesRestore,
            let order = moves["\(assigned.component.hasArchive ? assigned.instance.first : assigned.instance)"],
            order.returnsTo != nil, assigned.token > order.groupSince ?? order.token
        else { return }
        roster.change(assigned) { $0.notes.hasServedRestore = true }
    }

    /// Passes on a changed `backup`, which restarts nothing, and drops a seed that the volumes have got.
    mutating func passOnBackup(to assigned: AssignedInstance) {
        if let backup = goal.components[assigned.instance.component].map(\.backup), backup != assigned.component.backup,
            !goal.isOutdated(assigned)
        {
            roster.change(assigned) { $0.assignment.component.backup = backup }
        }
        guard assigned.assignment.seed != nil, assigned.token != 0 else { return }
        let tokens = view.volumes(of: assigned.instance, assigned.component).filter { $0.node == assigned.node }
        if !tokens.isEmpty, tokens.allSatisfy({ $0.token >= assigned.token }), assigned.latest?.startedAt != nil {
            roster.change(assigned) { $0.assignment.seed = nil }
        }
    }
}

extension AssemblyView {
    /// Whether an order has content for an instance's volumes that no assignment has opened yet.
    func awaitsSeed(_ order: MoveOrder, of instance: InstanceID, _ component: ComponentSpecification) -> Bool {
        order.seed != nil && newestVolume(of: instance, component)?.token ?? 0 <= order.groupSince ?? order.token
    }

    /// Whether an instance still has the run or the data that a point-in-time restore replaces. That order outlasts its
    /// request, or the instance would run the replaced data beside the restored one.
    package func awaitsPointInTimeRestore(
        _ order: MoveOrder, of instance: InstanceID, in specification: AssemblySpecification
    )
        -> Bool
    {
        guard order.seed?.replay != nil, let since = order.groupSince,
            let component = specification.component(instance.component)
        else { return false }
        return assignments[instance]?.values.contains { $0.createRevision == order.token } == true
            || newestVolume(of: instance, component).map { $0.token <= since } == true
    }

    /// The nodes from which volumes are still to be copied. It goes by the orders, because an instance has no assignment
    /// for a moment between its two nodes.
    package var nodesBeingCopied: Set<String> {
        guard let wanted = wanted?.value, wanted.state == .running else { return [] }
        return (wanted.moves ?? [:]).reduce(into: []) { nodes, move in
            guard let instance = InstanceID(move.key),
                let component = specification?.value?.component(instance.component),
                instance.index < component.count, awaitsSeed(move.value, of: instance, component)
            else { return }
            nodes.formUnion(move.value.seed?.sources.compactMap(\.node) ?? [])
        }
    }
}

extension VolumeSeed {
    var reason: Cause {
        if undoes != nil { return Cause.undoOrdered }
        guard let source = sources.first else { return Cause.seedCancelled }
        if let replay { return Cause.restoreOrdered(time: replay.upTo) }
        if source.snapshot != nil || source.newest != nil { return Cause.restoreOrdered(time: source.snapshot?.time) }
        return source.upload != nil ? Cause.importOrdered : Cause.moveOrderedWithData
    }
}

extension AssignedInstance {
    /// Whether it takes writes, or has done so since its restore.
    var servesRestore: Bool {
        let isWritten = component.primary == nil || !component.hasArchive || latest?.isPrimary == true
        return notes.hasServedRestore == true || (isUp && isWritten)
    }
}

extension MoveOrder {
    var isUndoing: Bool { seed?.undoes != nil }

    /// The verb that names this order in the event about its request; nil for a move.
    var verb: String? {
        switch (seed?.reason ?? deferral?.reason)?.kind {
        case .restoreOrdered: "restore"
        case .importOrdered: "import a volume of"
        case .undoOrdered: "undo the restore of"
        case .seedCancelled: "keep the data of"
        default: nil
        }
    }
}

extension MoveOrder.Deferral {
    var reason: Cause { restores ? Cause.restoreOrdered(time: nil) : Cause.moveOrderedWithData }
}

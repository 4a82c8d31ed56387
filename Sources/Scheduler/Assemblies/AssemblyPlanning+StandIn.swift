import LaunchModel

/// Lets a second instance serve while a component's only one is replaced on its node.
///
/// The stand-in is a surplus instance, so routes and names lead to it while it is healthy, and it goes when the update is
/// complete. Its probation decides the update before the old run is touched.
extension AssemblyPlanning {
    enum Cover {
        /// The old run is replaced without a stand-in.
        case none
        case pending
        case ready
    }

    /// Starts the stand-in that a run needs before it is replaced, and says how far that has come.
    mutating func cover(_ old: AssignedInstance, _ turn: inout Turn) -> Cover {
        let id = standInID(for: old)
        if let standIn = roster[id].last {
            guard standIn.notes.standsIn == true else { return .none }
            if standIn.isServing, !isUnproven(standIn), !goal.isOutdated(standIn) { return .ready }
            guard old.isServing else { return .none }
            if goal.isOutdated(standIn) || nodes.lost.contains(standIn.node) {
                dismiss(id)
            } else {
                progress.standIns.insert(id)
            }
        } else {
            guard let node = nodeForStandIn(for: old, turn) else { return .none }
            if !old.wasWithdrawn, admit(old, &turn, ignoringStuck: false, toRun: turn.component, on: old.node),
                roster.isUnassigned(id), nodesWithFormerRun(of: id).isEmpty
            {
                start(standIn: id, for: old, turn.component, on: node)
            } else if old.wasWithdrawn {
                return .none
            }
            guard progress.standIns.contains(id) else { return .pending }
        }
        progress.isTimed = true
        progress.preparations[old.instance] = Cause.waitsForStandIn(instance: old.instance, holder: id)
        return .pending
    }

    /// Returns nil if the run needs no stand-in, or there is no capacity for one.
    func nodeForStandIn(for old: AssignedInstance, _ turn: Turn) -> String? {
        let (id, component) = (standInID(for: old), turn.component)
        // A stand-in would begin without the data of the image's volumes.
        guard component.count == 1, component.allowsStandIn, old.latest?.hasImageData != true, old.isServing,
            old.component.onDisconnect == .keep, networkGroups[component.name] == nil,
            allowance.refusal(of: id, running: component) == nil
        else { return nil }
        if case .success = placement.place(id, component.standIn, only: old.node) { return old.node }
        guard !component.hasVolumes else { return nil }
        guard !isCopy else { return nil }
        return try? placement.place(id, component.standIn, in: goal.specification).get()
    }

    func hasStandIn(_ old: AssignedInstance) -> Bool { roster[standInID(for: old)].last?.notes.standsIn == true }

    private func standInID(for old: AssignedInstance) -> InstanceID {
        InstanceID(assembly: name, component: old.instance.component, index: old.instance.index + 1)
    }

    private mutating func start(
        standIn id: InstanceID, for old: AssignedInstance, _ component: ComponentSpecification, on node: String
    ) {
        let new = create(id, component.standIn, on: node, after: nil)
        roster.change(new) {
            $0.assignment.run = true
            $0.notes.standsIn = true
        }
        allowance.charge(id, for: [new])
        progress.standIns.insert(id)
        roster.emit(of: new, Cause.standsIn(instance: id, node: node, holder: old.instance))
    }
}

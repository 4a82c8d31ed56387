import LaunchModel
import SecretRedaction

/// An assembly's assignments as they will be after this step. Planning changes them freely, and ``edits`` derives one
/// atomic edit for each instance that differs from the store.
struct Roster {
    private let view: AssemblyView
    private let stored: [InstanceID: [AssignedInstance]]
    /// Each instance's assignments, oldest first.
    private(set) var assignedInstances: [InstanceID: [AssignedInstance]] = [:]
    /// The edits that remove assignments of other launches and unreadable ones.
    private(set) var strays: [InstanceID: Edit] = [:]
    /// The events and orders that go with an instance's change.
    private var extras: [InstanceID: Edit] = [:]
    /// The instances in the order of their first change, since a later change may rely on an earlier one.
    private var order: [InstanceID] = []

    init(_ view: AssemblyView, alive: Set<String>) {
        self.view = view
        for (instance, assignments) in view.assignments {
            for (node, stored) in assignments.inOrder {
                guard var assigned = view.holding(of: instance, on: node),
                    assigned.assignment.launch == view.specification?.createRevision
                else {
                    let event = Cause.strayRemoved(instance: instance, node: node, detail: stored.complaint)
                    strays[instance] = Edit(instance)
                    strays[instance]?.delete(Keys.assignment(node, instance), stored.modRevision)
                    strays[instance]?.emit(event, node)
                    continue
                }
                if !alive.contains(node), assigned.latest?.isFinal != true { assigned.latest = nil }
                assignedInstances[instance, default: []].append(assigned)
            }
            assignedInstances[instance]?.sort { $0.token < $1.token }
        }
        stored = assignedInstances
    }

    subscript(instance: InstanceID) -> [AssignedInstance] { assignedInstances[instance] ?? [] }

    /// Whether the store has no assignment of the instance, and this step has made none.
    func isUnassigned(_ instance: InstanceID) -> Bool {
        view.assignments[instance] == nil && assignedInstances[instance] == nil
    }

    mutating func add(_ assigned: AssignedInstance) {
        attach(to: assigned.instance) { _ in }
        assignedInstances[assigned.instance, default: []].append(assigned)
    }

    mutating func change(_ assigned: AssignedInstance, _ change: (inout AssignedInstance) -> Void) {
        guard let index = self[assigned.instance].firstIndex(where: { $0.node == assigned.node }) else { return }
        attach(to: assigned.instance) { _ in }
        change(&assignedInstances[assigned.instance, default: []][index])
    }

    mutating func remove(_ assigned: AssignedInstance) {
        attach(to: assigned.instance) { _ in }
        let rest = self[assigned.instance].filter { $0.node != assigned.node }
        assignedInstances[assigned.instance] = rest.isEmpty ? nil : rest
    }

    /// Adds something to the edit of an instance.
    mutating func attach(to instance: InstanceID, _ add: (inout Edit) -> Void) {
        if extras[instance] == nil { order.append(instance) }
        add(&extras[instance, default: Edit(instance)])
    }

    mutating func emit(of assigned: AssignedInstance, _ cause: Cause) {
        attach(to: assigned.instance) { $0.emit(cause, assigned.node) }
    }

    var edits: [Edit] {
        let secrets = order.isEmpty ? [] : SecretInputs.values(of: [view.specification?.value].compactMap(\.self))
        return strays.inOrder.map(\.value) + order.compactMap { edit(of: $0, secrets: secrets) }
    }

    private func edit(of instance: InstanceID, secrets: Set<String>) -> Edit? {
        var edit = extras[instance] ?? Edit(instance)
        let (before, after) = (stored[instance] ?? [], self[instance])
        var endsRun = false
        for old in before where !after.contains(where: { $0.node == old.node }) {
            edit.delete(Keys.assignment(old.node, instance), old.modRevision)
            endsRun = true
        }
        for new in after {
            let old = before.first { $0.node == new.node }
            guard old?.assignment != new.assignment else { continue }
            let key = Keys.assignment(new.node, instance)
            var assignment = new.assignment
            if old?.component != new.component {
                assignment.component = new.component.withoutBuildSecrets
                assignment.secretValues = SecretInputs.values(secrets, in: assignment.component)
            }
            let value = view.assignments[instance]?[new.node]?.rewritten(assignment) ?? assignment.json
            edit.compares.append(.init(key: key, modRevision: new.modRevision))
            edit.puts.append(.init(key: key, value: value))
            guard old?.component != new.component else { continue }
            if !new.isCompleted { edit.reservations.append(new.claim) }
            endsRun = true
        }
        // Such a decision relies on the reports: a successor may have failed since, or a job may have completed.
        for assigned in before.suffix(2) where endsRun {
            let revision = view.reports[instance]?[assigned.node]?.modRevision ?? 0
            edit.compares.append(.init(key: Keys.report(assigned.node, instance), modRevision: revision))
        }
        return edit.puts.isEmpty && edit.deletes.isEmpty && edit.amendments.isEmpty ? nil : edit
    }
}

import AgentClient
import LaunchModel

extension Inventory {
    /// Chooses the instance for a command: a healthy one before others, then the primary, the lowest index, and the newest assignment.
    func place(for request: CommandRequest, of specification: AssemblySpecification) throws(OperationError)
        -> (slot: Slot, token: Int64)
    {
        let (name, components) = (specification.name, specification.components.map(\.name))
        guard let wanted = request.instance ?? (components.count == 1 ? components.first : nil) else {
            let choice = components.map { "\(name).\($0)" }.joined(separator: ", ")
            throw OperationError(.invalid, "\(name) has several components; choose one of \(choice)")
        }
        let parts = wanted.split(separator: ".", omittingEmptySubsequences: false).map(String.init)
        let index = parts.count == 2 ? Int(parts[1]) : nil
        guard parts.count == 1 || index != nil else {
            throw OperationError(.invalid, "\"\(wanted.prefix(200))\" is not COMPONENT or COMPONENT.INDEX")
        }
        let component = try specification.requireComponent(parts[0])
        let placed = assignments.filter { slot, _ in
            let instance = slot.instance
            return instance.assembly == name && instance.component == component.name
                && (index ?? instance.index) == instance.index
        }
        if let index, placed.isEmpty, index < 0 || index >= component.count {
            throw OperationError(
                .refused, "\(name).\(component.name) has no instance \(index); megam ps \(name) lists the instances")
        }
        let candidates = placed.compactMap { slot, assignment -> Candidate? in
            guard presences[slot.node] != nil else { return nil }
            let report = reports[slot].flatMap { $0.token == assignment.createRevision ? $0 : nil }
            return Candidate(
                slot: slot, token: assignment.createRevision, state: report?.state, isPrimary: report?.isPrimary == true
            )
        }
        guard let best = candidates.min(by: { $0.rank < $1.rank }) else {
            throw OperationError(
                .refused,
                "\(name).\(wanted) is on no live node, and a command needs an instance; see megam show \(name)")
        }
        return (best.slot, best.token)
    }

    private struct Candidate {
        let slot: Slot
        let token: Int64
        let state: Report.State?
        let isPrimary: Bool

        var rank: (Int, Int, Int, Int64) {
            let health = state == .running ? 0 : state == .starting ? 1 : state != nil ? 2 : 3
            return (health, isPrimary ? 0 : 1, slot.instance.index, -token)
        }
    }
}

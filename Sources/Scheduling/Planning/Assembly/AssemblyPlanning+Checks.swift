import LaunchModel

extension AssemblyPlanning {
    /// Tells the agents whose image's check may be meant for another component. An agent sees only its own component.
    mutating func passOnDoubtedChecks() {
        let doubted = goal.specification.componentsWithBorrowedChecks
        func wanted(for holding: Holding) -> Bool? { doubted.contains(holding.instance.component) ? true : nil }
        // A component that the revision has dropped keeps its mark until it has stopped.
        let outdated = roster.holdings.values.joined().filter {
            $0.assignment.doubtsImageCheck != wanted(for: $0) && goal.components[$0.instance.component] != nil
        }
        for holding in outdated.sorted(by: { $0.instance < $1.instance }) {
            roster.change(holding) { $0.assignment.doubtsImageCheck = wanted(for: holding) }
        }
    }
}

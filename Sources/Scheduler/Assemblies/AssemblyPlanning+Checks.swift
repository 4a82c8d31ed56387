import LaunchModel

extension AssemblyPlanning {
    /// Has the new runs of an update prove their routes' ports, since a health check may pass without them.
    mutating func passOnRouteProofs() {
        func wanted(for assigned: AssignedInstance) -> Bool? {
            let component = assigned.component
            // Without a check the agent does that anyway. A replica need not listen where its primary does.
            let applies =
                component.routes != nil && component.primary == nil
                && (component.health != nil || component.container != nil)
            return applies && goal.triesNewRuns && !goal.isRestoring && decidesUpdate(assigned) ? true : nil
        }
        let outdated = roster.holdings.values.joined().filter { $0.assignment.provesRoutes != wanted(for: $0) }
        for assigned in outdated.sorted(by: { ($0.instance, $0.node) < ($1.instance, $1.node) }) {
            let proves = wanted(for: assigned)
            roster.change(assigned) { $0.assignment.provesRoutes = proves }
        }
    }

    /// Tells the agents whose image's check may be meant for another component. An agent sees only its own component.
    mutating func passOnDoubtedChecks() {
        let doubted = goal.specification.componentsWithBorrowedChecks
        func wanted(for assigned: AssignedInstance) -> Bool? {
            doubted.contains(assigned.instance.component) ? true : nil
        }
        // A component that the revision has dropped keeps its mark until it has stopped.
        let outdated = roster.holdings.values.joined().filter {
            $0.assignment.doubtsImageCheck != wanted(for: $0) && goal.components[$0.instance.component] != nil
        }
        for assigned in outdated.sorted(by: { $0.instance < $1.instance }) {
            roster.change(assigned) { $0.assignment.doubtsImageCheck = wanted(for: assigned) }
        }
    }
}

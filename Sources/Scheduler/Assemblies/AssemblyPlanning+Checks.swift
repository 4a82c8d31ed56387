import LaunchModel

extension AssemblyPlanning {
    /// Sets `provesRoutes` on the new runs of an update, so that each port with a route must accept a connection. A health
    /// check alone may pass while such a port is closed.
    mutating func passOnRouteProofs() {
        func wanted(for assigned: AssignedInstance) -> Bool? {
            let component = assigned.component
            // Without a health check the agent tests the ports anyway. Components with a primary are exempt, because a
            // replica need not listen on the primary's ports.
            let applies =
                component.routes != nil && component.primary == nil
                && (component.health != nil || component.container != nil)
            return applies && goal.triesNewRuns && !goal.isRestoring && decidesUpdate(assigned) ? true : nil
        }
        let outdated = roster.assignedInstances.values.joined().filter { $0.assignment.provesRoutes != wanted(for: $0) }
        for assigned in outdated.sorted(by: { ($0.instance, $0.node) < ($1.instance, $1.node) }) {
            let proves = wanted(for: assigned)
            roster.change(assigned) { $0.assignment.provesRoutes = proves }
        }
    }

    /// Sets `doubtsImageCheck` on the assignments whose image's `HEALTHCHECK` may be meant for another component. An agent
    /// cannot find that out, because it sees only its own component.
    mutating func passOnDoubtedChecks() {
        let doubted = goal.specification.componentsWithBorrowedChecks
        func wanted(for assigned: AssignedInstance) -> Bool? {
            doubted.contains(assigned.instance.component) ? true : nil
        }
        // A component that the revision has dropped keeps its mark until it has stopped.
        let outdated = roster.assignedInstances.values.joined().filter {
            $0.assignment.doubtsImageCheck != wanted(for: $0) && goal.components[$0.instance.component] != nil
        }
        for assigned in outdated.sorted(by: { $0.instance < $1.instance }) {
            roster.change(assigned) { $0.assignment.doubtsImageCheck = wanted(for: assigned) }
        }
    }
}

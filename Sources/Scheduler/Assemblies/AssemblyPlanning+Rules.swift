import LaunchModel

/// Holds an assembly to its organisation's permissions and quota. docs/contributing/decisions/isolation.md has the reasons.
extension AssemblyPlanning {
    /// Returns why the rules forbid a run of `component` in place of the instance's present runs.
    mutating func refusalByRules(_ instance: InstanceID, _ component: ComponentSpecification) -> Cause? {
        guard let cause = objection(to: component, for: instance) ?? allowance.refusal(of: instance, running: component)
        else { return nil }
        record(cause, refusing: instance)
        return cause
    }

    /// Returns the first instance of a launch that the rules forbid, or the first of all if together they pass the quota.
    mutating func refusalByRules(ofAll instances: [(InstanceID, ComponentSpecification)]) -> (InstanceID, Cause)? {
        for (instance, component) in instances where instance.index == 0 {
            guard let cause = objection(to: component, for: instance) else { continue }
            record(cause, refusing: instance)
            return (instance, cause)
        }
        guard let first = instances.first?.0, var cause = allowance.refusal(of: allowance.growth(by: instances)) else {
            return nil
        }
        cause.name = name
        record(cause, refusing: first)
        return (first, cause)
    }

    /// Returns a reason against the component itself, which no free quota would remove.
    func objection(to component: ComponentSpecification, for instance: InstanceID) -> Cause? {
        if let missing = allowance.missingPermission(of: component) { return missing }
        // A run that is older than the quota may move, and a failed update may return to it.
        guard let undeclared = allowance.undeclaredResource(of: component), !goal.isRollback,
            !roster[instance].contains(where: { $0.component.runsLike(component) })
        else { return nil }
        return undeclared
    }

    private mutating func record(_ cause: Cause, refusing instance: InstanceID) {
        progress.waitsForRoom = true
        if progress.refusedComponents.insert(instance.component).inserted { progress.ruleRefusals[instance] = cause }
    }

    /// Returns why an instance must wait rather than stop first, if only the quota keeps two runs from overlapping.
    mutating func lackOfSecondRun(beside old: AssignedInstance, _ component: ComponentSpecification, _ turn: Turn)
        -> Cause?
    {
        guard turn.rule.maxUnavailable == 0 || turn.hasExtraOverlap,
            reasonAgainstOverlap(old, component)?.kind == .noQuotaForSecondRun
        else { return nil }
        progress.waitsForRoom = true
        return Cause.needsSecondRun(because: allowance.refusal(of: old.instance, running: component, beside: old))
    }

    /// Gives every assignment the organisation's present permissions, and names the runs that have lost one.
    mutating func passOnPermissions() {
        guard let permissions = allowance.permissions else { return }
        let organisation = allowance.organisation
        for assigned in roster.assignedInstances.inOrder.flatMap(\.value) {
            if assigned.assignment.permissions != permissions || assigned.assignment.organisation != organisation {
                roster.change(assigned) {
                    $0.assignment.permissions = permissions
                    $0.assignment.organisation = organisation
                }
            }
            guard assigned.assignment.run, !assigned.isCompleted, progress.blockers[assigned.instance] == nil,
                let missing = allowance.missingPermission(of: assigned.component), !goal.isOutdated(assigned)
            else { continue }
            progress.blockers[assigned.instance] = Cause.permissionRevoked(of: assigned, because: missing)
        }
    }
}

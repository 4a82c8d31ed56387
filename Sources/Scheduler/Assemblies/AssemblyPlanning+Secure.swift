import LaunchModel

/// Replaces the runs that began while the cluster was open, so that they get their own users and credentials.
extension AssemblyPlanning {
    /// Restarts such a run when it is its turn, or starts its successor beside it if none may be unavailable.
    mutating func replaceOpenRun(of instance: InstanceID, _ turn: inout Turn) {
        let held = roster[instance]
        guard held.count == 1, let assigned = held.first, assigned.isOpenRun, nodes.alive.contains(assigned.node),
            assigned.notes.isWithdrawn != true
        else { return }
        let reason = Cause.clusterSecured
        if assigned.isServing {
            // A new run may fail as its new user. The other instances then keep their old runs.
            guard turn.admit(instance, ignoringStuck: false) else { return }
            if turn.rule.maxUnavailable == 0, !goal.isOutdated(assigned), mayOverlap(assigned, assigned.component),
                lackOfSecondRun(beside: assigned, assigned.component, turn) == nil,
                case .success(let node) = findNode(for: instance, assigned.component)
            {
                return relocate(assigned, to: node, as: assigned.component, &turn, isUpdate: false, because: reason)
            }
            guard letGo(assigned) else { return }
        } else if assigned.fault == nil {
            // The run may only await its first health check after its agent's restart.
            return
        }
        roster.change(assigned) {
            $0.assignment.restart = (assigned.assignment.restart ?? 0).following
            $0.notes.isWithdrawn = nil
        }
        roster.emit(of: assigned, Cause.clusterSecured(of: assigned))
    }
}

extension AssignedInstance {
    /// Whether the run began in the open cluster, and may be ended for that. A run that is not repeated is left to finish.
    var isOpenRun: Bool {
        runReport?.isOpenRun == true && assignment.run && !hasEnded && !isJob && component.restart.when != .never
    }
}

import LaunchModel

/// Replaces the runs that began while the cluster was open, so that they get their own users and credentials.
extension AssemblyPlanning {
    /// Restarts such a run when it is its turn, or starts its successor beside it if none may be unavailable.
    mutating func replaceOpenRun(of instance: InstanceID, _ turn: inout Turn) {
        let held = roster[instance]
        guard held.count == 1, let holding = held.first, holding.isOpenRun, nodes.alive.contains(holding.node),
            holding.notes.isWithdrawn != true
        else { return }
        let reason = Cause.clusterSecured
        if holding.isServing {
            // A new run may fail as its new user. The other instances then keep their old runs.
            guard turn.admit(instance, ignoringStuck: false) else { return }
            if turn.rule.maxUnavailable == 0, !goal.isOutdated(holding), mayOverlap(holding, holding.component),
                lackOfSecondRun(beside: holding, holding.component, turn) == nil,
                case .success(let node) = findNode(for: instance, holding.component)
            {
                return relocate(holding, to: node, as: holding.component, &turn, isUpdate: false, because: reason)
            }
            guard letGo(holding) else { return }
        } else if holding.fault == nil {
            // The run may only await its first health check after its agent's restart.
            return
        }
        roster.change(holding) {
            $0.assignment.restart = (holding.assignment.restart ?? 0).following
            $0.notes.isWithdrawn = nil
        }
        roster.emit(of: holding, Cause.clusterSecured(of: holding))
    }
}

extension Holding {
    /// Whether the run began in the open cluster, and may be ended for that. A run that is not repeated is left to finish.
    var isOpenRun: Bool {
        runReport?.isOpenRun == true && assignment.run && !hasEnded && !isJob && component.restart.when != .never
    }
}

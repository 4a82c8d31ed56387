import LaunchModel

/// Follows a restore, an import or an undoing to its end, which may be the return to the former data.
extension RequestJudge {
    /// - Parameter verdict: the one on the instance's present order, which need not be the request's own.
    func seedVerdict(on request: Request, _ goal: Goal, given verdict: RequestQueue.Verdict) -> RequestQueue.Verdict {
        guard let own = request.seedID, let instance = request.instance, let order = goal.wanted.moves?["\(instance)"],
            // A megam of release 0.5 drops the ids when it writes another instance's order.
            order.seed == nil || order.seed?.id != nil
        else { return verdict }
        let failure: Cause? = request.failureToUndo
        if order.seed?.id == own {
            // `VolumeController` orders the return to the former data. If it cannot, the request is given up like any other.
            if let failure, !hasServed(instance, after: order) {
                return .blocked(Cause.returningToData(because: failure))
            }
            guard goal.wants(instance), mayReturn(instance, after: order) else { return verdict }
            // A run that has ended several times gets no further attempts, because each of them is an outage.
            if case .blocked(let fault) = verdict,
                fault.kind == .failed || (fault.kind == .crashLoop && fault.total != 0)
            {
                return .revocable(.ended(.failed, fault))
            }
            return .revocable(verdict)
        }
        guard let failure, order.seed?.undoes == own else {
            return .ended(.superseded, Cause.laterOrder(instance: instance))
        }
        switch verdict {
        case .working(let step): return .working(Cause.returningToData(because: failure, progress: step))
        case .blocked(let obstacle): return .blocked(Cause.returningToData(because: failure, progress: obstacle))
        case .ended(.done, let end) where end?.kind == .arrived && outcome?.state != .stopped:
            return .ended(.failed, Cause.returnedToData(instance: instance, because: failure))
        case .ended(_, let end): return .ended(.failed, Cause.returningToData(because: failure, progress: end))
        case .revocable: return verdict
        }
    }

    /// Returns a `blocked` or `working` verdict while any instance of the same group order has not started on its new volume
    /// data yet. The request must not end before they all have. Returns nil if no such instance is left.
    func verdict(onSharersOf order: MoveOrder?, _ goal: Goal) -> RequestQueue.Verdict? {
        guard let since = order?.groupSince else { return nil }
        let sharers = (goal.wanted.moves ?? [:]).filter { $0.value.groupSince == since }.keys.compactMap {
            InstanceID($0)
        }
        let unfilled = sharers.sorted().flatMap(view.assignedInstances).first {
            $0.assignment.run && $0.assignment.seed != nil && $0.latest?.startedAt == nil && !$0.hasEnded
        }
        return unfilled.map { assigned in assigned.fault.map { .blocked($0) } ?? .working(Cause.starting(of: assigned))
        }
    }

    /// Whether the instance has served on the new data. It must not return to its former data then, because that lacks the
    /// writes which it has acknowledged since.
    private func hasServed(_ instance: InstanceID, after order: MoveOrder) -> Bool {
        let restored = view.assignments.keys.filter {
            order.seed?.replay == nil ? $0 == instance : $0.first == instance
        }
        return restored.flatMap(view.assignedInstances).contains {
            $0.token > order.groupSince ?? order.token && $0.servesRestore
        }
    }

    private func mayReturn(_ instance: InstanceID, after order: MoveOrder) -> Bool {
        guard order.returnsTo != nil, !hasServed(instance, after: order) else { return false }
        let assignedInstances: [AssignedInstance] = view.assignedInstances(of: instance)
        if let since = order.groupSince {
            // No instance of the group is stopped until all backups are fetched, so before that there is nothing to undo.
            return !view.preflights.values.joined().compactMap(\.value.value).contains {
                $0.seed?.groupSince == since && $0.result?.hasPassed != true
            }
        }
        // An unassigned instance needs no return if the order is for its former node: a return would wait for that same
        // node, and the order ends with its request anyway.
        if assignedInstances.isEmpty { return order.node != order.returnsTo }
        return !assignedInstances.contains { $0.token == order.token }
    }
}

extension Request {
    /// The reason why its order has failed, from then on until the instance runs on its former data.
    package var failureToUndo: Cause? { cause?.kind == .returningToData ? cause?.causes?.first : nil }
}

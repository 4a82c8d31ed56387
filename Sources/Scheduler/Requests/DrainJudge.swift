import LaunchModel

/// Says how the drain of a node stands. The assemblies' own rounds do the moving.
struct DrainJudge {
    let node: String
    let view: ClusterView

    /// Whether a drain with data has moved an instance away that still needs the node for its volumes.
    private var isBeingCopied: Bool {
        view.drainsWithData.contains(node) && view.assemblies.values.contains { $0.nodesBeingCopied.contains(node) }
    }

    /// - Parameters:
    ///   - tenants: the assemblies that occupy the node.
    ///   - blockers: the findings of their last rounds.
    func verdict(tenants: Set<String>, blockers: [String: [InstanceID: Cause]]) -> RequestQueue.Verdict {
        guard view.drains.contains(node) else { return .ended(.superseded, Cause.drainCancelled) }
        var (tied, blocked): ([Cause], [Cause]) = ([], [])
        var isMoving = (view.liveRuns[node] ?? []).contains {
            view.assemblies[$0.assembly]?.assignments[$0]?[node] == nil
        }
        for name in tenants.sorted() {
            guard let assembly = view.assemblies[name] else { continue }
            for instance in assembly.assignments.keys.sorted() {
                guard let assigned = assembly.holding(of: instance, on: node), !assigned.hasEnded else { continue }
                // The drain ends a copy's trial, so the copy goes whatever holds it up.
                let isCopy = assembly.mark(asCopy: name) != nil
                guard !isCopy, let blocker = blockers[name]?[instance], blocker.kind != .waitsForDoors else {
                    isMoving = true
                    continue
                }
                let isInNetwork = assembly.specification?.value?.networkGroup(of: assigned.component).isEmpty == false
                if isInNetwork, blocker.kind == .waitsToMove {
                    // It leaves when its partner does, and that one decides the verdict.
                    tied.append(blocker)
                } else if assigned.component.hasVolumes, assigned.assignment.run, view.drainsWithData.contains(node) {
                    // `VolumeController` is about to order the move, so it counts as under way unless no node fits.
                    if blocker.isForLackOfNode {
                        blocked.append(Cause.blocked(instance: instance, because: blocker))
                    } else {
                        isMoving = true
                    }
                } else if let tie =
                    assigned.component.hasVolumes && !(assigned.component.hasCopies && blocker.isForLackOfNode)
                    ? volumesStay(of: instance, on: node) : assigned.runsOnlyOnce
                {
                    tied.append(tie)
                } else {
                    blocked.append(Cause.blocked(instance: instance, because: blocker))
                }
            }
        }
        if isMoving || isBeingCopied { return .working(Cause.draining(node: node)) }
        let staying = blocked + tied
        guard !staying.isEmpty else { return .ended(.done, Cause.drained(node: node)) }
        let cause = Cause.staying(count: staying.count, because: Array(staying.prefix(10)))
        return blocked.isEmpty ? .ended(.done, cause) : .blocked(cause)
    }
}

import LaunchModel

/// Says how the drain of a node stands. The assemblies' own rounds do the moving.
struct DrainJudge {
    let node: String
    let view: ClusterView

    /// - Parameters:
    ///   - tenants: the assemblies that occupy the node.
    ///   - hindrances: the findings of their last rounds.
    func verdict(tenants: Set<String>, hindrances: [String: [InstanceID: String]]) -> RequestQueue.Verdict {
        guard view.drains.contains(node) else { return .ended(.superseded, "the drain was cancelled") }
        var (tied, hindered): ([String], [String]) = ([], [])
        var isMoving = (view.liveRuns[node] ?? []).contains {
            view.assemblies[$0.assembly]?.assignments[$0]?[node] == nil
        }
        for name in tenants.sorted() {
            guard let assembly = view.assemblies[name] else { continue }
            for instance in assembly.assignments.keys.sorted() {
                guard let holding = assembly.holding(of: instance, on: node), !holding.hasEnded else { continue }
                guard let hindrance = hindrances[name]?[instance] else {
                    isMoving = true
                    continue
                }
                if let tie = holding.component.hasVolumes ? volumesStay(of: instance, on: node) : holding.runsOnlyOnce {
                    tied.append(tie)
                } else {
                    hindered.append("\(instance): \(hindrance)")
                }
            }
        }
        if isMoving { return .working("instances are leaving \(node)") }
        let staying = hindered + tied
        guard !staying.isEmpty else { return .ended(.done, "nothing runs on \(node)") }
        let list =
            "\(counted(instances: staying.count)) stay\(staying.count == 1 ? "s" : ""): "
            + staying.prefix(10).joined(separator: "; ") + (staying.count > 10 ? "; and more" : "")
        return hindered.isEmpty ? .ended(.done, list) : .hindered(list)
    }
}

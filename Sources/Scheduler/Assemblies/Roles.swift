import LaunchModel

/// Divides a component's runs among its own name and that of its replicas. Each list has the runs of one instance.
struct Roles {
    /// The primary, or all runs of a component without one.
    let leading: [[AssignedInstance]]
    /// The other healthy runs. Without any, reads go to the primary.
    let replicas: [[AssignedInstance]]
    /// nil for a component without `primary`.
    let replicasName: String?
    /// Whether ``leading`` is a primary.
    let isExclusive: Bool

    init(_ runs: [[AssignedInstance]]) {
        replicasName = runs.joined().lazy.compactMap(\.component.replicasName).first
        guard replicasName != nil else {
            (leading, replicas, isExclusive) = (runs, [], false)
            return
        }
        guard let primary = Array(runs.joined()).primary else {
            // An update that adds the check leaves the old runs in service until a new one passes it.
            leading = runs.map { $0.filter { $0.component.primary == nil } }
            (replicas, isExclusive) = (runs, false)
            return
        }
        let others = runs.map { $0.filter { $0.token != primary.token || $0.instance != primary.instance } }
        let hasReplica = others.joined().contains { $0.isServing && $0.notes.isWithdrawn != true }
        leading = [[primary]]
        replicas = hasReplica ? others : leading
        isExclusive = true
    }
}

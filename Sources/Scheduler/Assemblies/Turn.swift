import LaunchModel

/// Says which of a component's instances may be started or replaced in this round.
struct Turn {
    let component: ComponentSpecification
    let rule: UpdateRule
    /// See ``Planner/Configuration/smallestBatch``.
    var smallestBatch = 0
    /// A prerequisite that does not run.
    var missing: String?
    /// A prerequisite that does not run or has not reached the revision.
    var awaited: String?
    /// The instances that are being replaced or are out of service.
    var busy: Set<InstanceID> = []
    /// The busy instances that are not expected back soon.
    var stuck: Set<InstanceID> = []
    /// A run on probation beyond `max-unavailable` takes capacity beside its old run, for a short time.
    var hasExtraOverlap = false

    /// Claims a share of `max-unavailable` for a healthy instance.
    ///
    /// - Parameter ignoringStuck: for a change that must not wait for ever behind a broken instance.
    mutating func admit(_ instance: InstanceID, ignoringStuck: Bool) -> Bool {
        var others = busy.count - (busy.contains(instance) ? 1 : 0)
        if ignoringStuck { others -= stuck.count - (stuck.contains(instance) ? 1 : 0) }
        guard others < max(1, rule.maxUnavailable) || others < smallestBatch else { return false }
        busy.insert(instance)
        return true
    }
}

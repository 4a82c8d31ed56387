import LaunchModel

/// The sum of a metric over a component's instances.
///
/// An instance without feedback adds nothing. The sum can therefore prove that more instances are needed, but it proves
/// that fewer would do only if it is complete.
struct Load {
    private(set) var total = 0.0
    private(set) var measured = 0
    /// Completed instances are part of the count, but take no load and send no feedback.
    private(set) var completed = 0
    /// The placed instances that lack a whole window of fresh feedback in good health.
    private(set) var doubtful: [InstanceID] = []

    init(of instances: [InstanceID], _ interest: Interest, _ situation: Situation, _ feedback: Windows, now: Timestamp)
    {
        // The last instances may have found no capacity. They carry no load, and must not keep the count up for ever.
        let last = instances.lastIndex { situation.instances[$0] != nil } ?? 0
        for instance in instances.prefix(last + 1) {
            let placed = situation.instances[instance]
            if placed?.report?.state == .completed || placed?.assignment.notes?.isExcused == true {
                completed += 1
                continue
            }
            let mean = placed.flatMap { feedback.mean(of: instance, $0, interest, now: now) }
            if let mean {
                total += max(0, mean.value)
                measured += 1
            }
            if mean?.wasHealthy != true { doubtful.append(instance) }
        }
    }

    /// Returns the fewest instances that would each stay within the target.
    func needed(for target: Double) -> Int {
        // The small deduction keeps a rounding error from costing an instance.
        let working = Int(min(total / target - 1e-9, 1e9).rounded(.up))
        return completed == 0 ? working : max(1, working) + completed
    }
}

import LaunchModel

/// A policy with its last decision, and the reason that holds it back.
public struct PolicyStatus: Codable, Sendable {
    public var policy: Policy
    /// The present count of a scaled component.
    public var count: Int?
    public var hindrance: String?
    public var lastDecision: Steering.Decision?
}

extension Assembly {
    /// The policies, in the order of the file.
    public var policyStatuses: [PolicyStatus] {
        (steered.policies ?? []).map { policy in
            let scaled = policy.scale == nil ? nil : policy.components.first.flatMap(steered.component)
            return PolicyStatus(
                policy: policy, count: scaled?.count, hindrance: steering?.hindrances[policy.name],
                lastDecision: steering?.decisions.last { $0.policy == policy.name })
        }
    }
}

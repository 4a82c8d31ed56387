import LaunchModel

/// Applies the scaling and healing policies of one revision of one assembly.
public struct PolicyController: Sendable {
    /// Decisions wait while the planner has this many to copy to the events, so that the record stays small.
    static let mostUncopied = 32
    private static let copiedKept = 8

    /// A sound specification.
    public let specification: AssemblySpecification
    private var scalers: [Scaler] = []
    private var healers: [Healer] = []
    private var contentSince: [String: Int64] = [:]

    public init(_ specification: AssemblySpecification) {
        self.specification = specification
        for policy in specification.policies ?? [] {
            let components = policy.components.compactMap(specification.component)
            if let rule = policy.scale, let component = components.first {
                scalers.append(Scaler(policy.name, rule, of: component, in: specification.name))
            }
            if let rule = policy.heal { healers.append(Healer(policy.name, rule, of: components)) }
        }
    }

    /// The feedback that the policies need, by component.
    public var interests: [String: Interest] {
        scalers.reduce(into: [:]) { $0[$1.component.name] = $1.interest }
    }

    /// Returns the steering that should be stored, or nil if the stored one is right.
    public mutating func steer(_ situation: Situation, feedback: Windows, now: Timestamp) -> Steering? {
        var draft = Draft(situation, now: now)
        guard draft.hasRoom else { return nil }
        dropLeftovers(&draft.steering, situation)
        if situation.isRunning {
            for index in scalers.indices {
                let verdict = scalers[index].decide(situation, feedback, &draft)
                record(verdict, of: scalers[index].policy, calm: scalers[index].rule.windowMilliseconds, &draft)
            }
            for index in healers.indices {
                record(healers[index].decide(situation, &draft), of: healers[index].policy, calm: 0, &draft)
            }
        } else {
            self = PolicyController(specification)
            for policy in draft.steering.hindrances.keys { draft.clearBlocker(of: policy) }
        }
        guard draft.steering != situation.steering else { return nil }
        let copied = draft.steering.decisions.prefix { $0.sequence <= situation.lastCopied }.count
        draft.steering.decisions.removeFirst(max(0, copied - Self.copiedKept))
        return draft.steering
    }

    /// A blocker ends only after a calm time, so that a load that hovers at a threshold is told once.
    private mutating func record(_ verdict: Verdict, of policy: String, calm: Int64, _ draft: inout Draft) {
        let since = contentSince.removeValue(forKey: policy) ?? draft.now.milliseconds
        switch verdict {
        case .undecided: break
        case .blocked(let kind, let text): draft.block(policy, kind, text)
        case .content:
            guard draft.steering.hindrances[policy] != nil else { break }
            contentSince[policy] = since
            if draft.now.milliseconds - since >= max(calm, 5_000) { draft.clearBlocker(of: policy) }
        }
    }

    /// Drops the memory of policies and instances that are gone.
    private func dropLeftovers(_ steering: inout Steering, _ situation: Situation) {
        let scaled = Set(scalers.map(\.component.name))
        let policies = Set(scalers.map(\.policy) + healers.map(\.policy))
        steering.hindrances = steering.hindrances.filter { policies.contains($0.key) }
        steering.told = steering.told?.filter { policies.contains($0.key) }
        // An update may still go back to a revision that has the policy.
        guard !situation.isUpdating else { return }
        steering.counts = steering.counts.filter { scaled.contains($0.key) }
        steering.scalings = steering.scalings?.filter { scaled.contains($0.key) }
        guard !steering.remedies.isEmpty || steering.healings?.isEmpty == false else { return }
        let healed = Set(healers.flatMap(\.components.keys))
        let instances = Set(
            specification.steered(by: steering).instances.filter { healed.contains($0.component) }.map(\.description))
        steering.remedies = steering.remedies.filter { instances.contains($0.key) }
        steering.healings = steering.healings?.filter { instances.contains($0.key) }
    }
}

import LaunchModel

/// Carries out one healing rule.
struct Healer: Sendable {
    let policy: String
    let components: [String: ComponentSpecification]
    private let rule: HealRule
    private var patients: [InstanceID: InstanceObservations] = [:]

    init(_ policy: String, _ rule: HealRule, of components: [ComponentSpecification]) {
        self.policy = policy
        self.rule = rule
        self.components = Dictionary(components.map { ($0.name, $0) }) { first, _ in first }
    }

    /// An instance counts as healed after it has been healthy for this long. A replacement that finds no node is given up
    /// after the same time.
    private var longMilliseconds: Int64 { max(60_000, 6 * rule.afterMilliseconds) }

    mutating func decide(_ situation: Situation, _ draft: inout Draft) -> Verdict {
        let now = draft.now.milliseconds
        let instances = situation.instances.filter { components[$0.key.component] != nil }.sorted { $0.key < $1.key }
        patients = patients.filter { situation.instances[$0.key] != nil }
        var (failing, abandoned): ([String], [String]) = ([], [])
        var due: [(placed: Situation.Placed, symptom: String)] = []
        for (instance, placed) in instances {
            let remedy = draft.steering.remedies[instance.description].flatMap { $0.token == placed.token ? $0 : nil }
            var patient = patients[instance] ?? InstanceObservations()
            patient.observe(placed, remedy: remedy, now: now)
            patients[instance] = patient
            discharge(placed, patient, &draft)
            let steps = draft.steering.healings?[instance.description]
            guard patient.failingSince != nil || (steps != nil && patient.wellSince == nil) else { continue }
            // An instance that the policy has given up does not count as failing. Otherwise it could keep the brake on, and
            // no other instance would be healed.
            guard steps?.hasGivenUp != true else {
                abandoned.append(instance.shortName)
                continue
            }
            failing.append(instance.shortName)
            let wait = remedy?.replace == true ? longMilliseconds : rule.afterMilliseconds
            if let symptom = patient.symptom, now - (patient.failingSince ?? now) >= wait {
                due.append((placed, symptom))
            }
        }
        let count = instances.count { $0.value.report?.state != .completed }
        if let first = due.first {
            let held = "does not heal \(Figures.list(failing)) after \(Figures.duration(rule.afterMilliseconds))"
            if situation.isUpdating { return .blocked(.update, "\(held): an update is under way") }
            if failing.count > 1, failing.count * 100 > count * rule.brakePercent {
                return .blocked(
                    .brake,
                    "\(held): \(failing.count) of \(count) instances fail at once, more than the brake of \(rule.brakePercent)%, "
                        + "so look for a common cause; \(first.placed.assignment.instance.shortName): \(first.symptom)")
            }
            draft.clearBlocker(of: policy)
        }
        for (placed, symptom) in due where draft.hasRoom { treat(placed, symptom, situation, &draft) }
        guard failing.isEmpty else { return .undecided }
        guard !abandoned.isEmpty else { return .content }
        if draft.steering.told?[policy]?.last != Blocker.givenUp.rawValue {
            draft.block(
                policy, .givenUp, "has given up on \(Figures.list(abandoned)); the events say why", isTold: true)
        }
        return .undecided
    }

    /// Withdraws a remedy that is no longer needed, and forgets the steps after lasting health, a start or an update.
    private func discharge(_ placed: Situation.Placed, _ patient: InstanceObservations, _ draft: inout Draft) {
        let instance = placed.assignment.instance
        let name = instance.description
        guard let steps = draft.steering.healings?[name], draft.hasRoom else { return }
        if steps.generation == placed.assignment.generation, steps.revision == placed.assignment.revision {
            guard let since = patient.wellSince, patient.failingSince == nil else { return }
            if let remedy = draft.steering.remedies[name], remedy.token == placed.token, remedy.replace == true {
                draft.steering.remedies[name] = nil
                let text = "leaves \(instance.shortName) on \(placed.node): it has recovered"
                draft.decide(Cause.policyHealed(instance: instance, node: placed.node, policy: policy, detail: text))
            }
            guard draft.now.milliseconds - since >= longMilliseconds else { return }
            let text =
                "counts \(instance.shortName) as healed: it has been healthy for \(Figures.duration(longMilliseconds))"
            draft.decide(Cause.policyHealed(instance: instance, node: placed.node, policy: policy, detail: text))
        }
        draft.steering.healings?[name] = nil
        draft.steering.remedies[name] = nil
    }

    /// Takes the next step.
    private func treat(_ placed: Situation.Placed, _ symptom: String, _ situation: Situation, _ draft: inout Draft) {
        let assignment = placed.assignment
        let (instance, name) = (assignment.instance, assignment.instance.description)
        var steps =
            draft.steering.healings?[name]
            ?? Steering.Healing(generation: assignment.generation, revision: assignment.revision)
        let subject = "\(instance.shortName) on \(placed.node)"
        let reason = "\(symptom), and it has not recovered in \(Figures.duration(rule.afterMilliseconds))"
        let remedy = draft.steering.remedies[name]
        let isStuck = remedy?.token == placed.token && remedy?.replace == true
        let cause: Cause
        if steps.restarts < rule.restarts, assignment.component.restart.when != .never {
            steps.restarts += 1
            draft.steering.remedies[name] = .init(
                token: placed.token, restart: min(assignment.restart ?? 0, .max - 1) + 1)
            let text = "restarts \(subject) (\(steps.restarts) of \(rule.restarts)): \(reason)"
            cause = Cause.policyRestarts(instance: instance, node: placed.node, policy: policy, detail: text)
        } else if let obstacle = obstacleToReplacing(assignment.component, steps, isStuck: isStuck, situation) {
            steps.hasGivenUp = true
            if isStuck { draft.steering.remedies[name] = nil }
            let text = "gives up on \(subject): \(reason); \(obstacle)"
            cause = Cause.policyGivesUp(instance: instance, node: placed.node, policy: policy, detail: text)
            draft.block(policy, .givenUp, text, isTold: true)
        } else {
            steps.replacements += 1
            draft.steering.remedies[name] = .init(token: placed.token, replace: true)
            let text = "replaces \(subject) (\(steps.replacements) of \(rule.replacements)): \(reason)"
            cause = Cause.policyReplaces(instance: instance, node: placed.node, policy: policy, detail: text)
        }
        draft.steering.healings[creating: name] = steps
        draft.decide(cause)
    }

    private func obstacleToReplacing(
        _ component: ComponentSpecification, _ steps: Steering.Healing, isStuck: Bool, _ situation: Situation
    ) -> String? {
        if component.restart.when == .never { return "`restart: never` forbids a second run" }
        if isStuck { return "no other node took it in \(Figures.duration(longMilliseconds))" }
        if steps.replacements >= rule.replacements {
            return "its restarts (\(steps.restarts)) and replacements (\(steps.replacements)) are used up"
        }
        if component.hasVolumes { return "an instance with a volume is never replaced" }
        return situation.hasOtherNodes ? nil : "there is no other node"
    }
}

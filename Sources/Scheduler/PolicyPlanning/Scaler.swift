import LaunchModel

/// Carries out one scaling rule.
struct Scaler: Sendable {
    /// The mean must pass the target by this factor. The gap to the threshold for scaling down prevents flapping.
    private static let tolerance = 1.1
    /// Missing feedback is reported once it has lasted for the rule's grace and window, plus this time.
    private static let patienceMilliseconds: Int64 = 15_000

    /// The facts of one round.
    private struct Round {
        var count: Int
        var bounds: ClosedRange<Int>
        /// The active schedule with the highest minimum.
        var schedule: ScaleRule.Schedule?
        var memory: Steering.Scaling
        var load: Load?
        var isUpdating: Bool

        func bounded(_ count: Int) -> Int { min(max(count, bounds.lowerBound), bounds.upperBound) }
    }

    let policy: String
    let rule: ScaleRule
    let component: ComponentSpecification
    let interest: Interest?
    private let assembly: String
    private let target: Double
    private let schedules: [(schedule: ScaleRule.Schedule, span: TimeSpan)]
    private var doubtfulSince: [InstanceID: Int64] = [:]

    init(_ policy: String, _ rule: ScaleRule, of component: ComponentSpecification, in assembly: String) {
        self.policy = policy
        self.rule = rule
        self.component = component
        self.assembly = assembly
        target = rule.absoluteTarget(for: component) ?? 1
        interest = rule.metric.map {
            Interest(metric: $0, windowMilliseconds: rule.windowMilliseconds, graceMilliseconds: rule.graceMilliseconds)
        }
        schedules = (rule.schedules ?? []).compactMap { schedule in (try? TimeSpan(schedule)).map { (schedule, $0) } }
    }

    private var ownCount: Int { min(max(component.count, rule.minimum), rule.maximum) }

    mutating func decide(_ situation: Situation, _ feedback: Windows, _ draft: inout Draft) -> Verdict {
        let now = draft.now
        let round = observe(situation, feedback, now: now)
        doubtfulSince = (round.load?.doubtful ?? []).reduce(into: [:]) {
            $0[$1] = doubtfulSince[$1] ?? now.milliseconds
        }
        if let verdict = followBounds(round, &draft) { return verdict }
        guard let load = round.load else { return .content }
        if load.total > target * Self.tolerance * Double(round.count - load.completed) {
            return scaleUp(round, load, &draft)
        }
        guard load.doubtful.isEmpty else { return round.isUpdating ? .undecided : lackOfFeedback(round, now: now) }
        return round.bounded(load.needed(for: target)) < round.count ? scaleDown(round, load, &draft) : .content
    }

    private func observe(_ situation: Situation, _ feedback: Windows, now: Timestamp) -> Round {
        let count = min(
            max(0, situation.steering.counts[component.name] ?? ownCount), AssemblySpecification.maximumInstances)
        let schedule = schedules.filter { $0.span.contains(now) }.map(\.schedule).max { $0.minimum < $1.minimum }
        let minimum = schedule?.minimum ?? rule.minimum
        let instances = (0..<count).map { InstanceID(assembly: assembly, component: component.name, index: $0) }
        return Round(
            count: count, bounds: minimum...max(minimum, schedule?.maximum ?? rule.maximum), schedule: schedule,
            memory: situation.steering.scalings?[component.name] ?? Steering.Scaling(),
            load: interest.map { Load(of: instances, $0, situation, feedback, now: now) },
            isUpdating: situation.isUpdating)
    }

    /// Follows schedules and changed bounds, which know no cooldown. Returns nil if they ask for nothing.
    private func followBounds(_ round: Round, _ draft: inout Draft) -> Verdict? {
        var round = round
        var wanted = round.bounded(interest == nil ? ownCount : round.count)
        var reason: String
        switch (round.schedule, round.memory.beforeSchedule) {
        case (let schedule?, nil):
            round.memory.beforeSchedule = round.count
            reason =
                "the schedule from \(schedule.from) until \(schedule.until) begins, with \(Self.words(round.bounds))"
        case (nil, let before?):
            reason = "the schedule has ended, and the count was \(before) before it"
            guard let load = round.load else {
                round.memory.beforeSchedule = nil
                break
            }
            let back = round.bounded(max(before, load.needed(for: target)))
            if back >= wanted || load.doubtful.isEmpty {
                (wanted, round.memory.beforeSchedule) = (back, nil)
                if load.measured > 0 { reason += "; \(words(load))" }
            } else {
                guard wanted != round.count else { return nil }
                reason += "; missing feedback holds back a step below the maximum"
            }
        default:
            guard wanted != round.count else { return nil }
            // A person has changed the bounds, and the update may need the capacity, so this does not wait for it.
            return change(round, to: wanted, "the policy now allows \(Self.words(round.bounds))", &draft)
        }
        guard !round.isUpdating else { return hold(round, .update, reason, "an update is under way") }
        return change(round, to: wanted, reason, &draft)
    }

    private func scaleUp(_ round: Round, _ load: Load, _ draft: inout Draft) -> Verdict {
        let needed = load.needed(for: target)
        let wanted = round.bounded(needed)
        let ceiling = "the maximum is \(round.bounds.upperBound)"
        guard wanted > round.count else { return hold(round, .maximum, words(load), ceiling) }
        guard !round.isUpdating else { return hold(round, .update, words(load), "an update is under way") }
        if let wait = cooldown(.upCooldown, rule.upCooldownMilliseconds, since: round.memory.raisedAt, now: draft.now) {
            return hold(round, .upCooldown, words(load), wait)
        }
        guard needed > wanted else { return change(round, to: wanted, words(load), &draft) }
        let reason = "\(words(load)), but \(ceiling)"
        defer { draft.block(policy, .maximum, "keeps \(component.name) at \(wanted): \(reason)", isTold: true) }
        return change(round, to: wanted, reason, &draft)
    }

    private func scaleDown(_ round: Round, _ load: Load, _ draft: inout Draft) -> Verdict {
        guard !round.isUpdating else { return hold(round, .update, words(load), "an update is under way") }
        let changedAt = round.memory.changedAt
        if let wait = cooldown(.downCooldown, rule.downCooldownMilliseconds, since: changedAt, now: draft.now) {
            return hold(round, .downCooldown, words(load), wait)
        }
        // A window from before the last step lacks the load of the instances that were removed.
        if let changedAt, Self.isWithin(rule.windowMilliseconds, of: changedAt, now: draft.now) {
            return .undecided
        }
        let needed = max(1, load.needed(for: target))
        let step = max(1, round.count / 4)
        let wanted = round.bounded(max(needed, round.count - step))
        let limit = wanted == round.bounds.lowerBound ? "the minimum is \(wanted)" : "one step removes at most \(step)"
        return change(round, to: wanted, words(load) + (wanted > needed ? ", but \(limit)" : ""), &draft)
    }

    private func lackOfFeedback(_ round: Round, now: Timestamp) -> Verdict {
        let patience = rule.graceMilliseconds + rule.windowMilliseconds + Self.patienceMilliseconds
        let late = doubtfulSince.filter { now.milliseconds - $0.value >= patience }.keys.sorted()
        guard !late.isEmpty else { return .undecided }
        return .blocked(
            .feedback,
            "keeps \(component.name) at \(round.count): there is no feedback of \(rule.metric ?? "") over "
                + "\(Figures.duration(rule.windowMilliseconds)) of good health from \(Figures.list(late.map(\.shortName))) "
                + "to compare with the target of \(Figures.target(of: rule, for: component))"
        )
    }

    private func change(_ round: Round, to count: Int, _ reason: String, _ draft: inout Draft) -> Verdict {
        var memory = round.memory
        if count != round.count { memory.changedAt = draft.now }
        if count > round.count { memory.raisedAt = draft.now }
        draft.steering.scalings[creating: component.name] = memory
        draft.steering.counts[component.name] = interest == nil && round.schedule == nil ? nil : count
        let name = component.name
        let action =
            count == round.count ? "keeps \(name) at \(count)" : "scales \(name) from \(round.count) to \(count)"
        draft.decide(
            Cause.policyScales(
                component: name, policy: policy, count: count, total: round.count, detail: "\(action): \(reason)"))
        draft.clearBlocker(of: policy)
        return .undecided
    }

    /// Whether a stored time is recent. A time far in the future was written while a clock was ahead, and must not hold
    /// the policy until then.
    private static func isWithin(_ milliseconds: Int64, of time: Timestamp, now: Timestamp) -> Bool {
        abs(now.milliseconds - time.milliseconds) < milliseconds
    }

    // MARK: Words

    private func hold(_ round: Round, _ kind: Blocker, _ reason: String, _ obstacle: String) -> Verdict {
        .blocked(kind, "keeps \(component.name) at \(round.count): \(reason), but \(obstacle)")
    }

    /// Describes a cooldown; nil if it is over.
    private func cooldown(_ kind: Blocker, _ milliseconds: Int64, since: Timestamp?, now: Timestamp) -> String? {
        guard let since, Self.isWithin(milliseconds, of: since, now: now) else { return nil }
        let end = Timestamp(milliseconds: since.milliseconds + milliseconds)
        return "the \(kind.rawValue) of \(Figures.duration(milliseconds)) lasts until \(end)"
    }

    private func words(_ load: Load) -> String {
        let metric = rule.metric ?? ""
        return "\(metric) averaged \(Figures.value(load.total / Double(max(1, load.measured)), of: metric)) over "
            + "\(Figures.duration(rule.windowMilliseconds)) on \(load.measured) instance\(load.measured == 1 ? "" : "s"), so the "
            + "target of \(Figures.target(of: rule, for: component)) needs \(max(1, load.needed(for: target)))"
    }

    private static func words(_ bounds: ClosedRange<Int>) -> String {
        bounds.upperBound == 0 ? "no instance" : "\(bounds.lowerBound) to \(bounds.upperBound) instances"
    }
}

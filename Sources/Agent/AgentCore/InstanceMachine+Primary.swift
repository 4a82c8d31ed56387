import LaunchModel

/// An order to find out for as long as a run is up whether it is the primary.
package struct PrimaryWatch: Hashable, Sendable {
    package let rule: PrimaryRule
    package let target: ProbeTarget?
    /// Whether to run the command `hand-over` too.
    package let handsOver: Bool
    package private(set) var isPrimary: Bool
    /// The failed probes in a row that a primary may still have.
    private var spareFailures: Int

    init(_ rule: PrimaryRule, target: ProbeTarget?, handsOver: Bool, isPrimary: Bool) {
        self.rule = rule
        self.target = target
        self.handsOver = handsOver
        self.isPrimary = isPrimary
        spareFailures = rule.check.threshold - 1
    }

    /// Counts a probe, and returns whether the role has changed. One passed probe makes the run the primary, because clients
    /// are waiting.
    package mutating func count(hasPassed: Bool) -> Bool {
        let next = hasPassed || (isPrimary && spareFailures > 0)
        spareFailures = hasPassed ? rule.check.threshold - 1 : max(spareFailures - 1, 0)
        return exchange(&isPrimary, with: next) != next
    }
}

extension InstanceMachine {
    /// Has a run's role probed while it is up. An adopted run keeps its role until the probes say otherwise.
    mutating func settleRole() -> [Effect] {
        if state.run == nil { record?.isPrimary = nil }
        guard case .up(let run, _) = state, let record, let assignment = record.assignment,
            let rule = assignment.component.primary
        else { return watchedRole.take().map { [.endPrimaryWatch($0.key)] } ?? [] }
        let handsOver = assignment.handsOver == true
        guard watchedRole?.key != run.key || watchedRole?.handsOver != handsOver else { return [] }
        let ending = watchedRole.map { [Effect.endPrimaryWatch($0.key)] } ?? []
        watchedRole = (run.key, handsOver)
        let target = ProbeTarget(rule.check, of: assignment.component, numbers: record.ports ?? [:])
        let watch = PrimaryWatch(rule, target: target, handsOver: handsOver, isPrimary: record.isPrimary == true)
        return ending + [.watchPrimary(run.key, watch)]
    }

    mutating func roleChanged(_ key: RunKey, isPrimary: Bool) {
        if state.run?.key == key { record?.isPrimary = isPrimary ? true : nil }
    }
}

import AssemblyFile
import Foundation
import LaunchModel
import TOSCAModel

/// Reads a scaling policy's properties and triggers into a rule.
struct Scaling {
    private(set) var rule: ScaleRule
    private let findings: Findings

    init(_ fields: Fields, _ triggers: [Topology.Trigger], within bounds: ClosedRange<Int>, _ findings: Findings) {
        self.findings = findings
        rule = ScaleRule(
            minimum: fields.integer("min_instances") ?? bounds.lowerBound,
            maximum: fields.integer("max_instances") ?? bounds.upperBound)
        rule.metric = fields.text("metric")
        setTarget(fields)
        let cooldown = fields.milliseconds("cooldown")
        rule.windowMilliseconds = fields.milliseconds("window") ?? rule.windowMilliseconds
        rule.upCooldownMilliseconds = fields.milliseconds("up_cooldown") ?? cooldown ?? rule.upCooldownMilliseconds
        rule.downCooldownMilliseconds =
            fields.milliseconds("down_cooldown") ?? cooldown ?? rule.downCooldownMilliseconds
        rule.graceMilliseconds = fields.milliseconds("grace") ?? rule.graceMilliseconds
        if fields.integer("increment") != nil {
            findings.warn(fields.position, "increment has no effect: the count follows from metric and target")
        }
        let schedules: [[String: Term]]? = fields.value("schedules", "a list of maps") { term in
            let maps = term.parts.compactMap { if case .map(let entries) = $0 { entries } else { nil } }
            return term == .list(maps.map(Term.map)) ? maps : nil
        }
        for entries in schedules ?? [] {
            let own = Fields(entries, at: fields.position, findings)
            addSchedule(from: own.text("from") ?? "", until: own.text("until") ?? "", own)
        }
        for trigger in triggers { add(trigger) }
        if rule.metric != nil, rule.minimum == rule.maximum {
            findings.warn(fields.position, "the count stays \(rule.minimum); raise max_instances")
        }
    }

    private mutating func setTarget(_ fields: Fields) {
        let target: (amount: Double, isPercent: Bool)? = fields.value("target", "a number, a size or a percentage") {
            [rule] term in
            let number = Double(term.text.filter { $0 != "%" && $0 != " " })
            let amount = number ?? ScalarUnit.size.amount(of: term.text) ?? rule.amount(withUnit: term.text)
            return amount.map { ($0, term.text.hasSuffix("%")) }
        }
        (rule.target, rule.isPercent) = (target?.amount, target?.isPercent == true ? true : nil)
        if ["utilization", "cpu_utilization", "cpu_util"].contains(rule.metric) {
            (rule.metric, rule.isPercent) = ("cpu", true)
        }
    }

    private mutating func addSchedule(from: String, until: String, _ fields: Fields) {
        let (least, most) = (fields.integer("min_instances"), fields.integer("max_instances"))
        if least == nil, most == nil {
            findings.refuse(fields.position, "a schedule needs min_instances or max_instances")
        }
        var schedule = ScaleRule.Schedule(from: from, until: until, minimum: least ?? rule.minimum)
        (schedule.maximum, schedule.days, schedule.timeZone) = (most, fields.texts("days"), fields.text("time_zone"))
        fields.refuseRest()
        do { schedule = try schedule.normalised() } catch {
            return findings.refuse(fields.position, "\(error.field.replacing("-", with: "_")): \(error.text)")
        }
        rule.schedules = (rule.schedules ?? []) + [schedule]
    }

    private mutating func add(_ trigger: Topology.Trigger) {
        func refuse(_ text: String) { findings.refuse(trigger.position, text) }
        guard trigger.actions.count == 1, let (action, inputs) = Self.call(trigger.actions[0]),
            action.words.contains(where: { $0.contains("scal") && !$0.hasPrefix("escal") })
        else {
            return refuse("a trigger can only scale; give it the one action `delegate: scale`")
        }
        let fields = Fields(inputs, at: trigger.position, findings)
        if let (start, end) = trigger.schedule {
            guard trigger.condition == nil else {
                return refuse("a condition holds at all times; give the schedule a trigger of its own")
            }
            return addSchedule(from: start, until: end, fields)
        }
        fields.warnOfRest("without effect, because the count follows from metric and threshold")
        guard let (metric, kind, threshold) = trigger.condition.flatMap(Self.comparison),
            [.greaterThan, .greaterOrEqual, .lessThan, .lessOrEqual].contains(kind)
        else { return refuse("a trigger needs a schedule, or one comparison such as `cpu: [{greater_than: 0.5}]`") }
        guard kind == .greaterThan || kind == .greaterOrEqual else {
            return findings.warn(
                trigger.position,
                "a lower threshold is not used: an instance goes when the others can stay below the upper one")
        }
        guard Set(action.words).isDisjoint(with: ["in", "down", "scalein", "scaledown", "downscale"]) else {
            return refuse(
                "a high metric can only add instances; use one that grows with the load, and `delegate: scale`")
        }
        guard rule.metric == nil else {
            return refuse("the policy follows \(rule.metric ?? "") already; keep one upper threshold")
        }
        if let method = trigger.method, !["average", "avg", "mean"].contains(method) {
            refuse("method \(method): only the average is measured")
        }
        rule.metric = metric
        setTarget(Fields(["target": threshold], at: trigger.position, findings))
        if let seconds = trigger.periodSeconds {
            rule.windowMilliseconds = seconds.whole(times: 1_000 * Double(trigger.evaluations ?? 1)) ?? .max
        }
    }

    private static func call(_ activity: Topology.Activity) -> (String, [String: Term])? {
        switch activity {
        case .delegate(let name, let inputs), .callOperation(_, let name, let inputs): (name, inputs)
        case .inline, .setState: nil
        }
    }

    private static func comparison(_ condition: Condition) -> (String, Constraint.Operator, Term)? {
        switch condition {
        case .all(let parts), .any(let parts): return parts.count == 1 ? comparison(parts[0]) : nil
        case .assertion(let metric, let clauses):
            return clauses.count == 1 ? (metric, clauses[0].kind, clauses[0].operand) : nil
        case .not: return nil
        case .prose(let text):
            let words = text.split(separator: " ", maxSplits: 2).map(String.init)
            return words.count == 3
                ? Constraint.Operator(rawValue: words[1]).map { (words[0], $0, .string(words[2])) } : nil
        }
    }
}

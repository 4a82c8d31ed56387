import LaunchModel

extension AssemblySpecification {
    /// Finds the settings of policies that do nothing or can never work.
    ///
    /// - Parameter names: the policies to look at; nil for all.
    public func policyWarnings(only names: [String]? = nil, now: Timestamp = .now) -> [SettingWarning] {
        let byName = Dictionary(components.map { ($0.name, $0) }) { first, _ in first }
        return (policies ?? []).filter { names?.contains($0.name) ?? true }.flatMap { policy in
            PolicyWarnings(policy, members: policy.components.compactMap { byName[$0] }, now: now).all
        }
    }
}

private struct PolicyWarnings {
    private(set) var all: [SettingWarning] = []
    private let policy: Policy
    private let members: [ComponentSpecification]

    init(_ policy: Policy, members: [ComponentSpecification], now: Timestamp) {
        self.policy = policy
        self.members = members
        if let rule = policy.scale, let component = members.first {
            checkMetric(of: rule, for: component)
            checkTarget(of: rule, for: component)
            checkBounds(of: rule, for: component)
            checkSchedules(of: rule, now: now)
        }
        if let rule = policy.heal { check(rule) }
        if let rule = policy.place { check(rule) }
    }

    /// - Parameter related: the fields of the policy's components that the warning rests on.
    private mutating func warn(_ field: String, with related: [String] = [], _ text: String) {
        let others = members.flatMap { member in related.map { "components.\(member.name).\($0)" } }
        let own = "policies.\(policy.name)"
        all.append(SettingWarning(field: "\(own).\(field)", text: text, related: others + [own]))
    }

    // MARK: Scale

    private mutating func checkMetric(of rule: ScaleRule, for component: ComponentSpecification) {
        guard let name = rule.metric else {
            let usual = ScaleRule(minimum: 1, maximum: 1)
            let times: KeyValuePairs<String, KeyPath<ScaleRule, Int64>> = [
                "window": \.windowMilliseconds, "grace": \.graceMilliseconds,
                "up-cooldown": \.upCooldownMilliseconds, "down-cooldown": \.downCooldownMilliseconds,
            ]
            for (field, time) in times where rule[keyPath: time] != usual[keyPath: time] {
                warn("scale.\(field)", "has no effect without a metric; add `metric` and `target`, or remove it")
            }
            return
        }
        let aliases: [String: Metric] = ["mem": .memory, "ram": .memory, "cores": .cpu, "cpus": .cpu]
        let plain = name.lowercased().replacing("_", with: "-")
        if Metric(rawValue: name) == nil, let meant = Metric(rawValue: plain) ?? aliases[plain] {
            warn(
                "scale.metric",
                "\"\(name)\" is not measured, unless the component reports it itself; did you mean \(meant.rawValue)?")
        }
        if RouteMetric(rawValue: name) != nil, component.routes == nil {
            warn("scale.metric", "\(name) is measured only for a component with `routes`; add one")
        }
        if [.networkIn, .networkOut].contains(Metric(rawValue: name)), component.container?.network != .bridge {
            warn(
                "scale.metric", "\(name) is measured only for a container with `network: bridge`; choose another metric"
            )
        }
    }

    private mutating func checkTarget(of rule: ScaleRule, for component: ComponentSpecification) {
        guard let metric = rule.metric.flatMap(Metric.init), metric == .cpu || metric == .memory,
            let written = rule.target,
            let target = rule.absoluteTarget(for: component)
        else { return }
        func amount(_ resources: Resources?) -> Double {
            metric == .cpu ? Double(resources?.millicores ?? 0) / 1_000 : Double(resources?.memoryBytes ?? 0)
        }
        let limit = amount(component.limits)
        let shown = Int64(exactly: written).map(String.init) ?? String(written)
        if rule.isPercent == true, written < 1 {
            warn(
                "scale.target",
                "\(shown)% is less than a hundredth, so the count stays at its maximum; write one such as 60%")
        } else if metric == .cpu, rule.isPercent != true, target >= 10,
            target > 2 * amount(component.requirements.resources)
        {
            warn(
                "scale.target", with: ["requirements"],
                "means \(shown) cores for each instance, so the count never rises; for a share of requirements.cores write \(shown)%"
            )
        } else if metric == .memory, target < Double(1 << 20) {
            warn(
                "scale.target", with: ["requirements"],
                "means \(Int64(target)) bytes for each instance, so the count stays at its maximum; write one such as 256MiB or 60%"
            )
        } else if limit > 0, target >= limit {
            warn(
                "scale.target", with: ["limits", "requirements"],
                "is not below the limits of \(component.name), so the count never rises; lower it")
        }
    }

    private mutating func checkBounds(of rule: ScaleRule, for component: ComponentSpecification) {
        if rule.metric != nil, rule.minimum == rule.maximum, rule.schedules == nil {
            warn("scale.maximum", "equals the minimum, so the metric changes nothing; raise it")
        }
        if component.count > rule.maximum {
            warn(
                "scale.maximum", with: ["count"],
                "is below the count of \(component.name), so only \(rule.maximum) of \(component.count) instances run; "
                    + "raise it, or remove `count`")
        }
    }

    private mutating func checkSchedules(of rule: ScaleRule, now: Timestamp) {
        let schedules = rule.schedules ?? []
        let cities = ["EST": "America/New_York", "MST": "America/Denver"]
        for (index, schedule) in schedules.enumerated() {
            let field = "scale.schedules[\(index)]"
            if let end = Timestamp(rfc3339: schedule.until), end <= now {
                warn("\(field).until", "has passed, so the schedule never holds again; remove it, or correct the date")
            } else if schedules.count == 1, schedule.minimum == rule.minimum,
                (schedule.maximum ?? rule.maximum) == rule.maximum
            {
                warn(
                    "\(field).minimum",
                    "the schedule has the policy's own bounds, so it changes nothing; give it others")
            }
            if let zone = schedule.timeZone, let city = cities[zone] {
                warn(
                    "\(field).time-zone",
                    "\(zone) has no summer time; to follow the clocks, write a city such as \(city)")
            } else if schedule.timeZone == "PST" {
                warn("\(field).time-zone", "PST is read as America/Los_Angeles; write that, or Asia/Manila")
            } else if let zone = schedule.timeZone, zone.hasPrefix("Etc/GMT+") || zone.hasPrefix("Etc/GMT-") {
                let side = zone.contains("+") ? "behind" : "ahead of"
                warn(
                    "\(field).time-zone", "\(zone) is \(side) UTC, against its sign; write a city such as Europe/Berlin"
                )
            }
        }
    }

    // MARK: Heal and place

    private mutating func check(_ rule: HealRule) {
        if rule.restarts == 0, rule.replacements == 0 {
            warn("heal", "has neither restarts nor replacements, so it heals nothing; raise one of them")
        } else if rule.restarts == 0, members.allSatisfy({ $0.volumes != nil }) {
            warn(
                "heal.restarts",
                "an instance with a volume is never replaced, so the policy heals nothing; allow restarts")
        }
    }

    private mutating func check(_ rule: PlaceRule) {
        let required = members.map { member -> String? in
            let needs = member.requirements
            return rule.by == "zone" ? needs.zone : rule.by == "node" ? nil : needs.labels[String(rule.by.dropFirst(6))]
        }
        let places = required.compactMap(\.self)
        let isShared = members.count == 1 ? places.count == 1 && members[0].count > 1 : Set(places).count < places.count
        if rule.kind == .apart, isShared {
            warn(
                "apart", with: ["requirements", "count"],
                "can never hold, because its instances require the same \(rule.by); remove that requirement, or write `apart: node`"
            )
        } else if rule.kind == .spread, Set(required).count == 1, !places.isEmpty {
            warn(
                "spread", with: ["requirements"],
                "has no effect, because its instances require the same \(rule.by); remove that requirement, or write `spread: node`"
            )
        }
    }
}

/// Checks the policies of an assembly whose components are valid.
extension AssemblySpecification {
    /// The most policies of one assembly.
    public static let maximumPolicies = 256

    func checkPolicies() throws(SpecificationComplaint) {
        guard let policies else { return }
        guard policies.count <= Self.maximumPolicies else {
            throw SpecificationComplaint(field: "policies", "an assembly has at most \(Self.maximumPolicies) of them")
        }
        let byName = Dictionary(components.map { ($0.name, $0) }) { first, _ in first }
        var names: Set<String> = []
        var owners: [String: String] = [:]
        var counts = byName.mapValues(\.count)
        for policy in policies {
            try policy.require(names.insert(policy.name).inserted, "", "there are two policies of this name")
            try policy.check(among: byName)
            for component in policy.components where policy.place == nil {
                let other = owners.updateValue(policy.name, forKey: "\(policy.kindName) \(component)")
                try policy.require(
                    other == nil, "components",
                    "\(component) has the \(policy.kindName) policy \(other ?? "") already; keep one of the two")
            }
            if let rule = policy.scale { counts[policy.components[0]] = rule.largestCount }
        }
        let total = counts.values.reduce(0, +)
        try policies.last { $0.scale != nil }?.require(
            total <= Self.maximumInstances, "scale.maximum",
            "the assembly could grow to \(total) instances, and may have \(Self.maximumInstances); lower a maximum")
        for policy in policies where policy.place?.kind == .apart {
            try policy.checkApart(against: policies, counts: counts)
        }
    }
}

extension Policy {
    /// The word for its rule in a file: `scale`, `heal`, `spread`, `together` or `apart`.
    public var kindName: String { place?.kind.rawValue ?? (scale == nil ? "heal" : "scale") }

    fileprivate func require(_ holds: Bool, _ field: String, _ text: @autoclosure () -> String)
        throws(SpecificationComplaint)
    {
        guard !holds else { return }
        throw SpecificationComplaint(field: "policies.\(name)" + (field.isEmpty ? "" : ".\(field)"), text())
    }

    private func require(_ number: Int, in range: ClosedRange<Int>, _ field: String) throws(SpecificationComplaint) {
        try require(range ~= number, field, "\(number) is not between \(range.lowerBound) and \(range.upperBound)")
    }

    private func requireDuration(_ milliseconds: Int64, _ field: String) throws(SpecificationComplaint) {
        try require(0...ComponentSpecification.longestMilliseconds ~= milliseconds, field, "must be at most a day")
    }

    fileprivate func check(among known: [String: ComponentSpecification]) throws(SpecificationComplaint) {
        let isPlain = name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-_".contains($0)) }
        try require(
            isPlain && 1...63 ~= name.count, "", "a policy's name has up to 63 letters, digits, hyphens and underscores"
        )
        try require(
            [scale != nil, heal != nil, place != nil].count { $0 } == 1, "",
            "needs exactly one of scale, heal, spread, together and apart")
        try require(!components.isEmpty, "components", "must name at least one component")
        var seen: Set<String> = []
        for component in components {
            try require(
                known[component] != nil, "components",
                "there is no component \"\(component)\"; the components are \(known.keys.sorted().joined(separator: ", "))"
            )
            try require(seen.insert(component).inserted, "components", "\(component) is there twice; remove one")
        }
        let members = components.compactMap { known[$0] }
        if let scale {
            try require(
                members.count == 1, "components", "must name the one component to scale, such as [\(components[0])]")
            try checkTarget(of: scale, for: members[0])
            try checkBoundsAndTimes(of: scale)
        }
        if let heal {
            try requireDuration(heal.afterMilliseconds, "heal.after")
            try require(heal.restarts, in: 0...100, "heal.restarts")
            try require(heal.replacements, in: 0...100, "heal.replacements")
            try require(heal.brakePercent, in: 0...100, "heal.brake")
        }
        if let place { try check(place, of: members) }
    }

    private func checkTarget(of rule: ScaleRule, for component: ComponentSpecification) throws(SpecificationComplaint) {
        guard let metric = rule.metric else {
            return try require(
                rule.target == nil && rule.isPercent != true, "scale.metric",
                "is missing; a target needs one, such as cpu")
        }
        try require(
            Metric.isName(metric.utf8), "scale.metric",
            "\"\(metric)\" is no metric: use a letter, then up to 62 letters, digits and characters of _-.:")
        try require(
            metric != Metric.healthy.rawValue && metric != Metric.restarts.rawValue, "scale.metric",
            "\(metric) does not fall when instances are added; use a heal policy")
        try require(rule.target != nil, "scale.target", "is missing; say how much \(metric) one instance should have")
        try require(1e-9...1e18 ~= rule.target ?? 0, "scale.target", "must be a number above 0, between 1e-9 and 1e18")
        guard rule.isPercent == true else { return }
        try require(
            metric == Metric.cpu.rawValue || metric == Metric.memory.rawValue, "scale.target",
            "only cpu and memory can have a percentage; write a plain number for \(metric)")
        let (need, example) = metric == Metric.cpu.rawValue ? ("cores", "0.5") : ("memory", "256MiB")
        try require(
            rule.absoluteTarget(for: component) ?? 0 > 0, "scale.target",
            "a percentage is of requirements.\(need), which \(component.name) lacks; add it, or write a target such as \(example)"
        )
    }

    private func checkBoundsAndTimes(of rule: ScaleRule) throws(SpecificationComplaint) {
        let most = AssemblySpecification.maximumInstances
        try require(rule.minimum, in: 0...most, "scale.minimum")
        try require(rule.maximum, in: rule.minimum...most, "scale.maximum")
        try require(
            rule.minimum > 0 || rule.metric == nil || rule.maximum == 0, "scale.minimum",
            "must be at least 1, because no metric arrives without an instance; a schedule can scale to 0")
        try require(1_000...3_600_000 ~= rule.windowMilliseconds, "scale.window", "must be between 1s and 1h")
        try requireDuration(rule.upCooldownMilliseconds, "scale.up-cooldown")
        try requireDuration(rule.downCooldownMilliseconds, "scale.down-cooldown")
        try requireDuration(rule.graceMilliseconds, "scale.grace")
        try require(rule.schedules?.count ?? 0 <= 32, "scale.schedules", "a policy has at most 32 of them")
        for (index, schedule) in (rule.schedules ?? []).enumerated() {
            let field = "scale.schedules[\(index)]"
            try require(schedule.minimum, in: 0...most, "\(field).minimum")
            try require(
                schedule.minimum > 0 || schedule.maximum == 0, "\(field).minimum",
                "must be at least 1; to run no instance, write `maximum: 0`")
            try require(schedule.maximum ?? most, in: schedule.minimum...most, "\(field).maximum")
            do { _ = try TimeSpan(schedule) } catch { try require(false, "\(field).\(error.field)", error.text) }
        }
    }

    private func check(_ place: PlaceRule, of members: [ComponentSpecification]) throws(SpecificationComplaint) {
        try require(
            ["node", "zone"].contains(place.by) || (place.by.hasPrefix("label:") && place.by != "label:"), kindName,
            "\"\(place.by)\" must be node, zone or label:NAME")
        guard place.kind == .together else { return }
        try require(members.count > 1, "components", "must name at least two components to keep together")
        var required: [String: String] = [:]
        for requirements in members.map(\.requirements) {
            let labels = requirements.labels.sorted { $0.key < $1.key }.map { ("label:\($0.key)", Optional($0.value)) }
            for case (let by, let value?) in labels + [("zone", requirements.zone)]
            where ["node", by].contains(place.by) {
                let other = required.updateValue(value, forKey: by) ?? value
                try require(other == value, kindName, "its components require \(by) \(other) and \(value); choose one")
            }
        }
        if place.by == "node", members.contains(where: { $0.requirements.machine != nil }) {
            try require(
                Set(members.map(\.requirements.machine)).count == 1 && Set(members.map(\.count)).count == 1, kindName,
                "to share machines of their own, its components need the same requirements.machine and the same count")
        }
        let ports = members.flatMap(\.fixedPorts)
        try require(
            place.by != "node" || Set(ports).count == ports.count, kindName,
            "two of its components have the same fixed port, so no node can hold both; change one")
    }

    /// Refuses an `apart` that the rules `together` make impossible, also through other components.
    fileprivate func checkApart(against policies: [Policy], counts: [String: Int])
        throws(SpecificationComplaint)
    {
        // Instances on one node share its zone and labels too.
        let ties = policies.filter { $0.place?.kind == .together && ["node", place?.by].contains($0.place?.by) }
        var groups: [Set<String>] = []
        for tie in ties {
            let touched = groups.partition { !$0.isDisjoint(with: tie.components) }
            let group = groups[touched...].reduce(Set(tie.components)) { $0.union($1) }
            groups[touched...] = [group]
            let tied = components.filter(group.contains)
            try require(
                tied.count < 2, kindName,
                "contradicts \(tie.name), by which \(tied.joined(separator: " and ")) share a place; remove one of the two"
            )
            guard components.count == 1, tie.components.contains(components[0]) else { continue }
            let fewest =
                tie.components.filter { $0 != components[0] }.compactMap { counts[$0] }
                .filter { $0 > 0 }.min() ?? .max
            try require(
                counts[components[0]] ?? 1 <= fewest, kindName,
                "contradicts \(tie.name), which leaves \(components[0]) fewer places than instances; use equal counts")
        }
    }
}

extension ScaleRule {
    /// The largest count that the rule allows at some time.
    fileprivate var largestCount: Int {
        (schedules ?? []).reduce(maximum) { max($0, $1.maximum ?? $1.minimum) }
    }
}

import LaunchModel
import YAMLInput

extension AssemblyFile {
    /// Reads a file that has only `policies`, and puts them into an assembly in place of those with the same names.
    ///
    /// - Returns: the names of the file's policies.
    @discardableResult
    public static func readPolicies(_ bytes: [UInt8], file: String, into specification: inout AssemblySpecification)
        throws(AssemblyFileError) -> [String]
    {
        let root = try YAMLDocument.compose(bytes, file: file)
        let reader = FileReader(file: file, inputs: specification.inputs)
        let fields = try reader.fields(of: root, path: "", known: ["policies"])
        guard let read = try reader.policies(fields["policies"], of: specification) else {
            throw reader.complaint(at: root.mark, "policies", "must hold at least one policy")
        }
        var changed = specification
        let kept = (specification.policies ?? []).map { old in read.first { $0.name == old.name } ?? old }
        changed.policies = kept + read.filter { !kept.contains($0) }
        if let complaint = changed.complaint() { throw reader.located(complaint) }
        specification = changed
        return read.map(\.name)
    }
}

extension ScaleRule {
    /// Reads a target such as `500m` or `256Mi` in the unit of the rule's metric; nil if it is none.
    public func amount(withUnit text: String) -> Double? {
        let known = metric.flatMap(Metric.init)
        if known == .cpu { return (try? Quantity.cores(text)).map { Double($0) / 1_000 } }
        // A component's own metric need not count bytes, so nobody can tell what `500m` or `10k` of it means.
        guard known != nil || text.hasSuffix("B") || text.hasSuffix("i") else { return nil }
        return (try? Quantity.bytes(text)).map { Double($0) }
    }
}

/// Reads policies.
extension FileReader {
    func policies(_ field: Field?, of specification: AssemblySpecification) throws(AssemblyFileError) -> [Policy]? {
        guard let field, !field.isNull else { return nil }
        let kinds = ["scale", "heal"] + PlaceRule.Kind.allCases.map(\.rawValue)
        let all = specification.components.map(\.name)
        var policies: [Policy] = []
        for (name, entry) in try entries(of: field) {
            let fields = try fields(of: entry.node, path: entry.path, known: ["components"] + kinds)
            guard kinds.count(where: { fields[$0] != nil }) == 1 else {
                throw complaint(at: entry.mark, entry.path, "needs exactly one of \(kinds.joined(separator: ", "))")
            }
            var policy = Policy(
                name: name, components: try fields["components"].map(oneOrSeveral) ?? all,
                scale: try fields["scale"].map(scaleRule), heal: try fields["heal"].map(healRule))
            for kind in PlaceRule.Kind.allCases where fields[kind.rawValue] != nil {
                policy.place = PlaceRule(kind, by: try optionalText(fields[kind.rawValue]) ?? "node")
            }
            policies.append(policy)
        }
        return policies.isEmpty ? nil : policies
    }

    private func oneOrSeveral(_ field: Field) throws(AssemblyFileError) -> [String] {
        if case .scalar = field.node, !field.isNull { return [try text(field)] }
        return try elements(of: field).map(text)
    }

    private func scaleRule(_ field: Field) throws(AssemblyFileError) -> ScaleRule {
        let fields = try fields(
            of: field.node, path: field.path,
            known: [
                "metric", "target", "minimum", "maximum", "window", "up-cooldown", "down-cooldown", "grace",
                "schedules",
            ])
        guard let maximum = try quantity(fields["maximum"], Quantity.wholeNumber) else {
            throw complaint(at: field.mark, "\(field.path).maximum", "is missing; say how many instances may run")
        }
        var rule = ScaleRule(
            metric: try optionalText(fields["metric"]),
            minimum: try quantity(fields["minimum"], Quantity.wholeNumber) ?? min(1, max(0, maximum)), maximum: maximum)
        if let target = fields["target"], let text = try optionalText(target) {
            rule.isPercent = text.hasSuffix("%") ? true : nil
            guard let number = Double(Self.withoutPercent(text)) ?? rule.amount(withUnit: text), number.isFinite else {
                throw complaint(
                    about: target, "\"\(text)\" is no target; write one such as 0.5, 60%, or 256MiB for bytes")
            }
            rule.target = number
        }
        let durations: KeyValuePairs<String, WritableKeyPath<ScaleRule, Int64>> = [
            "window": \.windowMilliseconds, "up-cooldown": \.upCooldownMilliseconds,
            "down-cooldown": \.downCooldownMilliseconds, "grace": \.graceMilliseconds,
        ]
        for (name, path) in durations {
            if let duration = try quantity(fields[name], Quantity.duration) { rule[keyPath: path] = duration }
        }
        if let list = try fields["schedules"].map(elements), !list.isEmpty { rule.schedules = try list.map(schedule) }
        return rule
    }

    private func schedule(_ field: Field) throws(AssemblyFileError) -> ScaleRule.Schedule {
        let fields = try fields(
            of: field.node, path: field.path, known: ["from", "until", "days", "time-zone", "minimum", "maximum"])
        let maximum = try quantity(fields["maximum"], Quantity.wholeNumber)
        guard let from = try optionalText(fields["from"]), let until = try optionalText(fields["until"]),
            let minimum = try quantity(fields["minimum"], Quantity.wholeNumber) ?? (maximum == 0 ? 0 : nil)
        else { throw complaint(at: field.mark, field.path, "needs `from`, `until` and `minimum`") }
        var schedule = ScaleRule.Schedule(from: from, until: until, minimum: minimum)
        schedule.days = try fields["days"].map(oneOrSeveral)
        schedule.timeZone = try optionalText(fields["time-zone"])
        schedule.maximum = maximum
        do { return try schedule.normalised() } catch {
            throw complaint(at: fields[error.field]?.mark, "\(field.path).\(error.field)", error.text)
        }
    }

    private func healRule(_ field: Field) throws(AssemblyFileError) -> HealRule {
        var rule = HealRule()
        if field.isNull { return rule }
        let fields = try fields(
            of: field.node, path: field.path, known: ["after", "restarts", "replacements", "brake"])
        rule.afterMilliseconds = try quantity(fields["after"], Quantity.duration) ?? rule.afterMilliseconds
        rule.restarts = try quantity(fields["restarts"], Quantity.wholeNumber) ?? rule.restarts
        rule.replacements = try quantity(fields["replacements"], Quantity.wholeNumber) ?? rule.replacements
        if let brake = fields["brake"], let text = try optionalText(brake) {
            guard text.hasSuffix("%"), let percent = try? Quantity.wholeNumber(Self.withoutPercent(text)) else {
                throw complaint(about: brake, "\"\(text)\" is no percentage such as 50%; 100% turns the brake off")
            }
            rule.brakePercent = percent
        }
        return rule
    }

    private static func withoutPercent(_ text: String) -> String {
        String(text.dropLast(text.hasSuffix(" %") ? 2 : text.hasSuffix("%") ? 1 : 0))
    }
}

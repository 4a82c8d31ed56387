import LaunchModel

/// Writes the figures of policies and feedback for people.
public enum Figures {
    /// Returns three significant digits, or all digits before the point: `0.0123`, `12.3`, `1234`.
    public static func number(_ value: Double) -> String {
        var scale = 1.0
        while abs(value) * scale < 100, scale < 1e12 { scale *= 10 }
        let rounded = (value * scale).rounded() / scale
        return Int64(exactly: rounded).map(String.init) ?? "\(rounded)"
    }

    /// Returns a value with its metric's unit: `0.5 cores`, `1.5GiB`, `12KiB/s`.
    public static func value(_ value: Double, of name: String) -> String {
        if let route = RouteMetric(rawValue: name) { return number(value) + (route == .latency ? "ms" : "/s") }
        let metric = Metric(rawValue: name)
        guard metric?.isBytes == true else { return number(value) + (metric == .cpu ? " cores" : "") }
        var (size, unit) = (value, "B")
        for larger in ["KiB", "MiB", "GiB", "TiB"] where size >= 1_024 { (size, unit) = (size / 1_024, larger) }
        return number(size) + unit + (metric == .memory ? "" : "/s")
    }

    /// Returns a rule's target, and for a percentage its base: `0.3 cores (60% of the 0.5 cores required)`.
    public static func target(of rule: ScaleRule, for component: ComponentSpecification) -> String {
        guard let metric = rule.metric, let target = rule.absoluteTarget(for: component) else { return "none" }
        guard rule.isPercent == true, let percent = rule.target else { return value(target, of: metric) }
        return
            "\(value(target, of: metric)) (\(number(percent))% of the \(value(target / percent * 100, of: metric)) required)"
    }

    /// Returns a duration in its largest whole unit: `5m`, `90s`.
    public static func duration(_ milliseconds: Int64) -> String {
        let units: [(Int64, String)] = [(3_600_000, "h"), (60_000, "m"), (1_000, "s")]
        let (size, unit) = units.first { milliseconds % $0.0 == 0 } ?? (1, "ms")
        return milliseconds == 0 ? "0s" : "\(milliseconds / size)\(unit)"
    }

    /// Returns the first few names, and the number of the others.
    static func list(_ names: [String]) -> String {
        names.prefix(3).joined(separator: ", ") + (names.count > 3 ? " and \(names.count - 3) more" : "")
    }
}

extension InstanceID {
    /// The name within its assembly.
    var shortName: String { "\(component).\(index)" }
}

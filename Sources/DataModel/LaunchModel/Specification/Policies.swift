/// A named rule for some components of an assembly. Exactly one of its three kinds is set.
public struct Policy: Record {
    public var name: String
    /// The components that it is about. A scaling rule has one.
    public var components: [String]
    public var scale: ScaleRule?
    public var heal: HealRule?
    public var place: PlaceRule?

    public init(
        name: String, components: [String], scale: ScaleRule? = nil, heal: HealRule? = nil, place: PlaceRule? = nil
    ) {
        self.name = name
        self.components = components
        self.scale = scale
        self.heal = heal
        self.place = place
    }
}

/// Chooses a component's count so that the mean of a metric over its instances stays near a target.
public struct ScaleRule: Record {
    /// Other bounds of the count for a span of time. Afterwards the count returns to its former value, unless
    /// the metric needs more.
    public struct Schedule: Record {
        /// `HH:MM` for a daily span, or RFC 3339 for a single one.
        public var from: String
        public var until: String
        /// `mon` to `sun`: the days on which a daily span begins; nil for all.
        public var days: [String]?
        /// Such as `Europe/Berlin`; nil for UTC.
        public var timeZone: String?
        public var minimum: Int
        public var maximum: Int?

        public init(from: String, until: String, minimum: Int) {
            self.from = from
            self.until = until
            self.minimum = minimum
        }
    }

    /// `cpu` in cores, `memory` in bytes, or another metric of the feedback; nil if only bounds and schedules apply.
    public var metric: String?
    public var target: Double?
    /// The target is a percentage of the cores or memory that the component requires.
    public var isPercent: Bool?
    public var minimum: Int
    public var maximum: Int
    /// The metric is averaged over this time.
    public var windowMilliseconds: Int64 = 30_000
    public var upCooldownMilliseconds: Int64 = 30_000
    public var downCooldownMilliseconds: Int64 = 300_000
    /// An instance's samples do not count for this long after its start.
    public var graceMilliseconds: Int64 = 15_000
    public var schedules: [Schedule]?

    public init(metric: String? = nil, target: Double? = nil, minimum: Int, maximum: Int) {
        self.metric = metric
        self.target = target
        self.minimum = minimum
        self.maximum = maximum
    }

    /// Returns the target in the metric's own unit.
    public func absoluteTarget(for component: ComponentSpecification) -> Double? {
        guard let target, isPercent == true else { return target }
        let needs = component.requirements.resources
        return target / 100
            * (metric == Metric.cpu.rawValue ? Double(needs.millicores) / 1_000 : Double(needs.memoryBytes))
    }
}

/// Restarts an unhealthy instance, then replaces it on another node, then gives up.
public struct HealRule: Record {
    /// How long an instance must be unhealthy before each step.
    public var afterMilliseconds: Int64 = 10_000
    public var restarts = 2
    public var replacements = 1
    /// Nothing is healed while several instances, and more than this percentage of all, fail at once.
    public var brakePercent = 50

    public init() {}
}

/// Says where instances run in relation to each other.
public struct PlaceRule: Record {
    public enum Kind: String, Codable, Sendable, CaseIterable {
        /// Instances are spread as evenly as capacity allows.
        case spread
        /// Instances with the same index share a place. Indexes wrap around at the smallest count.
        case together
        /// Different components share no place. With one component, its instances share none.
        case apart
    }
    public var kind: Kind
    /// The meaning of a place: `node`, `zone` or `label:NAME`.
    public var by: String

    public init(_ kind: Kind, by: String = "node") {
        self.kind = kind
        self.by = by
    }
}

import LaunchRecords

/// The writer of lines or samples: an instance of one launch on one node, or the node itself.
public struct Source: Record {
    public var node: String
    public var instance: InstanceID?
    /// Launch and organisation are nil if the store no longer knew them when the lines arrived.
    public var launch: Int64?
    public var organisation: String?

    public init(node: String, instance: InstanceID?, launch: Int64? = nil, organisation: String? = nil) {
        self.node = node
        self.instance = instance
        self.launch = launch
        self.organisation = organisation
    }
}

/// Chooses the sources and the time of a query. A field that is nil chooses all.
public struct Scope: Record {
    /// The organisations that the caller may see.
    public var organisations: [String]?
    public var assembly: String?
    public var component: String?
    public var instance: InstanceID?
    public var node: String?
    public var launch: Int64?
    /// Milliseconds since 1970; both ends are included.
    public var since: Int64?
    public var until: Int64?

    /// The last time whose nanoseconds fit an integer with room to spare, in the year 2255.
    public static let lastMillisecond: Int64 = 9_000_000_000_000

    public init() {}

    /// Whether the scope names no assembly, component or instance.
    public var namesNoInstances: Bool { assembly == nil && component == nil && instance == nil }

    /// Returns the chosen time, within the range that can be stored.
    public func milliseconds() throws(QueryError) -> ClosedRange<Int64> {
        guard since ?? .min <= until ?? .max else { throw QueryError("since", "give a time before that of until") }
        func clamped(_ time: Int64) -> Int64 { min(max(0, time), Self.lastMillisecond) }
        return clamped(since ?? .min)...clamped(until ?? .max)
    }
}

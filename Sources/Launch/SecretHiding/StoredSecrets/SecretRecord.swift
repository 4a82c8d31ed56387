import LaunchModel

/// The owner and the last change of a secret.
public struct SecretRecord: Record {
    /// The limit of a value. An agent reads no more.
    public static let maximumBytes = 64 << 10

    public var organisation: String
    public var time: Timestamp
    public var by: String?
    /// The value as a run gets it. Gateways watch only `/megam/`, and need it to hide it.
    public var value: String

    /// - Parameter given: the value as it is stored for agents, which drop one final line end.
    public init(organisation: String, time: Timestamp, by: String?, given: String) {
        self.organisation = organisation
        self.time = time
        self.by = by
        value = given.last == "\n" || given.last == "\r\n" ? String(given.dropLast()) : given
    }
}

/// The values that stay hidden for a launched assembly, the newest first: its replaced and removed secrets, and those that it
/// shares with another assembly by a binding.
public struct FormerSecrets: Record {
    public private(set) var values: [String] = []

    public init() {}

    /// Adds the values that are missing, as far as the ``SecretBudget`` has room for all of them.
    package mutating func keep(_ needed: Set<String>) {
        guard !needed.isSubset(of: values) else { return }
        values = needed.sorted() + values.filter { !needed.contains($0) }
        while values.count > 1, !SecretBudget.holds(values) { values.removeLast() }
    }

    /// Adds a value, and drops the oldest ones beyond the ``SecretBudget``.
    public mutating func add(_ value: String) {
        values = [value] + values.filter { $0 != value }
        while values.count > 1, !SecretBudget.holds(values) { values.removeLast() }
    }
}

/// The limit of an assembly's secrets. Each line of each log is searched for each line of each secret.
public enum SecretBudget {
    /// The limit in words.
    public static let rule = "64 secrets, with 256 KiB and 2,000 lines together"

    /// Whether the values keep to the limit.
    public static func holds(_ values: [String]) -> Bool {
        let bytes = values.reduce(0) { $0 + $1.utf8.count }
        let lines = values.reduce(0) { $0 + 1 + $1.count(where: \.isNewline) }
        return values.count <= 64 && bytes <= 256 << 10 && lines <= 2_000
    }
}

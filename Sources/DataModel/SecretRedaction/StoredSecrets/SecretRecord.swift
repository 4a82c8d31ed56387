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
    /// The value was given for a generated input, and is kept for a launch that lacks it. The next given value replaces it.
    /// Release 0.4 leaves it nil.
    public var isFromInput: Bool?

    /// - Parameter given: the value as it is stored for agents, which drop one final line end.
    public init(organisation: String, time: Timestamp, by: String?, given: String) {
        self.organisation = organisation
        self.time = time
        self.by = by
        value = given.last == "\n" || given.last == "\r\n" ? String(given.dropLast()) : given
    }
}

/// The values that stay hidden for a launched assembly, the newest first.
public struct FormerSecrets: Record {
    /// Its replaced and removed secrets, followed by as many shared ones as fit.
    public private(set) var values: [String] = []
    /// The secrets that it has got through bindings, by the organisation that chose them. Each has a list of its own, so that
    /// it cannot push another's values out.
    public private(set) var shared: [String: [String]]?

    public init() {}

    /// Adds the shared values that are in use, by organisation, and drops the oldest ones beyond each organisation's share.
    package mutating func keep(_ needed: [String: Set<String>]) {
        var lists = shared ?? [:]
        for (organisation, inUse) in needed {
            lists[organisation] = inUse.sorted() + (lists[organisation] ?? []).filter { !inUse.contains($0) }
        }
        guard !lists.isEmpty else { return }
        shared = lists.mapValues { whole in
            var list = whole
            while list.count > 1, !SecretBudget.holds(list, sharedBy: lists.count) { list.removeLast() }
            return list
        }
        // A gateway of release 0.4 redacts only `values`, so add the shared secrets there too while they fit. At the end of
        // the list they displace nothing, and are the first to be dropped.
        for value in needed.values.joined().sorted() where !values.contains(value) {
            guard SecretBudget.holds(values + [value]) else { break }
            if SecretIndex.withParts(value) == [value] { values.append(value) }
        }
    }

    /// Adds a value, and drops the oldest ones beyond the ``SecretBudget``.
    public mutating func add(_ value: String) {
        values = [value] + values.filter { $0 != value }
        while values.count > 1, !SecretBudget.holds(values) { values.removeLast() }
    }
}

/// The limit of an assembly's secrets. Each line of each log is searched for each line of each secret.
public enum SecretBudget {
    package static let maximumCount = 64

    /// The limit in words.
    public static let rule = "64 secrets, with 256 KiB and 2,000 lines together"

    /// Whether the values keep to the limit.
    public static func holds(_ values: [String]) -> Bool { holds(values, sharedBy: 1) }

    /// The same for one of several lists, which have equal shares of the bytes and the lines.
    static func holds(_ values: [String], sharedBy lists: Int) -> Bool {
        let bytes = values.reduce(0) { $0 + $1.utf8.count }
        let lines = values.reduce(0) { $0 + 1 + $1.count(where: \.isNewline) }
        return values.count <= maximumCount && bytes * lists <= 256 << 10 && lines * lists <= 2_000
    }
}

import LaunchRecords

/// # AnalyticsModel: the values and decisions of the analytics, without I/O
///
/// It has the questions and answers of megam-analytics, and the rules for levels, words, gaps, means and retention.
///
/// The record tells gateways and megam where the analytics listens. It stays in the store while the analytics is
/// unreachable.
public struct AnalyticsRecord: Record {
    /// The record's key.
    public static let key = KeyKind.analytics.key()
    /// Holds the token of the running analytics, under its lease.
    public static let aliveKey = KeyKind.analyticsAlive.key()

    /// `HOST:PORT`.
    public var address: String
    /// The bearer token that the port demands.
    public var token: String

    public init(address: String, token: String) {
        self.address = address
        self.token = token
    }
}

/// Whether a cluster has an analytics, and whether it answers.
public enum AnalyticsState: String, Codable, Sendable, CaseIterable {
    case ok, away
    case absent = "none"
}

/// The calls on the analytics' port. Each is a POST of a query as JSON.
public enum AnalyticsCall: String, Sendable {
    /// ``LineQuery`` → ``LinePage``.
    case lines = "/v1/lines"
    /// ``LineQuery`` → ``TextPage``.
    case text = "/v1/text"
    /// ``SampleQuery`` → ``Graphs``.
    case graphs = "/v1/graphs"
    /// ``SampleQuery`` → a list of ``MinuteMean``.
    case means = "/v1/means"
}

/// Says which field of a query cannot be used, and why.
public struct QueryError: Error, Sendable, CustomStringConvertible {
    public var field: String
    public var message: String

    public init(_ field: String, _ message: String) {
        self.field = field
        self.message = message
    }

    public var description: String { "\(field): \(message)" }
}

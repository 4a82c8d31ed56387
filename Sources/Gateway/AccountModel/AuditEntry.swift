import LaunchModel

/// A change that somebody asked for, and how it ended.
public struct AuditEntry: Codable, Sendable {
    /// The end of a change. It is `unknown` while the change runs, and stays so if the end could not be recorded.
    public enum Outcome: String, Codable, Sendable, CaseIterable {
        case done, refused, failed, unknown

        /// Returns the outcome of an answer with this HTTP status.
        public init(status: Int) { self = status < 400 ? .done : status < 500 ? .refused : .failed }
    }

    public var id: Int64
    public var time: Timestamp
    public var by: String
    /// The id of the key that the person has used; nil for a session.
    public var key: String?
    public var keyName: String?
    /// A sentence that says what the route does.
    public var action: String
    public var method: String
    public var path: String
    public var subject: String?
    public var organisation: String?
    public var detail: String?
    public var address: String?
    public var outcome: Outcome
    public var status: Int?

    public init(
        id: Int64, time: Timestamp, by: String, action: String, method: String, path: String, subject: String? = nil,
        organisation: String? = nil, detail: String? = nil, address: String? = nil, outcome: Outcome, status: Int? = nil
    ) {
        self.id = id
        self.time = time
        self.by = by
        self.action = action
        self.method = method
        self.path = path
        self.subject = subject
        self.organisation = organisation
        self.detail = detail
        self.address = address
        self.outcome = outcome
        self.status = status
    }
}

import REST

/// The request to set the policies of a file, or to remove some.
public struct PolicyOrder: Codable, Sendable, Exemplified {
    public static let examples = [#"{"text": "policies:\n  mend:\n    heal: {after: 10s}\n"}"#]

    public var text: String?
    public var base64: String?
    public var fileName: String?
    public var remove: [String]?

    public init(text: String? = nil, base64: String? = nil, fileName: String? = nil, remove: [String]? = nil) {
        self.text = text
        self.base64 = base64
        self.fileName = fileName
        self.remove = remove
    }
}

/// The request to replay policies. Without a file, the stored ones are replayed.
public struct PolicyReplayRequest: Codable, Sendable, Exemplified {
    public static let examples = PolicyOrder.examples

    public var text: String?
    public var base64: String?
    public var fileName: String?
    public var policy: String?
    public var since: String?
    /// The output of `megam top -o json`.
    public var recording: String?

    public init(
        text: String? = nil, base64: String? = nil, fileName: String? = nil, policy: String? = nil,
        since: String? = nil, recording: String? = nil
    ) {
        self.text = text
        self.base64 = base64
        self.fileName = fileName
        self.policy = policy
        self.since = since
        self.recording = recording
    }
}

import LaunchRecords

/// The ACME service that an admin has chosen. Without this record the cluster contacts none.
public struct AcmeSettings: Record {
    /// The URL of the service's directory.
    public var directory: String
    /// An email address.
    public var contact: String?
    /// The authorities that sign a private service's own certificate, in PEM; nil for a public service.
    public var trusted: String?
    /// The id of the external account.
    public var externalID: String?
    /// The admin who has agreed to the service's terms, and when.
    public var agreedBy: String?
    public var agreedAt: Timestamp

    public init(directory: String, agreedAt: Timestamp) {
        self.directory = directory
        self.agreedAt = agreedAt
    }

    /// The endings that no public authority certifies.
    private static let privateEndings: Set<Substring> = [
        "test", "example", "invalid", "localhost", "local", "internal", "arpa", "lan", "home", "corp", "localdomain",
    ]

    /// Whether the engine may order this name from the service.
    public func mayCertify(_ host: String) -> Bool {
        let labels = host.split(separator: ".")
        // A wildcard needs a challenge in DNS, and an IP address another kind of order (RFC 8738).
        guard labels.first != "*", let last = labels.last, !last.allSatisfy(\.isNumber) else { return false }
        return trusted != nil || (labels.count > 1 && !Self.privateEndings.contains(last))
    }
}

/// The cluster's account at the ACME service, written by the leading engine.
public struct AcmeAccount: Record {
    /// The thumbprint of its key.
    public var thumbprint: String
    /// Its address; nil until the service has accepted the present settings.
    public var url: String?
    /// The address of the service's terms.
    public var terms: String?
    public var attempts: Attempts

    public init(thumbprint: String, attempts: Attempts) {
        self.thumbprint = thumbprint
        self.attempts = attempts
    }
}

import REST

/// The request for the URL and the secret of a webhook.
public struct GitHookRequest: Codable, Sendable {
    /// Replaces the secret. The forge's calls are refused until it has the new one.
    public var renew: Bool?

    public init(renew: Bool? = nil) { self.renew = renew }
}

/// The request to deploy a preview from a project's files.
public struct PreviewRequest: Codable, Sendable, Exemplified {
    public static let examples = [
        #"{"base64": "c2VydmljZXM6IHt3ZWI6IHtpbWFnZTogbmdpbnh9fQo="}"#
    ]

    /// An archive of the project's folder, or its only file.
    public var base64: String
    /// The file to read within the archive.
    public var entry: String?
    /// See ``DeployRequest/token``.
    public var token: String?

    public init(base64: String, entry: String? = nil, token: String? = nil) {
        self.base64 = base64
        self.entry = entry
        self.token = token
    }
}

import REST

/// The request to delete volumes and kept directories.
public struct DeletionOrder: Codable, Sendable, Exemplified {
    public static let examples = [#"{"directories": ["shop.web.0:data"]}"#]

    public var directories: [String]
    public var node: String?

    public init(directories: [String], node: String? = nil) {
        self.directories = directories
        self.node = node
    }
}

/// The given-up messages to retry or discard: one position, or all.
public struct MessageChoice: Codable, Sendable, Exemplified {
    public static let examples = [#"{"all": true}"#]

    public var position: Int64?
    public var all: Bool?
    public var group: String?

    public init(position: Int64? = nil, all: Bool? = nil, group: String? = nil) {
        self.position = position
        self.all = all
        self.group = group
    }
}

/// The request to set a secret.
public struct SecretValue: Codable, Sendable, Exemplified {
    public static let examples = [#"{"value": "correct horse battery"}"#]

    public var value: String
    /// Matters only while the assembly's name belongs to no organisation.
    public var organisation: String?

    public init(value: String, organisation: String? = nil) {
        self.value = value
        self.organisation = organisation
    }
}

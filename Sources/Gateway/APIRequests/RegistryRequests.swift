import REST

/// The request to add or replace a login at a registry of images.
public struct NewRegistryLogin: Codable, Sendable, Exemplified {
    public static let examples = [#"{"registry": "ghcr.io/team", "user": "ada", "password": "correct horse battery"}"#]

    /// `HOST` or `HOST/NAMESPACE`.
    public var registry: String
    public var user: String
    public var password: String
    public var organisation: String?

    public init(registry: String, user: String, password: String, organisation: String?) {
        self.registry = registry
        self.user = user
        self.password = password
        self.organisation = organisation
    }
}

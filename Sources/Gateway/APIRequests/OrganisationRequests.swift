import Operations
import REST

/// The request to grant or revoke permissions.
public struct PermissionChoice: Codable, Sendable, Exemplified {
    public static let examples = [#"{"permissions": ["root", "user:www-data"]}"#]

    public var permissions: [String]

    public init(permissions: [String]) { self.permissions = permissions }
}

extension QuotaChange: Exemplified {
    public static var examples: [String] { [#"{"cores": "8", "memory": "16GiB", "instances": "none"}"#] }
}

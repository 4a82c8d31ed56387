import LaunchModel
import REST

/// A group of people with their assemblies and their catalogue.
public struct Organisation: Codable, Sendable {
    public var name: String
    public var createdAt: Timestamp
    /// The caller's role, if the caller is a member.
    public var role: Role?

    public init(name: String, createdAt: Timestamp, role: Role? = nil) {
        self.name = name
        self.createdAt = createdAt
        self.role = role
    }
}

/// A person in the list of an organisation.
public struct OrganisationMember: Codable, Sendable {
    public var email: String
    public var name: String
    public var role: Role

    public init(email: String, name: String, role: Role) {
        self.email = email
        self.name = name
        self.role = role
    }
}

/// The request to add an organisation.
public struct NewOrganisation: Codable, Sendable, Exemplified {
    public static let examples = [#"{"name": "acme"}"#]

    public var name: String
    /// Accepts the name of a removed organisation, whose logs, requests and audit the members then see.
    public var restore: Bool?

    public init(name: String, restore: Bool? = nil) {
        self.name = name
        self.restore = restore
    }
}

/// The request to give a person a role.
public struct RoleChange: Codable, Sendable, Exemplified {
    public static let examples = [#"{"role": "viewer"}"#]

    public var role: Role

    public init(role: Role) { self.role = role }
}

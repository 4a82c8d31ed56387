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

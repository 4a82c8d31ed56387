import LaunchModel
import REST

/// A person who can log in.
public struct Person: Codable, Sendable {
    public var email: String
    public var name: String
    public var admin: Bool
    public var disabled: Bool
    public var hasPassword: Bool
    /// Absent for a person without a second factor.
    public var hasSecondFactor: Bool?
    /// Absent unless the person is connected to an account at a provider.
    public var hasIdentity: Bool?
    /// Set if that provider was removed or replaced, so that it lets them in no more.
    public var hasFormerProvider: Bool?
    /// The last time that the provider has let them in.
    public var lastSignOnAt: Timestamp?
    /// Set if a connected person has no role left or has not signed on for 30 days, and is not disabled yet.
    public var signOnHasLapsed: Bool?
    /// For a person without an account at the provider: the email of the provider's admin who has let them in.
    public var sponsor: String?
    /// From this time on their keys, password and links are refused, unless they or their sponsor sign on before.
    public var suspendedFrom: Timestamp?
    public var createdAt: Timestamp
    public var lastLoginAt: Timestamp?
    public var organisations: [Membership]

    public init(
        email: String, name: String, admin: Bool, disabled: Bool, hasPassword: Bool, createdAt: Timestamp,
        lastLoginAt: Timestamp? = nil, organisations: [Membership]
    ) {
        self.email = email
        self.name = name
        self.admin = admin
        self.disabled = disabled
        self.hasPassword = hasPassword
        self.createdAt = createdAt
        self.lastLoginAt = lastLoginAt
        self.organisations = organisations
    }

    package func isSuspended(at time: Timestamp) -> Bool { suspendedFrom.map { $0 <= time } ?? false }
}

/// A person's role in the organisation `name`.
public struct Membership: Codable, Sendable {
    public var name: String
    public var role: Role

    public init(name: String, role: Role) {
        self.name = name
        self.role = role
    }
}

/// The request to add a person.
public struct NewPerson: Codable, Sendable, Exemplified {
    public static let examples = [#"{"email": "ada@example.org", "organisation": "default"}"#]

    public var email: String
    public var name: String?
    public var admin: Bool?
    public var organisation: String?
    /// The role in `organisation`. If only one of the two is given, the other is `operator` or `default`.
    public var role: Role?

    public init(email: String, name: String? = nil, admin: Bool? = nil, organisation: String? = nil, role: Role? = nil)
    {
        self.email = email
        self.name = name
        self.admin = admin
        self.organisation = organisation
        self.role = role
    }
}

/// The fields of a person that should change.
public struct PersonChange: Codable, Sendable, Exemplified {
    public static let examples = [#"{"name": "Ada Lovelace"}"#]

    public var email: String?
    public var name: String?
    public var admin: Bool?
    public var disabled: Bool?

    public init(email: String? = nil, name: String? = nil, admin: Bool? = nil, disabled: Bool? = nil) {
        self.email = email
        self.name = name
        self.admin = admin
        self.disabled = disabled
    }
}

/// The request to set one's own password.
public struct PasswordChange: Codable, Sendable, Exemplified {
    public static let examples = [#"{"password": "correct horse battery"}"#]

    public var password: String
    public var currentPassword: String?

    public init(password: String, currentPassword: String? = nil) {
        self.password = password
        self.currentPassword = currentPassword
    }
}

/// A link that logs a person in once.
public struct Invitation: Codable, Sendable {
    public var person: Person
    public var link: String
    public var token: String
    public var expiresAt: Timestamp

    public init(person: Person, link: String, token: String, expiresAt: Timestamp) {
        self.person = person
        self.link = link
        self.token = token
        self.expiresAt = expiresAt
    }
}

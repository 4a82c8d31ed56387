import LaunchModel
import REST

/// An OpenID Connect provider, and the people whom it may let in.
public struct IdentityProvider: Record, Exemplified {
    public static let examples = [
        #"""
        {"issuer": "https://id.example.org", "clientID": "megam", "clientSecret": "secret",
         "groups": [{"group": "developers", "organisation": "default", "role": "operator"}]}
        """#
    ]

    /// People edit these claims themselves, or nobody proves them.
    private static let unprovedClaims = ["email", "name", "nickname", "preferred_username", "unique_name", "upn"]

    public var issuer: String
    public var clientID: String
    /// No answer has it. A request without it keeps the stored one, if the issuer and the client stay the same.
    public var clientSecret: String?
    /// The name on the login page; by default the issuer's host.
    public var name: String?
    /// The address of the web UI, as it is registered at the provider.
    public var redirectURL: String?
    /// The claim of the ID token that has a person's groups; by default `groups`. Dots lead into nested objects.
    public var groupsClaim: String?
    public var groups: [GroupRule]?
    /// Scopes to ask for beside `openid`, `email` and `profile`.
    public var scopes: [String]?
    /// Does not ask for the scope `groups`, although the provider lists it. Keycloak lists those of other clients too.
    public var omitsGroupsScope: Bool?
    /// Audiences that an ID token may name beside the client.
    public var audiences: [String]?
    /// Allows a redirect URL with plain HTTP beyond loopback.
    public var allowsHTTP: Bool?
    /// The certificates of a private authority, as PEM. They replace those of the system.
    public var authority: String?
    /// Lets a person into the existing account of an email that the provider has verified.
    public var matchesEmails: Bool?
    /// The provider asks for a second factor, so the gateway asks for none after it.
    public var checksSecondFactor: Bool?

    public init(issuer: String, clientID: String) {
        self.issuer = issuer
        self.clientID = clientID
    }

    /// Checks all that needs neither the provider nor the database. Throws a problem that names the field.
    package func check() throws {
        for (field, text) in [("issuer", issuer), ("clientID", clientID)] {
            try Self.requireLine(text, field: field)
        }
        if let clientSecret { try Self.requireLine(clientSecret, field: "clientSecret") }
        if let name { try Self.requireLine(name, field: "name", limit: 60) }
        if let redirectURL { try Self.requireLine(redirectURL, field: "redirectURL") }
        if let groupsClaim {
            try Self.requireLine(groupsClaim, field: "groupsClaim")
            guard !Self.unprovedClaims.contains(groupsClaim) else {
                throw Problem.invalid("groupsClaim", "\(groupsClaim) proves nothing; name groups, roles or hd")
            }
        }
        for scope in scopes ?? [] { try Self.requireLine(scope, field: "scopes") }
        for audience in audiences ?? [] { try Self.requireLine(audience, field: "audiences") }
        guard (groups ?? []).count <= 500 else { throw Problem.invalid("groups", "give at most 500 rules") }
        for (index, rule) in (groups ?? []).enumerated() {
            try Self.requireLine(rule.group, field: "groups[\(index)].group")
            let givesRole = rule.organisation != nil && rule.role != nil
            let namesNoRole = rule.organisation == nil && rule.role == nil
            guard rule.admin == true ? namesNoRole : givesRole else {
                throw Problem.invalid("groups[\(index)]", "give either an organisation with a role, or admin")
            }
        }
    }

    private static func requireLine(_ text: String, field: String, limit: Int = 1_000) throws {
        guard try Rules.line(text, field: field, limit: limit) == text, !text.isEmpty else {
            throw Problem.invalid(field, "give a text without spaces around it")
        }
    }
}

/// Gives the members of a provider's group a role in an organisation, or makes them admins.
public struct GroupRule: Record {
    public var group: String
    public var organisation: String?
    public var role: Role?
    public var admin: Bool?

    /// Reads `GROUP=ORGANISATION:ROLE` or `GROUP=admin`. A group's name may have both signs.
    package init?(text: String) {
        guard let equals = text.lastIndex(of: "="), equals != text.startIndex else { return nil }
        let right = text[equals...].dropFirst()
        group = String(text[..<equals])
        if right == "admin" {
            admin = true
            return
        }
        guard let colon = right.firstIndex(of: ":"), colon != right.startIndex,
            let named = Role(rawValue: String(right[colon...].dropFirst()))
        else { return nil }
        organisation = String(right[..<colon])
        role = named
    }

    /// The form that ``init(text:)`` reads.
    package var text: String {
        guard let organisation, let role else { return "\(group)=admin" }
        return "\(group)=\(organisation):\(role.rawValue)"
    }
}

/// The rights that a provider's groups give to one person.
package struct GroupRights: Record {
    package var admin = false
    /// By the name of the organisation.
    package var roles: [String: Role] = [:]
    /// The person's groups that had a rule at their last sign-on.
    package var groups: [String] = []

    package init() {}

    /// Of several roles in one organisation, the highest counts.
    package init(of groups: [String], by rules: [GroupRule]) {
        for rule in rules where groups.contains(rule.group) {
            if !self.groups.contains(rule.group) { self.groups.append(rule.group) }
            if rule.admin == true { admin = true }
            guard let organisation = rule.organisation, let role = rule.role else { continue }
            roles[organisation] = max(role, roles[organisation] ?? role)
        }
    }

    package var isEmpty: Bool { !admin && roles.isEmpty }

    /// Returns the part that new rules still give. It adds nothing, because the person may have left the groups since.
    package func limited(by rules: [GroupRule]) -> GroupRights {
        let allowed = GroupRights(of: groups, by: rules)
        var kept = self
        kept.admin = admin && allowed.admin
        for (name, role) in roles {
            kept.roles[name] = allowed.roles[name].map { (most: Role) -> Role in min(role, most) }
        }
        return kept
    }
}

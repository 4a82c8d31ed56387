import AccountModel
import LaunchModel
import OpenID
import REST

/// The emails of people whose provider has proved none. No mail reaches this domain (RFC 2606).
private let placeholderDomain = "@sign-on.invalid"

/// An identity is an issuer with a subject. It belongs to one person, and records the rights that their groups gave them.
extension Transaction {
    /// Returns the person of a sign-on. A stranger gets an account only if a group gives them a right.
    func findOrAddPerson(for signOn: ConfirmedSignOn, groups: [String]) throws -> Int64 {
        if let known = try holder(of: signOn) { return known }
        let (email, isProved) = signOn.email
        let namesake = try run("SELECT id FROM people WHERE email = \(email)").first?.integer("id")
        if let namesake, isProved, signOn.provider.matchesEmails == true {
            try connect(namesake, to: signOn)
            return namesake
        }
        if try rights(of: groups, by: signOn.provider).isEmpty { throw Problem.noGroup }
        guard namesake == nil else {
            throw Problem.notAdmitted(
                "\(email) has an account here already; log in by its password or by a link from an admin, and connect it under your account"
            )
        }
        let name: String = (try? Rules.line(signOn.token.name ?? "")) ?? ""
        let id = try integer(
            "INSERT INTO people (email, name, admin, created_at) VALUES (\(email), \(name), 0, \(now)) RETURNING id")
        try connect(id, to: signOn)
        return id
    }

    /// An identity at a former provider is replaced. The rights that it gave are then judged at the next sign-on.
    func connect(_ id: Int64, to signOn: ConfirmedSignOn) throws {
        let (issuer, subject) = (signOn.provider.issuer, signOn.token.subject)
        if let other = try holder(of: signOn) {
            if other == id { return }
            throw Problem.conflict("that account at the provider belongs to another person here; ask an admin")
        }
        if try finds("SELECT 1 FROM identities WHERE person = \(id) AND issuer = \(issuer)") {
            throw Problem.conflict(
                "this person is connected to another account at the provider; an admin can run megam sign-on disconnect"
            )
        }
        let none = GroupRights().columnText
        try run(
            """
            INSERT INTO identities VALUES (\(id), \(issuer), \(subject), \(none), \(now))
            ON CONFLICT (person) DO UPDATE
            SET issuer = excluded.issuer, subject = excluded.subject, confirmed_at = excluded.confirmed_at
            """)
    }

    /// Returns the rights that groups give, without those in organisations that have been removed.
    func rights(of groups: [String], by provider: IdentityProvider) throws -> GroupRights {
        var found = GroupRights(of: groups, by: provider.groups ?? [])
        for name in Array(found.roles.keys) {
            if try !hasOrganisation(name) { found.roles[name] = nil }
        }
        return found
    }

    /// Replaces the rights that a person's groups gave them before. Rights that somebody has set by hand stay.
    func giveRights(_ wanted: GroupRights, to id: Int64) throws {
        guard let identity = try run("SELECT rights FROM identities WHERE person = \(id)").first else { return }
        let former = try identity.record(GroupRights.self, in: "rights")
        for (name, role) in former.roles {
            try run("DELETE FROM members WHERE person = \(id) AND organisation = \(name) AND role = \(role.rawValue)")
        }
        var given = GroupRights()
        given.groups = wanted.groups
        for (name, role) in wanted.roles {
            let isNew = try finds(
                "INSERT INTO members VALUES (\(id), \(name), \(role.rawValue)) ON CONFLICT DO NOTHING RETURNING person")
            if isNew { given.roles[name] = role }
        }
        let isAdmin = try person(id).admin
        if former.admin || !isAdmin {
            let hasOtherAdmin = try hasAdmin(beside: id)
            // The last admin keeps that right even if their groups do not give it, as with any other change of a person.
            given.admin = wanted.admin || (isAdmin && !hasOtherAdmin)
            try run("UPDATE people SET admin = \(given.admin) WHERE id = \(id)")
        }
        try run("UPDATE identities SET rights = \(given.columnText) WHERE person = \(id)")
    }

    /// Takes back the rights whose rules are gone. A person who only uses keys would never sign on to lose them.
    func withdrawRights(beyondRulesOf provider: IdentityProvider) throws {
        for row in try run("SELECT person, rights FROM identities WHERE issuer = \(provider.issuer)") {
            let id = try row.integer("person")
            let former = try row.record(GroupRights.self, in: "rights")
            var kept = former.limited(by: provider.groups ?? [])
            if former.admin, !kept.admin { kept.admin = try !hasAdmin(beside: id) }
            if kept == former { continue }
            if kept.admin != former.admin { try run("UPDATE people SET admin = 0 WHERE id = \(id)") }
            for (name, role) in former.roles where kept.roles[name] != role {
                let isGiven: Statement = "person = \(id) AND organisation = \(name) AND role = \(role.rawValue)"
                if let lower = kept.roles[name] {
                    try run("UPDATE members SET role = \(lower.rawValue) WHERE \(sql: isGiven)")
                } else {
                    try run("DELETE FROM members WHERE \(sql: isGiven)")
                }
            }
            try run("UPDATE identities SET rights = \(kept.columnText) WHERE person = \(id)")
            let remaining = try person(id)
            if !remaining.admin, remaining.organisations.isEmpty { try endProviderLogins(where: "person = \(id)") }
        }
    }

    /// Notes that somebody has set a role by hand. It then stays, also if a group had given the same one.
    func detachRoleFromGroups(of id: Int64, in organisation: String) throws {
        guard try hasSignOnTables(),
            let identity = try run("SELECT rights FROM identities WHERE person = \(id)").first
        else { return }
        var given = try identity.record(GroupRights.self, in: "rights")
        guard given.roles.removeValue(forKey: organisation) != nil else { return }
        try run("UPDATE identities SET rights = \(given.columnText) WHERE person = \(id)")
    }

    private func hasAdmin(beside id: Int64) throws -> Bool {
        try finds("SELECT 1 FROM people WHERE admin = 1 AND disabled = 0 AND id <> \(id)")
    }

    private func holder(of signOn: ConfirmedSignOn) throws -> Int64? {
        let (issuer, subject) = (signOn.provider.issuer, signOn.token.subject)
        let rows = try run("SELECT person FROM identities WHERE issuer = \(issuer) AND subject = \(subject)")
        return try rows.first?.integer("person")
    }
}

extension Person {
    /// Adds what the person's identity says. Their roles must be filled in already.
    mutating func noteIdentity(confirmedAt milliseconds: Int64, hasProvider: Bool) {
        hasIdentity = true
        lastSignOnAt = Timestamp(milliseconds: milliseconds)
        guard hasProvider, !disabled else { return }
        let isRefused = !admin && organisations.isEmpty
        let isOverdue = milliseconds < now - daysUntilLapse * day
        if isRefused || isOverdue { signOnHasLapsed = true }
    }
}

extension ConfirmedSignOn {
    /// Owners add members by their email. So an unproved one is not taken even as a name for a new account.
    fileprivate var email: (text: String, isProved: Bool) {
        if let proved = token.provedEmail, let email = try? Rules.email(proved), !email.hasSuffix(placeholderDomain) {
            return (email, true)
        }
        let start = String((token.claimedLogin ?? "").prefix { $0 != "@" })
        let letters = start.filter { (character: Character) -> Bool in
            character.isASCII && (character.isLetter || character.isNumber || character == ".")
        }
        let name = letters.isEmpty ? "person" : String(letters.prefix(30)).lowercased()
        let mark = Cryptography.digest(of: "\(provider.issuer) \(token.subject)").prefix(10)
        return ("\(name)-\(mark)\(placeholderDomain)", false)
    }
}

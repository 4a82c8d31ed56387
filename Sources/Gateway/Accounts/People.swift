import AccountModel
import LaunchModel
import REST

let emailInPath = Parameter.path("email", "The person.", example: "ada@example.org")
let emailOfOwner = Parameter.text("email", "Another person than the caller; for admins.")
/// Marks in the audit a link that stays valid when its maker is dismissed at the provider.
private let besideProvider = "a way in without the provider"

extension Accounts {
    var peopleRoutes: [Route] {
        let (all, one) = ("/v2/people", "/v2/people/{email}")
        return [
            .json(.get, all, "Lists the people.", access: .admin, parameters: Paging.parameters, handler: listPeople),
            .json(.post, all, "Invites a person.", access: .admin, body: NewPerson.self, status: 201, handler: invite),
            .json(.get, one, "Shows a person.", parameters: [emailInPath], handler: showPerson),
            .json(
                .patch, one, "Changes a person.", parameters: [emailInPath], body: PersonChange.self,
                handler: changePerson),
            .json(.delete, one, "Removes a person.", access: .admin, parameters: [emailInPath], handler: removePerson),
            .json(
                .post, one + "/link", "Makes a link that logs in once.", access: .admin, parameters: [emailInPath],
                status: 201, handler: renewLink),
        ]
    }

    private func listPeople(_ call: Call) async throws -> Listing<Person> {
        try call.page(await database.read { Array(try $0.people(where: "TRUE").values) }, by: { $0.email })
    }

    private func showPerson(_ call: Call) async throws -> Person {
        let email = try call.caller.acting(for: call[emailInPath])
        return try await database.read { try $0.person($0.personID(email)) }
    }

    private func invite(_ call: Call, _ new: NewPerson) async throws -> Invitation {
        let (email, name) = (try Rules.email(new.email), try Rules.line(new.name ?? ""))
        let organisation = new.organisation ?? (new.role == nil ? nil : Ownership.standard)
        let (role, isAdmin) = (new.role ?? .operator, new.admin ?? false)
        let rights: String? = isAdmin ? "admin" : organisation.map { _ in role.rawValue }
        call.audit(subject: email, organisation: organisation, detail: rights)
        return try await write(for: call) { sql in
            if try sql.dependsOnProvider(call.caller) {
                call.audit(detail: "\(rights ?? "no role"), \(besideProvider)")
            }
            try sql.requireUnused(email)
            let id = try sql.integer(
                """
                INSERT INTO people (email, name, admin, created_at)
                VALUES (\(email), \(name), \(isAdmin), \(now)) RETURNING id
                """)
            if let organisation { try sql.setRole(role, of: id, in: organisation) }
            try sql.noteSponsor(of: id, linkedBy: call.caller)
            return try sql.invite(id, baseURL: call.head.linkURL ?? call.head.baseURL)
        }
    }

    private func renewLink(_ call: Call) async throws -> Invitation {
        call.audit(subject: call[emailInPath].lowercased())
        return try await changeGrants(for: call) { sql in
            let id = try sql.personID(call[emailInPath])
            if try sql.dependsOnProvider(call.caller) {
                // A link gives a long session, a password and keys without an end, which would outlast a dismissal.
                guard try sql.personID(call.caller.email) != id else {
                    throw Problem.forbidden(
                        "you sign on through the provider, so you cannot make a link for yourself; ask another admin, or run megam login --browser"
                    )
                }
                call.audit(detail: besideProvider)
            }
            try sql.run("DELETE FROM credentials WHERE person = \(id) AND kind = 'link'")
            try sql.noteSponsor(of: id, linkedBy: call.caller)
            return try sql.invite(id, baseURL: call.head.linkURL ?? call.head.baseURL)
        }
    }

    private func changePerson(_ call: Call, _ change: PersonChange) async throws -> Person {
        let (newEmail, newName) = (try change.email.map(Rules.email), try change.name.map { try Rules.line($0) })
        let fields: [String?] = [
            newEmail.map { "email: \($0)" }, newName.map { "name: \($0)" }, change.admin.map { "admin: \($0)" },
            change.disabled.map { "disabled: \($0)" },
        ]
        call.audit(subject: call[emailInPath].lowercased(), detail: fields.compactMap { $0 }.joined(separator: ", "))
        let subject = try call.caller.acting(for: call[emailInPath])
        return try await changeGrants(for: call) { sql in
            let id = try sql.personID(subject)
            let old = try sql.person(id)
            let (email, name) = (newEmail ?? old.email, newName ?? old.name)
            let (admin, disabled) = (change.admin ?? old.admin, change.disabled ?? old.disabled)
            // Nobody verifies an email, and owners add members by it. So people cannot choose their own.
            guard call.caller.isAdmin || (email, admin, disabled) == (old.email, old.admin, old.disabled) else {
                throw Problem.forbidden(
                    "you may change only your name; ask an admin for the rest", cause: .init(.adminOnly))
            }
            if email != old.email { try sql.requireUnused(email) }
            try sql.run(
                """
                UPDATE people SET email = \(email), name = \(name), admin = \(admin), disabled = \(disabled)
                WHERE id = \(id)
                """)
            if disabled { try sql.run("DELETE FROM credentials WHERE person = \(id) AND kind <> 'key'") }
            try sql.requireAdminLeft(after: subject, by: call.caller)
            return try sql.person(id)
        }
    }

    private func removePerson(_ call: Call) async throws -> NoContent {
        let email = call[emailInPath].lowercased()
        call.audit(subject: email)
        try await changeGrants(for: call) { sql in
            let id = try sql.personID(email)
            try sql.forgetSponsorships(of: id)
            try sql.run("DELETE FROM people WHERE id = \(id)")
            try sql.requireAdminLeft(after: email, by: call.caller)
        }
        return NoContent()
    }
}

extension Caller {
    /// Returns the email of the person whom a request is about. Only an admin may name somebody else.
    func acting(for other: String?) throws -> String {
        let subject = other?.lowercased() ?? email
        guard isAdmin || subject == email else {
            throw Problem.forbidden("only an admin may do this for another person", cause: .init(.adminOnly))
        }
        return subject
    }

    /// The condition for rows with a column `person` that the caller may delete.
    var ownRows: Statement { isAdmin ? "TRUE" : "person IN (SELECT id FROM people WHERE email = \(email))" }
}

extension Transaction {
    /// Returns people by their ids.
    func people(where condition: Statement) throws -> [Int64: Person] {
        var people: [Int64: Person] = [:]
        for row in try run("SELECT * FROM people LEFT JOIN members ON person = id WHERE \(sql: condition)") {
            let id = try row.integer("id")
            var person = try people[id] ?? Person(row)
            if let name = try row.optionalText("organisation") {
                person.organisations.append(Membership(name: name, role: try row.choice("role")))
                person.organisations.sort { $0.name < $1.name }
            }
            people[id] = person
        }
        guard try hasSignOnTables() else { return people }
        let isChosen: Statement = "person IN (SELECT id FROM people WHERE \(sql: condition))"
        for row in try run("SELECT person FROM second_factors WHERE is_active = 1 AND \(sql: isChosen)") {
            let id = try row.integer("person")
            people[id]?.hasSecondFactor = true
        }
        let rules = try loginRules()
        let issuer: String? = rules.provider?.settings.issuer
        for row in try run("SELECT person, issuer, confirmed_at FROM identities WHERE \(sql: isChosen)") {
            let id = try row.integer("person")
            let confirmedAt = try row.integer("confirmed_at")
            people[id]?.noteIdentity(confirmedAt: confirmedAt, hasProvider: issuer != nil)
            if try row.text("issuer") != issuer { people[id]?.hasFormerProvider = true }
        }
        for (id, var person) in people {
            try noteSuspension(of: &person, id: id, by: rules)
            people[id] = person
        }
        return people
    }

    func person(_ id: Int64) throws -> Person {
        guard let person = try people(where: "id = \(id)")[id] else {
            throw Problem.missing(.person, nil, "the person is gone")
        }
        return person
    }

    func personID(_ email: String) throws -> Int64 {
        guard let row = try run("SELECT id FROM people WHERE email = \(email.lowercased())").first else {
            throw Problem.missing(.person, email, "nobody has the email \(email); an admin can invite them")
        }
        return try row.integer("id")
    }

    fileprivate func requireUnused(_ email: String) throws {
        if try finds("SELECT 1 FROM people WHERE email = \(email)") {
            throw Problem.taken(.person, email, field: "email", "\(email) has an account already")
        }
    }

    fileprivate func requireAdminLeft(after email: String, by caller: Caller) throws {
        let admins = try people(where: "admin = 1 AND disabled = 0").values
        // The change may suspend the other admins, if this person is their sponsor.
        let ignoresSuspension: Bool = try grants([caller.credentialID]).values.contains(where: \.outlastsSuspension)
        guard admins.contains(where: { ignoresSuspension || !$0.isSuspended(at: .now) }) else {
            throw Problem.conflict(
                "\(email) is the last admin; make somebody else an admin first",
                cause: .init(.protected, .person, email))
        }
    }
}

extension Person {
    fileprivate init(_ row: Row) throws {
        try self.init(
            email: row.text("email"), name: row.text("name"), admin: row.flag("admin"), disabled: row.flag("disabled"),
            hasPassword: !row.isNull("password"), createdAt: row.time("created_at"),
            lastLoginAt: row.optionalTime("last_login_at"), organisations: [])
    }
}

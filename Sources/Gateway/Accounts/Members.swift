import AccountModel
import REST

extension Accounts {
    var memberRoutes: [Route] {
        let all = "/v2/organisations/{organisation}/members"
        let (one, both) = (all + "/{email}", [organisationInPath, emailInPath])
        return [
            .json(
                .get, all, "Lists the members.", parameters: [organisationInPath] + Paging.parameters,
                handler: listMembers),
            .json(
                .put, one, "Gives a person a role.", access: .role(.owner), parameters: both, body: RoleChange.self,
                handler: setMember),
            .json(.delete, one, "Removes a member.", access: .role(.owner), parameters: both, handler: removeMember),
        ]
    }

    private func listMembers(_ call: Call) async throws -> Listing<OrganisationMember> {
        let organisation = try call.organisation(requiring: .viewer)
        let members = try await database.read { sql in
            try sql.requireOrganisation(organisation)
            return try sql.run("SELECT * FROM members JOIN people ON id = person WHERE organisation = \(organisation)")
                .map { try OrganisationMember(email: $0.text("email"), name: $0.text("name"), role: $0.choice("role")) }
        }
        return try call.page(members, by: { $0.email })
    }

    private func setMember(_ call: Call, _ change: RoleChange) async throws -> OrganisationMember {
        let email = call[emailInPath].lowercased()
        call.audit(subject: email, detail: change.role.rawValue)
        let organisation = try call.organisation(requiring: .owner)
        return try await changeGrants(for: call) { sql in
            let id = try sql.personID(email)
            try sql.setRole(change.role, of: id, in: organisation)
            try sql.detachRoleFromGroups(of: id, in: organisation)
            return OrganisationMember(email: email, name: try sql.person(id).name, role: change.role)
        }
    }

    private func removeMember(_ call: Call) async throws -> NoContent {
        let email = call[emailInPath].lowercased()
        call.audit(subject: email)
        let organisation = try call.organisation(requiring: .owner)
        try await changeGrants(for: call) { sql in
            let id = try sql.personID(email)
            let wasMember = try sql.finds(
                "DELETE FROM members WHERE person = \(id) AND organisation = \(organisation) RETURNING person")
            guard wasMember else { throw Problem.missing(.member, email, "\(email) is no member of \(organisation)") }
        }
        return NoContent()
    }
}

extension Transaction {
    func setRole(_ role: Role, of person: Int64, in organisation: String) throws {
        try requireOrganisation(organisation)
        try run(
            """
            INSERT INTO members VALUES (\(person), \(organisation), \(role.rawValue))
            ON CONFLICT (person, organisation) DO UPDATE SET role = excluded.role
            """)
    }
}

import AccountModel
import LaunchModel
import REST

let organisationInPath = Parameter.path("organisation", "The organisation.", example: "default")
let organisationFilter = Parameter.text("organisation", "Only this organisation's.")

extension Accounts {
    /// Whether an organisation exists.
    public func organisationExists(_ name: String) async throws -> Bool {
        try await database.read { try $0.hasOrganisation(name) }
    }

    func organisationRoutes(
        assemblies: @escaping @Sendable (String) async throws -> [String],
        afterRemoval: @escaping @Sendable (String) async throws -> Void
    ) -> [Route] {
        let all = "/v2/organisations"
        return [
            .json(.get, all, "Lists the organisations.", parameters: Paging.parameters, handler: listOrganisations),
            .json(
                .post, all, "Adds an organisation.", access: .admin, body: NewOrganisation.self, status: 201,
                handler: addOrganisation),
            .json(
                .delete, all + "/{organisation}", "Removes an organisation.", access: .admin,
                parameters: [organisationInPath]
            ) { call in
                try await self.removeOrganisation(
                    call, assemblies: assemblies(call[organisationInPath]), then: afterRemoval)
            },
        ]
    }

    private func listOrganisations(_ call: Call) async throws -> Listing<Organisation> {
        let all = try await database.read { try $0.run("SELECT * FROM organisations") }.map { row in
            let name = try row.text("name")
            return Organisation(name: name, createdAt: try row.time("created_at"), role: call.caller.roles[name])
        }
        return try call.page(all.filter { call.caller.may(.viewer, in: $0.name) }, by: { $0.name })
    }

    private func addOrganisation(_ call: Call, _ new: NewOrganisation) async throws -> Organisation {
        let (name, time) = (try Rules.name(new.name), Timestamp.now)
        call.audit(subject: name, organisation: name)
        try await write(for: call) { sql in
            if try sql.hasOrganisation(name) {
                throw Problem.taken(.organisation, name, field: "name", "the organisation \(name) exists already")
            }
            let others = try sql.run("SELECT name FROM organisations").map { try $0.text("name") }
            if let twin = others.first(where: { IsolationTag(organisation: $0) == IsolationTag(organisation: name) }) {
                throw Problem.invalid("name", "network isolation could not tell it from \(twin); choose another name")
            }
            // Kept logs, requests and the audit know an organisation only by its name (docs/contributing/decisions/accounts.md).
            let wasRemoved = try sql.finds("DELETE FROM removed_organisations WHERE name = \(name) RETURNING name")
            if wasRemoved, new.restore != true {
                let text =
                    "the name \(name) belongs to a removed organisation, with its logs, requests and audit; choose another "
                    + "name, or bring that organisation back by megam organisations add \(name) --restore"
                throw Problem(
                    409, text, cause: .init(.nameRetired, .organisation, name),
                    errors: [.init(field: "name", message: text)])
            }
            if wasRemoved { call.audit(detail: "restored") }
            try sql.run("INSERT INTO organisations VALUES (\(name), \(time.milliseconds))")
        }
        return Organisation(name: name, createdAt: time)
    }

    private func removeOrganisation(_ call: Call, assemblies: [String], then cleanUp: (String) async throws -> Void)
        async throws -> NoContent
    {
        let name = call[organisationInPath]
        call.audit(subject: name, organisation: name)
        if name == Ownership.standard {
            throw Problem.conflict(
                "\(name) stays, because assemblies without an organisation belong to it",
                cause: .init(.protected, .organisation, name))
        }
        if let first = assemblies.first {
            throw Problem.conflict(
                "\(name) still has assemblies, such as \(first); destroy them first",
                cause: .init(.inUse, .assembly, first, organisation: name))
        }
        try await changeGrants(for: call) { sql in
            try sql.requireOrganisation(name)
            if try sql.finds("SELECT 1 FROM catalogue WHERE organisation = \(name)") {
                throw Problem.conflict(
                    "\(name) still has entries in the catalogue; remove them first",
                    cause: .init(.inUse, .catalogueEntry, organisation: name))
            }
            try sql.run("DELETE FROM organisations WHERE name = \(name)")
            try sql.run("INSERT INTO removed_organisations VALUES (\(name)) ON CONFLICT DO NOTHING")
        }
        try await cleanUp(name)
        return NoContent()
    }
}

extension Call {
    /// Returns the organisation of the path, if the caller has at least `role` in it.
    func organisation(requiring role: Role) throws -> String {
        let name = self[organisationInPath]
        audit(organisation: name)
        try caller.require(role, in: name)
        return name
    }
}

extension Transaction {
    func requireOrganisation(_ name: String) throws {
        guard try hasOrganisation(name) else {
            throw Problem.missing(.organisation, name, "there is no organisation \(name); an admin can add it")
        }
    }

    func hasOrganisation(_ name: String) throws -> Bool {
        try finds("SELECT 1 FROM organisations WHERE name = \(name)")
    }
}

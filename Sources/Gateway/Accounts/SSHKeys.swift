import AccountModel
import LaunchModel
import REST

extension Accounts {
    var sshKeyRoutes: [Route] {
        [
            .json(
                .get, "/v2/ssh-keys", "Lists the SSH keys.", parameters: [emailOfOwner] + Paging.parameters,
                handler: listSSHKeys),
            .json(.post, "/v2/ssh-keys", "Adds an SSH key.", body: NewSSHKey.self, status: 201, handler: addSSHKey)
                .limitingBody(to: 64 << 10),
            .json(.delete, "/v2/ssh-keys/{id}", "Removes an SSH key.", parameters: [keyInPath], handler: removeSSHKey),
            .raw(
                .get, "/v2/organisations/{organisation}/authorized_keys",
                "Downloads the SSH keys of the operators and owners.", parameters: [organisationInPath],
                produces: ["text/plain"], handler: authorizedKeys),
        ]
    }

    private func listSSHKeys(_ call: Call) async throws -> Listing<SSHKey> {
        let email = try call.caller.acting(for: call[emailOfOwner])
        let keys = try await database.read { try $0.sshKeys(where: "person = \($0.personID(email))") }
        return try call.page(keys, by: { "\($0.createdAt) \($0.id)" })
    }

    private func addSSHKey(_ call: Call, _ new: NewSSHKey) async throws -> SSHKey {
        let pasted = try SSHPublicKey(pasted: new.publicKey)
        let name = try Rules.line(new.name ?? "")
        let key = SSHKey(
            id: Cryptography.randomText(bytes: 6), name: name.isEmpty ? try Rules.line(pasted.comment) : name,
            email: call.caller.email, type: pasted.type, bits: pasted.bits, fingerprint: pasted.fingerprint,
            publicKey: pasted.line, createdAt: .now)
        call.audit(subject: key.id, detail: key.fingerprint)
        try await changeGrants(for: call) { sql in
            let person = try sql.personID(key.email)
            let present = try sql.sshKeys(where: "person = \(person)")
            if let twin = present.first(where: { $0.fingerprint == key.fingerprint }) {
                throw Problem.taken(
                    .sshKey, twin.id, field: "publicKey", "you have this key already, with the id \(twin.id)")
            }
            guard present.count < maximumKeys else {
                throw Problem.conflict(
                    "you have \(maximumKeys) SSH keys already; remove one first",
                    cause: .init(.limitReached, .sshKey, limit: Int(maximumKeys)))
            }
            try sql.run(
                """
                INSERT INTO ssh_keys VALUES (\(key.id), \(person), \(key.name), \(key.type), \(Int64(key.bits)),
                    \(key.fingerprint), \(key.publicKey), \(key.createdAt.milliseconds))
                """)
        }
        return key
    }

    private func removeSSHKey(_ call: Call) async throws -> NoContent {
        let id = call[keyInPath]
        try await changeGrants(for: call) { sql in
            guard let key = try sql.sshKeys(where: "ssh_keys.id = \(id) AND \(sql: call.caller.ownRows)").first else {
                throw Problem.missing(.sshKey, nil, "you have no SSH key with this id; megam ssh-keys lists the ids")
            }
            call.audit(subject: id, detail: "\(key.fingerprint), of \(key.email)")
            try sql.run("DELETE FROM ssh_keys WHERE id = \(id)")
        }
        return NoContent()
    }

    private func authorizedKeys(_ call: Call) async throws -> Reply {
        let organisation = try call.organisation(requiring: .viewer)
        let lines = try await database.read { sql in
            try sql.requireOrganisation(organisation)
            return try sql.authorizedKeys(of: organisation)
        }
        return Reply(
            contentType: "text/plain; charset=utf-8",
            headers: ["Content-Disposition": #"attachment; filename="authorized_keys""#],
            bytes: Array(lines.map { $0 + "\n" }.joined().utf8))
    }
}

extension Transaction {
    /// Returns the lines of an organisation's `authorized_keys`. A viewer may change nothing, and so gets no shell.
    func authorizedKeys(of organisation: String) throws -> [String] {
        try authorizedKeys(
            where: "person IN (SELECT person FROM members WHERE organisation = \(organisation) AND role <> 'viewer')")
    }

    func authorizedKeys(where condition: Statement) throws -> [String] {
        let holders = try people(where: "id IN (SELECT person FROM ssh_keys)").values
        let suspended = Set(holders.filter { $0.isSuspended(at: .now) }.map(\.email))
        let keys: [SSHKey] = try sshKeys(where: "disabled = 0 AND \(sql: condition)")
        return keys.filter { !suspended.contains($0.email) }.map { "\($0.publicKey) \($0.email)" }.sorted()
    }

    fileprivate func sshKeys(where condition: Statement) throws -> [SSHKey] {
        try run("SELECT ssh_keys.*, email FROM ssh_keys JOIN people ON people.id = person WHERE \(sql: condition)")
            .map { row in
                try SSHKey(
                    id: row.text("id"), name: row.text("name"), email: row.text("email"), type: row.text("type"),
                    bits: Int(row.integer("bits")), fingerprint: row.text("fingerprint"), publicKey: row.text("line"),
                    createdAt: row.time("created_at"))
            }
    }
}

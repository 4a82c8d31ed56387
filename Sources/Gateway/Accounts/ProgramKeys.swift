import AccountModel
import REST

let keyInPath = Parameter.path("id", "The key's id.")
/// A person has at most this many keys for programs, and as many SSH keys.
let maximumKeys: Int64 = 100
/// The gateway does not hear of a dismissal at the provider, so a key from a provider's session must end by itself.
private let mostDaysOfProviderKey: Int64 = 90

extension Accounts {
    func keyRoutes(afterRevocation: @escaping @Sendable (String, Caller) async -> Void) -> [Route] {
        [
            .json(
                .get, "/v2/keys", "Lists the keys for programs.", parameters: [emailOfOwner] + Paging.parameters,
                handler: listKeys),
            .json(.post, "/v2/keys", "Creates a key.", body: NewProgramKey.self, status: 201, handler: createKey),
            .json(.delete, "/v2/keys/{id}", "Revokes a key.", parameters: [keyInPath]) { call in
                try await self.revokeKey(call, then: afterRevocation)
            },
        ]
    }

    private func listKeys(_ call: Call) async throws -> Listing<ProgramKey> {
        let email = try call.caller.acting(for: call[emailOfOwner])
        try await writeKeyUses()
        // A person must be able to find and revoke a key while the store is unreachable.
        try? await migrateKeys(where: "person IN (SELECT id FROM people WHERE email = \(email.lowercased()))")
        let keys = try await database.read { try $0.keys(where: "person = \($0.personID(email))") }
        return try call.page(keys, by: { "\($0.createdAt) \($0.id)" })
    }

    private func createKey(_ call: Call, _ new: NewProgramKey) async throws -> ProgramKey {
        let (id, name) = (Cryptography.randomText(bytes: 6), try Rules.line(new.name))
        if name.isEmpty { throw Problem.invalid("name", "name the key after the program that will use it") }
        let end = try new.checkedEnd(now: now)
        let limits = try await completeLimits(of: new, for: call.caller)
        let limitsText = try limits?.storedText()
        call.audit(subject: id, detail: name + (limitsText.map { ", limited to \($0)" } ?? ""))
        let token = limits == nil ? Credential.token(of: .key) : Credential.limitedToken()
        // Checking an HMAC takes the secret itself, so only keys that must sign are stored in full.
        let secret =
            new.signs == true ? try await sealed.seal(text: token, named: SealedColumns.name(ofSigningKey: id)) : nil
        return try await write(for: call) { sql in
            let session = try sql.session(of: call.caller, to: "create keys")
            let person = try session.integer("person")
            let until = try session.endOfNewKey(wanted: end, by: new)
            guard try sql.keys(where: "person = \(person)").count < maximumKeys else {
                throw Problem.conflict(
                    "you have \(maximumKeys) keys already; revoke one first",
                    cause: .init(.limitReached, .key, limit: Int(maximumKeys)))
            }
            let credential = try Credential(.key, of: person, until: until, token: token, in: sql)
            try sql.run(
                """
                UPDATE credentials SET key_id = \(id), key_name = \(name), signing_secret = \(secret)
                WHERE digest = \(credential.digest)
                """)
            if let limitsText { try sql.run("INSERT INTO key_limits VALUES (\(credential.digest), \(limitsText))") }
            guard var key = try sql.keys(where: "key_id = \(id)").first else { throw SQLError.failed("a key is lost") }
            key.secret = credential.token
            if until != end {
                key.warning =
                    "the key ends in \(mostDaysOfProviderKey) days, because you have signed on by the provider"
            }
            return key
        }
    }

    private func revokeKey(_ call: Call, then finish: @Sendable (String, Caller) async -> Void) async throws
        -> NoContent
    {
        let id = call[keyInPath]
        let digests = try await changeGrants(for: call) { sql -> [String] in
            guard let key = try sql.keys(where: "key_id = \(id) AND \(sql: call.caller.ownRows)").first else {
                throw Problem.missing(.key, nil, "you have no key with this id; megam keys lists the ids")
            }
            call.audit(subject: id, detail: "\(key.name), of \(key.email)")
            let rows = try sql.run("SELECT digest FROM credentials WHERE key_id = \(id)")
            try sql.run("DELETE FROM credentials WHERE key_id = \(id)")
            return try rows.map { try $0.text("digest") }
        }
        for digest in digests { await finish(digest, call.caller) }
        return NoContent()
    }
}

extension Row {
    /// Returns the end of a key that this session makes; nil for none.
    fileprivate func endOfNewKey(wanted: Int64?, by new: NewProgramKey) throws -> Int64? {
        guard try loginNote().way == .provider else { return wanted }
        let latest: Int64 = now + mostDaysOfProviderKey * day
        guard let wanted else { return latest }
        guard wanted <= latest else {
            throw Problem.invalid(
                new.expiresAt == nil ? "expiresInDays" : "expiresAt",
                "give at most \(mostDaysOfProviderKey) days, because you have signed on by the provider")
        }
        return wanted
    }
}

extension Transaction {
    fileprivate func keys(where condition: Statement) throws -> [ProgramKey] {
        try run(
            """
            SELECT credentials.*, email, limits
            FROM credentials JOIN people ON id = person LEFT JOIN key_limits ON credential = digest
            WHERE kind = 'key' AND \(sql: condition)
            """
        ).map { row in
            var key = try ProgramKey(
                id: row.text("key_id"), name: row.text("key_name"), email: row.text("email"),
                signs: !row.isNull("signing_secret"), createdAt: row.time("created_at"),
                expiresAt: row.optionalTime("expires_at"), lastUsedAt: row.optionalTime("last_used_at"))
            if let limits = try row.keyLimits() { key.show(limits, now: now) }
            return key
        }
    }
}

import AccountModel
import LaunchModel
import REST

extension Accounts: Authenticator {
    static let notValid = Problem.unauthorized(
        "the session or key has ended or is not known; log in again", cause: .init(.credentialEnded))

    /// Finds the caller by a signature, a bearer token or the cookie, in this order.
    public func authenticate(_ head: CallHead, body: @Sendable () async throws -> [UInt8]) async throws -> Caller {
        let isRead = head.method == "GET" || head.method == "HEAD"
        let digest: String
        let credential: Caller.Credential
        var isKey = true
        if let hmac = head.headers["x-megam-hmac"] {
            let signature = try Signature(hmac: hmac, date: head.headers["x-megam-date"], now: .now)
            digest = Cryptography.digest(of: try await key(of: signature, target: head.target, body: body))
            try await spend(signature, isRead: isRead)
            credential = .signature
        } else if let token = head.bearerToken ?? head.sessionCookie {
            isKey = token.hasPrefix(Credential.Kind.key.prefix) || token.hasPrefix(Credential.limitedPrefix)
            guard isKey || token.hasPrefix(Credential.Kind.session.prefix) else { throw Self.notValid }
            digest = Cryptography.digest(of: token)
            credential = head.bearerToken == nil ? .cookie : .bearer
        } else {
            throw Problem.unauthorized("log in first, or send a key as Authorization: Bearer KEY")
        }
        // Another gateway may have ended the credential just now. Without the store, the cache must do.
        if isRead, database.replication != nil, outage.withLock({ $0 == nil }) { try? await reloadGrants() }
        var found = try await grant(digest, cached: isRead)
        if found?.limits?.bareNames.isEmpty == false {
            try await migrateKeys(where: "digest = \(digest)")
            found = try await grant(digest, cached: false)
        }
        guard let valid = found else { throw Self.notValid }
        if valid.isSuspended { throw Problem.suspended(valid.person) }
        if isKey { keyUses.withLock { $0[digest] = now } }
        return Caller(valid, credential, digest: digest)
    }

    /// Returns the caller of an open stream as they are now; nil if the credential has ended.
    public func refresh(_ caller: Caller) async throws -> Caller? {
        do {
            let grant = try await grant(caller.credentialID, cached: true)
            if grant?.isSuspended == true { return nil }
            return grant.map { Caller($0, caller.credential, digest: caller.credentialID) }
        } catch {
            // The outage has outlasted the cache. A changed caller ends the stream, without logging the person out.
            return .nobody
        }
    }

    func grant(_ digest: String, cached: Bool) async throws -> Grant? {
        if cached, let grant = cache.withLock({ $0.use(digest, now: now) }) { return grant }
        let (grants, generation) = try await database.read { (try $0.grants([digest]), try $0.generation()) }
        cache.withLock { $0.store(grants, for: [digest], generation: generation, now: now) }
        return grants[digest]
    }

    private func key(
        of signature: Signature, target: String, body: @Sendable () async throws -> [UInt8]
    ) async throws -> String {
        let rows = try await database.read { sql in
            try sql.run(
                """
                SELECT key_id, signing_secret FROM credentials JOIN people ON id = person
                WHERE email = \(signature.email) AND signing_secret IS NOT NULL
                """
            )
        }
        var keys: [String] = []
        for row in rows {
            let name = SealedColumns.name(ofSigningKey: try row.text("key_id"))
            if let key = try await sealed.open(text: row.text("signing_secret"), named: name) { keys.append(key) }
        }
        guard !keys.isEmpty, let key = signature.signer(among: keys, target: target, body: try await body()) else {
            throw Problem.unauthorized(
                "X-Megam-HMAC fits no signing key of that email; sign the date, the path with its query and the "
                    + "base64 of the body's MD5, joined by line feeds, with a key that was created with \"signs\"",
                cause: .init(.badSignature))
        }
        return key
    }

    /// Lets a signature serve either reads or a single change. It does not cover the method, so an overheard GET could
    /// else come again as a DELETE.
    private func spend(_ signature: Signature, isRead: Bool) async throws {
        // Remember the signature for twice its validity window, because another gateway's clock may be behind and still
        // accept it.
        let end = signature.time.milliseconds + 2 * Signature.windowMilliseconds
        let isAccepted = try await database.append { sql in
            try sql.spareReserve(unlessBy: signature.email)
            let code = signature.code
            let isNew = try sql.finds(
                "INSERT INTO signatures VALUES (\(code), \(isRead), \(end)) ON CONFLICT DO NOTHING RETURNING code")
            return try isNew || isRead && sql.finds("SELECT 1 FROM signatures WHERE code = \(code) AND is_read = 1")
        }
        guard isAccepted else {
            throw Problem.unauthorized(
                "this signature was used before; sign again with a new X-Megam-DATE, such as \(Timestamp.now)",
                cause: .init(.badSignature))
        }
    }
}

extension Caller {
    fileprivate init(_ grant: Grant, _ credential: Credential, digest: String) {
        let person = grant.person
        let roles = Dictionary(person.organisations.map { ($0.name, $0.role) }) { first, _ in first }
        self.init(
            email: person.email, isAdmin: person.admin, roles: roles, credential: credential, credentialID: digest)
        limits = grant.limits
        needsSecondFactor = grant.needsSecondFactor
    }
}

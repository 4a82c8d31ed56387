import AccountModel
import LaunchModel
import REST

private let sessionInPath = Parameter.path("id", "The session's id.")

extension Accounts {
    var sessionRoutes: [Route] {
        let current = Route.json(.get, "/v2/session", "Shows who is logged in.", handler: currentSession)
        let logout = Route.json(.delete, "/v2/session", "Logs out.", handler: logOut)
        return [
            current.openToKeys(with: [.read, .preview]).openWithoutSecondFactor(),
            logout.openWithoutSecondFactor(),
            .json(.put, "/v2/session/password", "Sets a password.", body: PasswordChange.self, handler: setPassword),
            .json(
                .get, "/v2/sessions", "Lists a person's sessions.", parameters: [emailOfOwner] + Paging.parameters,
                handler: listSessions),
            .json(
                .delete, "/v2/sessions", "Ends a person's sessions, except the caller's.", parameters: [emailOfOwner],
                handler: endSessions),
            .json(.delete, "/v2/sessions/{id}", "Ends a session.", parameters: [sessionInPath], handler: endSession),
        ]
    }

    private func currentSession(_ call: Call) async throws -> CurrentSession {
        guard let grant = try await grant(call.caller.credentialID, cached: true) else { throw Self.notValid }
        var session = CurrentSession(person: grant.person, expiresAt: grant.expiresAt)
        if grant.needsSecondFactor { session.needsSecondFactor = true }
        return session
    }

    private func logOut(_ call: Call) async throws -> NoContent {
        _ = try await changeGrants(for: call) { sql in
            try sql.run("DELETE FROM credentials WHERE digest = \(call.caller.credentialID) AND kind = 'session'")
        }
        call.setSessionCookie(nil)
        return NoContent()
    }

    private func setPassword(_ call: Call, _ change: PasswordChange) async throws -> NoContent {
        let caller = call.caller
        call.audit(subject: caller.email)
        let password = try Rules.password(change.password)
        let attempt = Attempt(email: caller.email, address: call.head.peer)
        let session = try await database.read { try $0.session(of: caller, to: "set a password") }
        let way = try session.loginNote().way
        if way == .provider, session.isNull("password") {
            // A password would outlast the person's account at the provider.
            throw Problem.forbidden("you have signed on through the provider; for a password, ask an admin for a link")
        }
        let mayReset = try session.optionalTime("may_reset_until").map { $0 > .now } ?? false
        if let old = try session.optionalText("password"), !mayReset {
            let wrong = Problem.invalid("currentPassword", "give your current password, or log in by a new link")
            guard let current = change.currentPassword else { throw wrong }
            try await database.writeOwn(attempt.admit)
            guard try await passwords.verify(current, against: old) else { throw wrong }
        }
        let hash = try await passwords.hash(password)
        try await changeGrants(for: call) { sql in
            let account = try sql.session(of: caller, to: "set a password")
            let person = try account.integer("person")
            try attempt.succeed(in: sql)
            try sql.run("UPDATE people SET password = \(hash) WHERE id = \(person)")
            try sql.run("UPDATE credentials SET may_reset_until = NULL WHERE person = \(person)")
            if account.isNull("password") {
                // This is the first password, so no session can stem from a stolen one, and the sessions stay. Delete the
                // unused links, because they could be used to replace the new password.
                try sql.run("DELETE FROM credentials WHERE person = \(person) AND kind = 'link'")
            } else {
                try sql.endLogins(of: person, except: caller)
            }
        }
        return NoContent()
    }

    private func listSessions(_ call: Call) async throws -> Listing<ListedSession> {
        let email = try call.caller.acting(for: call[emailOfOwner])
        let rows = try await database.read { (sql: Transaction) throws -> [Row] in
            let person = try sql.personID(email)
            return try sql.sessionRows(where: "person = \(person)")
        }
        var sessions: [ListedSession] = []
        for row in rows { sessions.append(try ListedSession(row, current: call.caller.credentialID)) }
        return try call.page(sessions, by: { "\($0.createdAt) \($0.id)" })
    }

    private func endSessions(_ call: Call) async throws -> NoContent {
        let email = try call.caller.acting(for: call[emailOfOwner])
        call.audit(subject: email)
        try await changeGrants(for: call) { (sql: Transaction) throws -> Void in
            try sql.endLogins(of: sql.personID(email), except: call.caller)
        }
        return NoContent()
    }

    private func endSession(_ call: Call) async throws -> NoContent {
        let id = call[sessionInPath]
        let condition: Statement = "substr(digest, 1, 12) = \(id) AND \(sql: call.caller.ownRows)"
        try await changeGrants(for: call) { (sql: Transaction) throws -> Void in
            guard let row = try sql.sessionRows(where: condition).first else {
                throw Problem.missing(.session, nil, "you have no session with this id; megam sessions lists the ids")
            }
            let (digest, email) = (try row.text("digest"), try row.text("email"))
            call.audit(subject: email, detail: id)
            try sql.run("DELETE FROM credentials WHERE digest = \(digest)")
        }
        return NoContent()
    }
}

extension ListedSession {
    /// The id is the start of the token's digest.
    fileprivate init(_ row: Row, current: String) throws {
        let digest = try row.text("digest")
        let note = try row.loginNote()
        try self.init(
            id: String(digest.prefix(12)), email: row.text("email"), createdAt: row.time("created_at"),
            expiresAt: row.time("expires_at"), isCurrent: digest == current)
        way = note.way
        address = note.address
        client = note.client
    }
}

extension Transaction {
    /// Ends a person's sessions and links. Their keys stay.
    func endLogins(of person: Int64, except caller: Caller) throws {
        try run(
            "DELETE FROM credentials WHERE person = \(person) AND kind <> 'key' AND digest <> \(caller.credentialID)")
    }

    fileprivate func sessionRows(where condition: Statement) throws -> [Row] {
        try run(
            """
            SELECT credentials.*, email FROM credentials JOIN people ON id = person
            WHERE kind = 'session' AND expires_at > \(now) AND \(sql: condition)
            """)
    }
}

import AccountModel
import LaunchModel
import REST

private let sessionLife = 14 * day

extension Accounts {
    var sessionRoutes: [Route] {
        [
            .json(.post, "/v2/session", "Logs in.", access: .anyone, body: Login.self, status: 201, handler: logIn)
                .limitingBody(to: 16 << 10),
            .json(.get, "/v2/session", "Shows who is logged in.", handler: currentSession).openToKeys(with: [.read]),
            .json(.delete, "/v2/session", "Logs out.", handler: logOut),
            .json(.put, "/v2/session/password", "Sets a password.", body: PasswordChange.self, handler: setPassword),
        ]
    }

    private func logIn(_ call: Call, _ login: Login) async throws -> NewSession {
        var session: NewSession
        switch (login.token, login.email, login.password) {
        case (let token?, nil, nil):
            // A guess must not wait among the writes, ahead of people's changes.
            _ = try await database.read { try $0.requireLink(token) }
            session = try await database.write { try $0.startSession(of: $0.spendLink(token), byLink: true) }
            call.audit(detail: "by a link", who: session.person.email)
        case (nil, let email?, let password?):
            session = try await checkPassword(password, of: Rules.email(email), call)
        default:
            let field = login.token != nil ? "token" : login.email == nil ? "email" : "password"
            throw Problem.invalid(field, "give an email and a password, or only the token of a link")
        }
        // Caching the grant now lets the session read even if the database goes away before its first request.
        _ = try? await grant(Cryptography.digest(of: session.token), cached: false)
        call.setSessionCookie(session.token, maxAgeSeconds: Int(sessionLife / 1_000))
        if !call.head.allowsCookies { session.withoutCookie = true }
        return session
    }

    private func checkPassword(_ password: String, of email: String, _ call: Call) async throws -> NewSession {
        let wrong = Problem.unauthorized("the email or the password is wrong", cause: .init(.wrongPassword))
        let attempt = Attempt(email: email, address: call.head.peer)
        try await database.writeOwn(attempt.admit)
        let account = try await database.read { try $0.run("SELECT password FROM people WHERE email = \(email)").first }
        // An unknown email may be a password in the wrong field, so it is not recorded.
        call.audit(detail: "by a password", who: account == nil ? "(unknown)" : email)
        let hash = try account?.optionalText("password")
        guard try await passwords.verify(password, against: hash) else { throw wrong }
        return try await database.write { sql in
            // The password may have changed while it was being checked.
            let rows = try sql.run(
                "SELECT id FROM people WHERE email = \(email) AND password = \(hash) AND disabled = 0")
            guard let person = try rows.first?.integer("id") else { throw wrong }
            try attempt.succeed(in: sql)
            return try sql.startSession(of: person, byLink: false)
        }
    }

    private func currentSession(_ call: Call) async throws -> CurrentSession {
        guard let grant = try await grant(call.caller.credentialID, cached: true) else { throw Self.notValid }
        return CurrentSession(person: grant.person, expiresAt: grant.expiresAt)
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
        let mayReset = try session.optionalTime("may_reset_until").map { $0 > .now } ?? false
        if let old = try session.optionalText("password"), !mayReset {
            let wrong = Problem.invalid("currentPassword", "give your current password, or log in by a new link")
            guard let current = change.currentPassword else { throw wrong }
            try await database.writeOwn(attempt.admit)
            guard try await passwords.verify(current, against: old) else { throw wrong }
        }
        let hash = try await passwords.hash(password)
        try await changeGrants(for: call) { sql in
            let person = try sql.session(of: caller, to: "set a password").integer("person")
            try attempt.succeed(in: sql)
            try sql.run("UPDATE people SET password = \(hash) WHERE id = \(person)")
            try sql.run("UPDATE credentials SET may_reset_until = NULL WHERE person = \(person)")
            try sql.run(
                "DELETE FROM credentials WHERE person = \(person) AND kind <> 'key' AND digest <> \(caller.credentialID)"
            )
        }
        return NoContent()
    }
}

extension Transaction {
    fileprivate func startSession(of id: Int64, byLink: Bool) throws -> NewSession {
        let end = now + sessionLife
        let session = try Credential(.session, of: id, until: end, in: self)
        if byLink {
            // A link is the way back for a person who has forgotten their password.
            try run("UPDATE credentials SET may_reset_until = \(now + 60 * minute) WHERE digest = \(session.digest)")
        }
        try spareReserve(unlessBy: person(id).email)
        try endFirstRunLinks()
        try run("UPDATE people SET last_login_at = \(now) WHERE id = \(id)")
        return NewSession(token: session.token, person: try person(id), expiresAt: Timestamp(milliseconds: end))
    }
}

import AccountModel
import LaunchModel
import REST

/// A login's first proof, as it was found before the write that makes the session.
private enum Proof: Sendable {
    case password(hash: String)
    case link(digest: String)
}

/// Every session begins here, so that no login method can skip the second factor.
extension Accounts {
    private static let wrongPassword = Problem.unauthorized(
        "the email or the password is wrong", cause: .init(.wrongPassword))
    private static let endedLink = Problem.unauthorized(
        "this link was used or has expired; ask an admin for a new one, or run megam-gateway login-link",
        cause: .init(.credentialEnded))

    var loginRoutes: [Route] {
        [
            .json(.post, "/v2/session", "Logs in.", access: .anyone, body: Login.self, status: 201, handler: logIn)
                .limitingBody(to: 16 << 10),
            .json(
                .post, "/v2/session/approvals", "Lets a terminal log in as the caller.", body: CodeEntry.self,
                handler: approveTerminal),
        ]
    }

    private func logIn(_ call: Call, _ login: Login) async throws -> NewSession {
        let (person, proof) = try await checkProof(of: login, call)
        let code = try await compareCode(login.code, withFactorOf: person)
        let made = try await database.write { (sql: Transaction) throws -> NewSession? in
            try Self.admit(person, by: proof, code: code, for: call, in: sql)
        }
        guard var session = made else { throw Problem.wrongCode(code, status: 401) }
        // Caching the grant now lets the session read even if the database goes away before its first request.
        _ = try? await grant(Cryptography.digest(of: session.token), cached: false)
        let seconds = (session.expiresAt.milliseconds - now + 999) / 1_000
        call.setSessionCookie(session.token, maxAgeSeconds: Int(seconds))
        if !call.head.allowsCookies { session.withoutCookie = true }
        return session
    }

    /// It only reads the shared tables. A guess must not wait among the writes, ahead of people's changes.
    private func checkProof(of login: Login, _ call: Call) async throws -> (person: Int64, proof: Proof) {
        switch (login.token, login.approval, login.email, login.password) {
        case (let token?, nil, nil, nil):
            return try await checkLink(Cryptography.digest(of: token), call, otherwise: Self.endedLink)
        case (nil, let secret?, nil, nil):
            let pending = Problem.unauthorized("nobody has approved this terminal yet", cause: .init(.approvalPending))
            return try await checkLink(ApprovalCode(ofSecret: secret).linkDigest, call, otherwise: pending)
        case (nil, nil, let email?, let password?):
            return try await checkPassword(password, of: Rules.email(email), call)
        default:
            var field = login.email == nil ? "email" : "password"
            if login.approval != nil { field = "approval" }
            if login.token != nil { field = "token" }
            throw Problem.invalid(field, "give an email and a password, or only the token of a link")
        }
    }

    private func checkLink(_ digest: String, _ call: Call, otherwise refusal: Problem) async throws
        -> (person: Int64, proof: Proof)
    {
        guard let link = try await database.read({ try $0.link(withDigest: digest) }) else { throw refusal }
        call.audit(detail: "by a link", who: try link.text("email"))
        return (try link.integer("person"), .link(digest: digest))
    }

    private func checkPassword(_ password: String, of email: String, _ call: Call) async throws
        -> (person: Int64, proof: Proof)
    {
        let attempt = Attempt(email: email, address: call.head.peer)
        try await database.writeOwn(attempt.admit)
        let account: Row? = try await database.read {
            try $0.run("SELECT id, password, disabled FROM people WHERE email = \(email)").first
        }
        // An unknown email may be a password in the wrong field, so it is not recorded.
        call.audit(detail: "by a password", who: account == nil ? "(unknown)" : email)
        let stored = try account?.optionalText("password")
        let isRight = try await passwords.verify(password, against: stored)
        guard isRight, let account, let stored, try !account.flag("disabled") else { throw Self.wrongPassword }
        // Wrong codes have a count of their own.
        try await database.writeOwn(attempt.succeed)
        return (try account.integer("id"), .password(hash: stored))
    }

    /// Returns nil for a wrong code. That is no error here, because its count must be committed.
    private static func admit(_ id: Int64, by proof: Proof, code: TypedCode?, for call: Call, in sql: Transaction)
        throws -> NewSession?
    {
        let rules = try sql.loginRules()
        let origin = try recheck(proof, of: id, rules, in: sql)
        let person = try sql.person(id)
        let words = origin.auditWords
        call.audit(detail: words)
        if origin.way != .machine, person.isSuspended(at: .now) { throw Problem.suspended(person) }
        // The session that approves a terminal has passed this check.
        let isApproved = origin.approverEndsAt != nil
        var recoveryCodesLeft: Int?
        if rules.exempts(origin.way) {
            let isSkipped = person.hasSecondFactor == true || rules.policy.requiresSecondFactor(of: person)
            if isSkipped { call.audit(detail: "\(words), without a code") }
        } else if person.hasSecondFactor == true, !isApproved {
            guard let code else {
                call.audit(detail: "\(words), but the code is missing")
                throw Problem.unauthorized(
                    "this account has a second factor; also give the code of your app, or a recovery code",
                    cause: .init(.codeNeeded))
            }
            let isRight: Bool
            do {
                isRight = try sql.spend(code, of: id)
            } catch let problem as Problem where problem.status == 429 {
                call.audit(detail: "\(words), but too many wrong codes have blocked the app's")
                throw problem
            }
            call.audit(detail: isRight ? "\(words) and \(code.auditWords)" : "\(words), but the code is wrong")
            guard isRight else { return nil }
            if case .recovery = code {
                recoveryCodesLeft = try sql.run("SELECT digest FROM recovery_codes WHERE person = \(id)").count
            }
        }
        if case .link(let digest) = proof { try sql.run("DELETE FROM credentials WHERE digest = \(digest)") }
        var session = try sql.startSession(of: id, after: origin, for: call.head)
        session.recoveryCodesLeft = recoveryCodesLeft
        return session
    }

    /// The password or the link may have changed since it was checked.
    private static func recheck(_ proof: Proof, of id: Int64, _ rules: LoginRules, in sql: Transaction) throws
        -> LoginNote
    {
        switch proof {
        case .link(let digest):
            guard let link = try sql.link(withDigest: digest), try link.integer("person") == id else { throw endedLink }
            var note = try link.loginNote()
            if note.way == nil { note.way = .link }
            return note
        case .password(let hash):
            guard try sql.finds("SELECT 1 FROM people WHERE id = \(id) AND password = \(hash) AND disabled = 0")
            else { throw wrongPassword }
            guard rules.policy.allowsPassword(of: try sql.person(id)) else {
                throw Problem.forbidden(
                    "an admin has switched passwords off; sign on through the provider, on the page or by megam login --browser"
                )
            }
            return LoginNote(way: .password)
        }
    }

    /// Stores a link that only the terminal with the code's secret can use.
    private func approveTerminal(_ call: Call, _ entry: CodeEntry) async throws -> NoContent {
        call.audit(subject: call.caller.email)
        guard let code = ApprovalCode(typed: entry.code) else {
            throw Problem.invalid("code", "has a typing mistake; copy the 16 characters that megam login shows")
        }
        let digest = code.linkDigest
        try await write(for: call) { (sql: Transaction) throws -> Void in
            let session = try sql.session(of: call.caller, to: "approve a terminal")
            let person = try session.integer("person")
            let end = try session.integer("expires_at")
            let note = LoginNote(way: try session.loginNote().way, approverEndsAt: end)
            let until: Int64 = min(end, now + 2 * minute)
            let isNew = try sql.finds(
                """
                INSERT INTO credentials (digest, person, kind, created_at, expires_at)
                VALUES (\(digest), \(person), 'link', \(now), \(until)) ON CONFLICT DO NOTHING RETURNING person
                """)
            guard isNew else { throw Problem.conflict("this code is approved already; run megam login again") }
            try sql.attach(note, to: digest)
        }
        return NoContent()
    }
}

extension ApprovalCode {
    /// No token has this digest, so the code alone logs nobody in.
    fileprivate var linkDigest: String { "approval " + body }
}

extension LoginNote {
    fileprivate var auditWords: String {
        if approverEndsAt != nil { return "by an approval on the page" }
        switch way ?? .link {
        case .password: return "by a password"
        case .link: return "by a link"
        case .machine: return "by a link of login-link"
        case .provider: return "by the provider"
        }
    }
}

extension Transaction {
    fileprivate func startSession(of id: Int64, after origin: LoginNote, for head: CallHead) throws -> NewSession {
        // The gateway learns of a dismissal at the provider only at the next sign-on.
        let life: Int64 = origin.way == .provider ? day : 14 * day
        let end: Int64 = min(now + life, origin.approverEndsAt ?? Int64.max)
        let session = try Credential(.session, of: id, until: end, in: self)
        let client = head.headers["user-agent"]?.printable(limit: 200)
        try attach(LoginNote(way: origin.way, address: head.peer, client: client), to: session.digest)
        if origin.approverEndsAt == nil, origin.way == .link || origin.way == .machine {
            // A link restores access for a person who has forgotten their password.
            try run("UPDATE credentials SET may_reset_until = \(now + 60 * minute) WHERE digest = \(session.digest)")
        }
        try spareReserve(unlessBy: person(id).email)
        try endFirstRunLinks()
        try run("UPDATE people SET last_login_at = \(now) WHERE id = \(id)")
        return NewSession(token: session.token, person: try person(id), expiresAt: Timestamp(milliseconds: end))
    }
}

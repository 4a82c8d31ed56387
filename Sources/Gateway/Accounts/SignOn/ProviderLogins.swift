import AccountModel
import FairShares
import Foundation
import LaunchModel
import Logging
import OpenID
import REST

/// A sign-on that the provider has confirmed. Nobody has been admitted by it yet.
struct ConfirmedSignOn: Sendable {
    let request: SignOnRequest
    let token: IDToken
    let provider: IdentityProvider
}

extension Accounts {
    var providerRoutes: [Route] {
        let start = Route.json(.post, "/v2/sign-on/start", "Begins a sign-on.", access: .anyone, handler: startSignOn)
        let finish = Route.json(
            .post, "/v2/sign-on/finish", "Signs on through the provider.", access: .anyone, body: SignOnReturn.self,
            handler: finishSignOn)
        return [
            .json(.get, "/v2/sign-on", "Names the provider, if there is one.", access: .anyone, handler: showOffer),
            start.unaudited().limitingBody(to: 16 << 10),
            finish.limitingBody(to: 16 << 10),
            .json(
                .post, "/v2/session/identity", "Connects the caller to their account at the provider.",
                body: SignOnReturn.self, handler: connectIdentity),
            .json(
                .delete, "/v2/people/{email}/identity", "Disconnects a person from their account at the provider.",
                access: .admin, parameters: [emailInPath], handler: disconnectIdentity),
        ]
    }

    private func showOffer(_ call: Call) async throws -> SignOnOffer {
        let rules = try await database.read { try $0.loginRules() }
        let settings = rules.provider?.settings
        var offer = SignOnOffer(provider: settings?.name, pageURL: settings?.redirectURL)
        if settings != nil, rules.policy.passwords == .nobody { offer.passwordsAreOff = true }
        return offer
    }

    /// It stores nothing, so any gateway can finish the sign-on, and strangers fill no table.
    private func startSignOn(_ call: Call) async throws -> SignOnStart {
        let rules = try await database.read { try $0.loginRules() }
        guard let provider = rules.provider else { throw Problem.noProvider }
        let settings = provider.settings
        let request = SignOnRequest(
            random: Cryptography.randomText(bytes: 32), issuer: settings.issuer, nowSeconds: now / 1_000)
        var scopes = settings.scopes ?? []
        // Google and Entra refuse this scope, and do not list it.
        if settings.groupsClaim == "groups", provider.metadata.hasGroupsScope, settings.omitsGroupsScope != true {
            scopes.append("groups")
        }
        let url = OpenIDClient(settings, secret: "").authorizationURL(
            for: request, scopes: scopes, at: provider.metadata)
        return SignOnStart(url: url, secret: request.secret)
    }

    /// Answers with a link and not with a session, because the person's second factor may come next.
    private func finishSignOn(_ call: Call, _ answer: SignOnReturn) async throws -> SignOnTicket {
        let signOn = try await confirmSignOn(answer, for: call)
        call.audit(detail: signOn.auditWords, who: "(unknown)")
        do {
            return try await admit(signOn, for: call)
        } catch let problem as Problem {
            call.audit(detail: "\(signOn.auditWords), \(signOn.claimWords): \(problem.detail)")
            throw problem
        }
    }

    private func admit(_ signOn: ConfirmedSignOn, for call: Call) async throws -> SignOnTicket {
        let groups = try groups(of: signOn)
        let token = try await changeGrants(for: nil) { (sql: Transaction) throws -> String? in
            try sql.spendSignOn(signOn)
            let id = try sql.findOrAddPerson(for: signOn, groups: groups)
            try sql.giveRights(sql.rights(of: groups, by: signOn.provider), to: id)
            let person = try sql.person(id)
            call.audit(who: person.email)
            try sql.spareReserve(unlessBy: person.email)
            if person.disabled { throw Problem.notAdmitted("your account here is disabled; ask an admin") }
            guard person.admin || !person.organisations.isEmpty else {
                // Return nil instead of throwing, because an error would roll back the removal of the person's rights.
                try sql.endProviderLogins(where: "person = \(id)")
                return nil
            }
            try sql.run("UPDATE identities SET confirmed_at = \(now) WHERE person = \(id)")
            let link = try Credential(.link, of: id, until: now + 5 * minute, in: sql)
            try sql.attach(LoginNote(way: .provider), to: link.digest)
            return link.token
        }
        guard let token else { throw Problem.noGroup }
        return SignOnTicket(token: token)
    }

    private func connectIdentity(_ call: Call, _ answer: SignOnReturn) async throws -> NoContent {
        call.audit(subject: call.caller.email)
        let person = try await requireSession(of: call, to: "connect an account")
        let signOn = try await confirmSignOn(answer, for: call)
        call.audit(detail: signOn.auditWords)
        try await changeGrants(for: call) { (sql: Transaction) throws -> Void in
            try sql.spendSignOn(signOn)
            try sql.connect(person, to: signOn)
        }
        return NoContent()
    }

    private func disconnectIdentity(_ call: Call) async throws -> NoContent {
        let email = call[emailInPath].lowercased()
        call.audit(subject: email)
        try await requireSession(of: call, to: "disconnect an account")
        try await changeGrants(for: call) { (sql: Transaction) throws -> Void in
            let id = try sql.personID(email)
            guard try sql.person(id).hasIdentity == true else {
                throw Problem.notFound("\(email) is not connected to a provider")
            }
            try sql.giveRights(GroupRights(), to: id)
            try sql.disableSuspendedPeople(where: "id = \(id)", sparing: call.caller)
            try sql.run("DELETE FROM identities WHERE person = \(id)")
            try sql.endProviderLogins(where: "person = \(id)")
        }
        return NoContent()
    }

    /// Checks the state, exchanges the code at the provider, and verifies the ID token.
    private func confirmSignOn(_ answer: SignOnReturn, for call: Call) async throws -> ConfirmedSignOn {
        let rules = try await database.read { try $0.loginRules() }
        guard let provider = rules.provider else { throw Problem.noProvider }
        let settings = provider.settings
        guard let request = SignOnRequest(secret: answer.secret, issuer: settings.issuer, nowSeconds: now / 1_000),
            request.hasState(answer.state)
        else { throw Problem.signOnRefused("its state is not that of this tab, or it took over ten minutes") }
        guard let slot = providerCalls.take(for: ClientNetwork(call.head.peer).name) else {
            throw Problem.tooMany("sign-ons at once", seconds: 2)
        }
        defer { slot.hold() }
        guard let secret = try await openClientSecret(of: rules) else {
            throw Problem.conflict(
                "the client secret cannot be read; an admin must give it again", cause: .init(.unreadable, .provider))
        }
        do {
            let client = OpenIDClient(settings, secret: secret)
            let token = try await client.redeem(
                answer.code, of: request, at: provider.metadata, trusting: settings.audiences ?? [],
                groupsClaim: settings.groupsClaim ?? "groups")
            return ConfirmedSignOn(request: request, token: token, provider: settings)
        } catch let error as OpenIDError {
            if error.kind == .refused { throw Problem.signOnRefused(error.description) }
            logger.warning("the sign-on provider fails", metadata: ["error": "\(error.description)"])
            throw Problem(
                502, "the sign-on has failed: \(error.description). An admin can get in by megam clusters login",
                cause: .init(.providerFailed, .provider))
        }
    }

    private func groups(of signOn: ConfirmedSignOn) throws -> [String] {
        guard let groups = signOn.token.groups(in: signOn.provider.groupsClaim ?? "groups") else {
            throw Problem.notAdmitted(
                "the provider has left your groups out, because they are too many; an admin can use the claim roles")
        }
        return groups
    }

    func openClientSecret(of rules: LoginRules) async throws -> String? {
        guard let stored = rules.sealedSecret else { return nil }
        return try await sealed.open(text: stored, named: SealedColumns.nameOfClientSecret)
    }
}

extension OpenIDClient {
    init(_ settings: IdentityProvider, secret: String) {
        self.init(
            id: settings.clientID, secret: secret, redirectURL: settings.redirectURL ?? "",
            authority: settings.authority, environment: ProcessInfo.processInfo.environment)
    }
}

extension ConfirmedSignOn {
    fileprivate var auditWords: String { "subject \(token.subject) at \(provider.issuer)" }

    /// The claims that an admin needs to correct a rule.
    fileprivate var claimWords: String {
        let claim: String = provider.groupsClaim ?? "groups"
        let groups: [String] = token.groups(in: claim) ?? []
        let listed: String = groups.joined(separator: ", ").printable(limit: 1_000)
        let login: String = (token.provedEmail ?? token.claimedLogin ?? "no email").printable(limit: 200)
        return "\(login), with the \(claim) [\(listed)]"
    }
}

extension Transaction {
    /// Refuses a replay, also one that the provider would answer, and a sign-on whose provider was replaced meanwhile.
    fileprivate func spendSignOn(_ signOn: ConfirmedSignOn) throws {
        guard try loginRules().provider?.settings == signOn.provider else {
            throw Problem.signOnRefused("the provider's settings have changed meanwhile")
        }
        // The further minutes allow for gateways whose clocks differ.
        let end: Int64 = signOn.request.expiresAtSeconds * 1_000 + 10 * minute
        let state = signOn.request.state
        guard try finds("INSERT INTO spent_sign_ons VALUES (\(state), \(end)) ON CONFLICT DO NOTHING RETURNING state")
        else { throw Problem.signOnRefused("it was used already") }
    }

    /// Whether the caller is a session of the provider, or a key that such a session may have made.
    func dependsOnProvider(_ caller: Caller) throws -> Bool {
        let rows = try run("SELECT person, kind, key_name FROM credentials WHERE digest = \(caller.credentialID)")
        guard let row = rows.first else { throw Accounts.notValid }
        if try row.text("kind") == Credential.Kind.session.rawValue { return try row.loginNote().way == .provider }
        return try person(row.integer("person")).hasIdentity == true
    }

    /// Ends the sessions and links that came through the provider.
    func endProviderLogins(where condition: Statement) throws {
        for row in try run("SELECT digest, key_name FROM credentials WHERE kind <> 'key' AND \(sql: condition)") {
            guard try row.loginNote().way == .provider else { continue }
            let digest = try row.text("digest")
            try run("DELETE FROM credentials WHERE digest = \(digest)")
        }
    }
}

extension Problem {
    static let noProvider = Problem.missing(.provider, nil, "no provider is set; an admin can run megam sign-on set")
    static let noGroup = Problem.notAdmitted("none of your groups at the provider has a role here; ask an admin")

    static func notAdmitted(_ detail: String) -> Problem { .forbidden(detail, cause: .init(.notAdmitted)) }

    fileprivate static func signOnRefused(_ reason: String) -> Problem {
        .forbidden("the sign-on is refused: \(reason); begin it again", cause: .init(.signOnRefused))
    }
}

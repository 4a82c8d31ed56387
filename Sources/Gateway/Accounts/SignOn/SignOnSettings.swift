import AccountModel
import Foundation
import OpenID
import REST

extension Accounts {
    var signOnSettingRoutes: [Route] {
        let provider = "/v2/sign-on/provider"
        let setting = Route.json(
            .put, provider, "Sets the OpenID Connect provider.", access: .admin, body: IdentityProvider.self,
            handler: setProvider)
        return [
            .json(.get, "/v2/sign-on/settings", "Shows the rules of logins.", access: .admin, handler: showSettings),
            .json(
                .patch, "/v2/sign-on/policy", "Changes the rules of logins.",
                access: .admin, body: LoginPolicyChange.self, handler: changePolicy),
            setting.described("The gateway first reads the provider's settings and keys, and tries the client secret."),
            .json(.delete, provider, "Removes the provider.", access: .admin, handler: removeProvider),
        ]
    }

    private func showSettings(_ call: Call) async throws -> SignOnSettings {
        try await database.read { try $0.signOnSettings(for: call.head) }
    }

    private func changePolicy(_ call: Call, _ change: LoginPolicyChange) async throws -> SignOnSettings {
        try await requireSession(of: call, to: "change the rules of logins")
        guard change.secondFactor != nil || change.passwords != nil || change.lapsed != nil else {
            throw Problem.invalid("secondFactor", "give this, passwords or lapsed")
        }
        try await addSignOnTables(for: call.caller)
        return try await changeGrants(for: call) { (sql: Transaction) throws -> SignOnSettings in
            let rules = try sql.loginRules()
            var policy = rules.policy
            if let secondFactor = change.secondFactor { policy.secondFactor = secondFactor }
            if let passwords = change.passwords { policy.passwords = passwords }
            if let lapsed = change.lapsed { policy.lapsed = lapsed }
            let words = "second factor: \(policy.secondFactor.rawValue), passwords: \(policy.passwords.rawValue)"
            call.audit(detail: words + (change.lapsed.map { ", lapsed: \($0.rawValue)" } ?? ""))
            guard policy.passwords == .everyone || rules.provider != nil else {
                throw Problem.invalid("passwords", "people need another way in first; set one by megam sign-on set")
            }
            try sql.savePolicy(policy)
            return try sql.signOnSettings(for: call.head)
        }
    }

    private func setProvider(_ call: Call, _ given: IdentityProvider) async throws -> SignOnSettings {
        try await requireSession(of: call, to: "set the provider")
        try given.check()
        let former = try await database.read { (sql: Transaction) throws -> LoginRules in
            for rule in given.groups ?? [] {
                if let organisation = rule.organisation { try sql.requireOrganisation(organisation) }
            }
            return try sql.loginRules()
        }
        let secret = try await clientSecret(of: given, former: former)
        // The admin has registered the URL that the settings show.
        let pageURL: String = former.provider?.settings.redirectURL ?? call.head.pageURL
        let provider: StoredProvider
        do {
            provider = try await tryProvider(given, secret: secret, pageURL: pageURL)
        } catch let problem as Problem {
            call.audit(detail: problem.detail)
            throw problem
        }
        call.audit(subject: provider.settings.issuer, detail: provider.settings.auditWords)
        let sealedSecret = try await sealed.seal(text: secret, named: SealedColumns.nameOfClientSecret)
        try await addSignOnTables(for: call.caller)
        return try await changeGrants(for: call) { (sql: Transaction) throws -> SignOnSettings in
            var rules = try sql.loginRules()
            let old: IdentityProvider? = rules.provider?.settings
            if old == nil, rules.policy.lapsed == nil {
                rules.policy.lapsed = .suspended
                try sql.savePolicy(rules.policy)
            }
            let new: IdentityProvider = provider.settings
            // Sessions that were spared the code must not go on when the provider is no longer trusted for it.
            let endsExemption = old?.checksSecondFactor == true && new.checksSecondFactor != true
            if old?.issuer != new.issuer || endsExemption { try sql.endProviderLogins(where: "TRUE") }
            if old?.issuer != new.issuer { try sql.disableSuspendedPeople(where: "TRUE", sparing: call.caller) }
            try sql.withdrawRights(beyondRulesOf: new)
            try sql.saveProvider(provider, sealedSecret: sealedSecret)
            return try sql.signOnSettings(for: call.head)
        }
    }

    /// The stored secret goes only to the issuer and the client that it was given for.
    private func clientSecret(of given: IdentityProvider, former: LoginRules) async throws -> String {
        if let secret = given.clientSecret { return secret }
        guard let old = former.provider?.settings, old.clientID == given.clientID,
            ProviderMetadata.isSameIssuer(old.issuer, given.issuer),
            let secret = try await openClientSecret(of: former)
        else { throw Problem.invalid("clientSecret", "give the secret that the provider has made for this client") }
        return secret
    }

    /// Returns the settings with their defaults filled in, if the provider works.
    private func tryProvider(_ given: IdentityProvider, secret: String, pageURL: String) async throws -> StoredProvider
    {
        var settings = given
        settings.clientSecret = nil
        settings.redirectURL = given.redirectURL ?? pageURL
        let metadata: ProviderMetadata
        do {
            let client = OpenIDClient(settings, secret: secret)
            metadata = try await client.examine(issuer: given.issuer, allowsHTTP: given.allowsHTTP == true)
        } catch let error as OpenIDError {
            throw Problem.invalid(error.field, error.description)
        }
        settings.issuer = metadata.issuer
        settings.name = given.name ?? URLComponents(string: metadata.issuer)?.host ?? metadata.issuer
        settings.groupsClaim = given.groupsClaim ?? "groups"
        return StoredProvider(settings: settings, metadata: metadata)
    }

    private func removeProvider(_ call: Call) async throws -> NoContent {
        try await requireSession(of: call, to: "remove the provider")
        try await changeGrants(for: call) { (sql: Transaction) throws -> Void in
            var rules = try sql.loginRules()
            guard let provider = rules.provider else { throw Problem.noProvider }
            call.audit(subject: provider.settings.issuer)
            try sql.disableSuspendedPeople(where: "TRUE", sparing: call.caller)
            try sql.deleteProvider()
            try sql.endProviderLogins(where: "TRUE")
            // Otherwise nobody could log in.
            rules.policy.passwords = .everyone
            try sql.savePolicy(rules.policy)
        }
        return NoContent()
    }
}

extension CallHead {
    /// The web UI as other people reach it.
    fileprivate var pageURL: String { (linkURL ?? baseURL) + "/" }
}

extension IdentityProvider {
    fileprivate var auditWords: String {
        var words = ["client \(clientID)", "claim \(groupsClaim ?? "")"]
        for rule in groups ?? [] { words.append(rule.text) }
        for audience in audiences ?? [] { words.append("audience \(audience)") }
        if allowsHTTP == true { words.append("allows plain HTTP") }
        if matchesEmails == true { words.append("matches emails") }
        if checksSecondFactor == true { words.append("checks the second factor itself") }
        return words.joined(separator: ", ")
    }
}

extension Transaction {
    fileprivate func signOnSettings(for head: CallHead) throws -> SignOnSettings {
        let rules = try loginRules()
        let provider = rules.provider?.settings
        return SignOnSettings(
            isSwitchedOn: try hasSignOnTables(), policy: rules.policy, provider: provider,
            redirectURL: provider?.redirectURL ?? head.pageURL)
    }
}

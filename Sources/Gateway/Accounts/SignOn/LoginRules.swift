import AccountModel
import LaunchModel
import OpenID

/// The provider's settings without the client secret, and its endpoints as they were when the admin set it.
struct StoredProvider: Record {
    var settings: IdentityProvider
    var metadata: ProviderMetadata
}

/// The rows of the table `sign_on`.
struct LoginRules: Sendable {
    var policy = LoginPolicy()
    var provider: StoredProvider?
    /// The provider's client secret as it is stored.
    var sealedSecret: String?
    var sponsors = Sponsors()

    /// Whether a login of this way needs no code, and its session no second factor.
    func exempts(_ way: LoginMethod?) -> Bool {
        if way == .machine { return true }
        return way == .provider && provider?.settings.checksSecondFactor == true
    }

    /// Whether a session may only set up a second factor.
    func lacksSecondFactor(_ person: Person, after way: LoginMethod?) -> Bool {
        policy.requiresSecondFactor(of: person) && person.hasSecondFactor != true && !exempts(way)
    }
}

extension Transaction {
    /// A damaged row is an error, because the default rules would let more people in.
    func loginRules() throws -> LoginRules {
        var rules = LoginRules()
        guard try hasSignOnTables() else { return rules }
        for row in try run("SELECT * FROM sign_on") {
            let name = try row.text("name")
            if name == "policy" {
                rules.policy = try row.record(LoginPolicy.self, in: "settings")
            } else if name == "provider" {
                rules.provider = try row.record(StoredProvider.self, in: "settings")
                rules.sealedSecret = try row.optionalText("secret")
            } else if name == "sponsors" {
                rules.sponsors = try row.record(Sponsors.self, in: "settings")
            }
        }
        return rules
    }

    func savePolicy(_ policy: LoginPolicy) throws {
        try run("DELETE FROM sign_on WHERE name = 'policy'")
        try run("INSERT INTO sign_on VALUES ('policy', \(policy.columnText), NULL)")
    }

    func saveSponsors(_ sponsors: Sponsors) throws {
        try run("DELETE FROM sign_on WHERE name = 'sponsors'")
        try run("INSERT INTO sign_on VALUES ('sponsors', \(sponsors.columnText), NULL)")
    }

    func saveProvider(_ provider: StoredProvider, sealedSecret: String) throws {
        try deleteProvider()
        try run("INSERT INTO sign_on VALUES ('provider', \(provider.columnText), \(sealedSecret))")
    }

    func deleteProvider() throws { try run("DELETE FROM sign_on WHERE name = 'provider'") }
}

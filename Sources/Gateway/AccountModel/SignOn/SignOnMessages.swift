import REST

/// All settings of logins, for admins.
public struct SignOnSettings: Codable, Sendable {
    /// False until an admin first uses a second factor or a provider. Until then, release 0.4 can open the database.
    public var isSwitchedOn: Bool
    public var policy: LoginPolicy
    public var provider: IdentityProvider?
    /// The address to register at the provider.
    public var redirectURL: String

    public init(isSwitchedOn: Bool, policy: LoginPolicy, provider: IdentityProvider?, redirectURL: String) {
        self.isSwitchedOn = isSwitchedOn
        self.policy = policy
        self.provider = provider
        self.redirectURL = redirectURL
    }
}

/// The provider as the login page shows it. All fields are absent if there is none.
public struct SignOnOffer: Codable, Sendable {
    public var provider: String?
    /// The address at which the web UI must be open for a sign-on.
    public var pageURL: String?
    /// Set if nobody may log in by a password.
    public var passwordsAreOff: Bool?

    public init(provider: String?, pageURL: String?) {
        self.provider = provider
        self.pageURL = pageURL
    }
}

/// The start of a sign-on. The web UI keeps the secret in its tab, and goes to the URL.
public struct SignOnStart: Codable, Sendable {
    public var url: String
    public var secret: String

    public init(url: String, secret: String) {
        self.url = url
        self.secret = secret
    }
}

/// The parameters with which the provider has sent the browser back, and the secret that the tab has kept.
public struct SignOnReturn: Codable, Sendable, Exemplified {
    public static let examples = [#"{"secret": "of the start", "state": "of the query", "code": "of the query"}"#]

    public var secret: String
    public var state: String
    public var code: String
}

/// The result of a sign-on: the token of a link, which logs in within five minutes.
public struct SignOnTicket: Codable, Sendable {
    public var token: String

    public init(token: String) { self.token = token }
}

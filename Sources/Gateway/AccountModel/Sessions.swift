import LaunchModel
import REST

/// The proof of a login: the token of a link, an email and a password, or the secret of an approved terminal.
public struct Login: Codable, Sendable, Exemplified {
    public static let examples = [#"{"email": "ada@example.org", "password": "correct horse battery"}"#]

    public var token: String?
    public var email: String?
    public var password: String?
    /// The secret whose code a person has approved on the web UI.
    public var approval: String?
    /// The code of the person's app, or a recovery code. Send it after the refusal `code-needed`.
    public var code: String?

    public init(token: String) { self.token = token }

    public init(approval: String) { self.approval = approval }

    public init(email: String, password: String) {
        self.email = email
        self.password = password
    }
}

/// The answer to a login.
public struct NewSession: Codable, Sendable {
    public var token: String
    public var person: Person
    public var expiresAt: Timestamp
    /// Set if the answer has no cookie, so that a page must keep the token.
    public var withoutCookie: Bool?
    /// Set if this login has used a recovery code.
    public var recoveryCodesLeft: Int?

    public init(token: String, person: Person, expiresAt: Timestamp) {
        self.token = token
        self.person = person
        self.expiresAt = expiresAt
    }
}

/// The person behind a session or a key.
public struct CurrentSession: Codable, Sendable {
    public var person: Person
    public var expiresAt: Timestamp?
    /// Set if the session can only set up a second factor.
    public var needsSecondFactor: Bool?

    public init(person: Person, expiresAt: Timestamp?) {
        self.person = person
        self.expiresAt = expiresAt
    }
}

/// The method by which a person has logged in.
public enum LoginMethod: String, Codable, Sendable, CaseIterable {
    case password, link, provider
    /// A link that `megam-gateway login-link` has printed. Its maker could change the database anyway.
    case machine
}

/// A session in a person's list.
public struct ListedSession: Codable, Sendable {
    public var id: String
    public var email: String
    public var createdAt: Timestamp
    public var expiresAt: Timestamp
    /// Whether it has made this request.
    public var isCurrent: Bool
    /// This and the next fields are absent for a session that release 0.4 has made.
    public var way: LoginMethod?
    /// The client's address at the login.
    public var address: String?
    /// The client's `User-Agent` at the login.
    public var client: String?

    public init(id: String, email: String, createdAt: Timestamp, expiresAt: Timestamp, isCurrent: Bool) {
        self.id = id
        self.email = email
        self.createdAt = createdAt
        self.expiresAt = expiresAt
        self.isCurrent = isCurrent
    }
}

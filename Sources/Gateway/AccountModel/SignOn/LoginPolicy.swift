import LaunchModel
import REST

/// The admins' rules for logins.
public struct LoginPolicy: Record {
    /// The people who must have a second factor.
    public enum SecondFactor: String, Codable, Sendable, CaseIterable { case optional, admins, everyone }

    /// The people who may log in by a password.
    public enum Passwords: String, Codable, Sendable, CaseIterable { case everyone, admins, nobody }

    /// The consequence for a person who has not signed on through the provider for 30 days.
    public enum Lapsed: String, Codable, Sendable, CaseIterable { case suspended, marked }

    public var secondFactor: SecondFactor
    public var passwords: Passwords
    /// The first provider sets it to `suspended`. With a provider that release 0.5 has set it is nil, and they are marked.
    public var lapsed: Lapsed?

    /// Makes the policy of a cluster whose admins have set none.
    public init() {
        secondFactor = .optional
        passwords = .everyone
    }

    package func requiresSecondFactor(of person: Person) -> Bool {
        secondFactor == .everyone || (secondFactor == .admins && person.admin)
    }

    package func allowsPassword(of person: Person) -> Bool {
        passwords == .everyone || (passwords == .admins && person.admin)
    }
}

/// The rules that should change.
public struct LoginPolicyChange: Codable, Sendable, Exemplified {
    public static let examples = [#"{"secondFactor": "optional"}"#]

    public var secondFactor: LoginPolicy.SecondFactor?
    public var passwords: LoginPolicy.Passwords?
    public var lapsed: LoginPolicy.Lapsed?

    public init(secondFactor: LoginPolicy.SecondFactor?, passwords: LoginPolicy.Passwords?) {
        self.secondFactor = secondFactor
        self.passwords = passwords
    }
}

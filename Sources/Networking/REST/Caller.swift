/// A person's rights in an organisation. Each role includes the ones before it.
public enum Role: String, Codable, Sendable, CaseIterable, Comparable {
    case viewer, `operator`, owner

    public static func < (a: Self, b: Self) -> Bool { a != b && (a == .viewer || b == .owner) }
}

/// The verified person behind a call.
public struct Caller: Hashable, Sendable {
    /// The way in which a caller proved who they are.
    public enum Credential: String, Codable, Sendable, CaseIterable { case none, cookie, bearer, signature }

    public var email: String
    public var isAdmin: Bool
    /// The roles by the name of the organisation.
    public var roles: [String: Role]
    public var credential: Credential
    /// The authenticator's own name for the session or key.
    public var credentialID: String
    /// nil unless the credential is a limited key.
    public var limits: KeyLimits?
    /// The person must set up a second factor, and can do nothing else until then.
    public var needsSecondFactor = false
    /// The one of the key's assemblies that the call is about.
    var assembly: String?

    public init(
        email: String, isAdmin: Bool, roles: [String: Role], credential: Credential, credentialID: String = ""
    ) {
        self.email = email
        self.isAdmin = isAdmin
        self.roles = roles
        self.credential = credential
        self.credentialID = credentialID
    }

    /// The caller of a route that is open to anyone. It has no rights.
    public static let nobody = Caller(email: "", isAdmin: false, roles: [:], credential: .none)

    /// Tells whether the caller has at least this role in the organisation, within the limits of their key.
    public func may(_ role: Role, in organisation: String) -> Bool {
        personMay(role, in: organisation) && keyCovers(assembly, in: organisation)
    }

    /// Tells whether the person is an admin or has at least this role. Their key may allow less.
    package func personMay(_ role: Role, in organisation: String) -> Bool {
        isAdmin || roles[organisation].map { $0 >= role } == true
    }

    /// The holder of the caller's shares at the gateway: the people of the same organisations together, or the admins.
    package var shareholder: String { isAdmin ? "@admins" : roles.keys.sorted().joined(separator: " ") }

    /// Throws a 403 unless the caller ``may(_:in:)``.
    public func require(_ role: Role, in organisation: String) throws {
        guard keyCovers(assembly, in: organisation) else { throw beyondKey }
        guard personMay(role, in: organisation) else {
            throw Problem.forbidden(
                "this needs the role \(role.rawValue) in the organisation \(organisation); ask one of its owners",
                cause: .init(.roleMissing, role: role.rawValue, organisation: organisation))
        }
    }

    func requireSecondFactor() throws {
        guard needsSecondFactor else { return }
        throw Problem.forbidden(
            "this cluster requires a second factor; set one up on the page, or by megam totp add",
            cause: .init(.secondFactorNeeded))
    }

    func require(_ access: Route.Access) throws {
        switch access {
        case .admin where !isAdmin: throw Problem.forbidden("only an admin may do this", cause: .init(.adminOnly))
        case .role(let role) where !isAdmin && !roles.values.contains { $0 >= role }:
            throw Problem.forbidden(
                "this needs the role \(role.rawValue); ask an owner of your organisation",
                cause: .init(.roleMissing, role: role.rawValue))
        default: break
        }
    }
}

/// Finds the caller from the credentials of a call.
public protocol Authenticator: Sendable {
    /// - Parameter body: reads the body. Call it only to check a signature, so that strangers cannot fill the memory.
    /// - Throws: a ``Problem`` with the status 401, 429 or 503.
    func authenticate(_ head: CallHead, body: @Sendable () async throws -> [UInt8]) async throws -> Caller

    /// Returns the caller of an open stream as they are now, or nil if the credential is revoked. The stream goes on if
    /// this throws.
    func refresh(_ caller: Caller) async throws -> Caller?
}

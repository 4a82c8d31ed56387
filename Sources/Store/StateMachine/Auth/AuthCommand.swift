/// A role's right to read or write one key or a range of keys.
public struct Permission: Hashable, Sendable {
    /// etcd's numbers.
    public enum Kind: UInt8, Sendable, CaseIterable { case read, write, readWrite }

    public var kind: Kind
    public var key: [UInt8]
    /// See `KeyRange.init(key:rangeEnd:)`.
    public var rangeEnd: [UInt8]

    public init(_ kind: Kind, key: [UInt8], rangeEnd: [UInt8] = []) {
        self.kind = kind
        self.key = key
        self.rangeEnd = rangeEnd
    }
}

/// A change of the users and roles, or a login: the payload of a log entry. Passwords are hashed before.
public enum AuthCommand: Sendable, Equatable {
    case enable
    case disable
    /// A user without a hash logs in by certificate only.
    case addUser(AuthName, passwordHash: [UInt8]?)
    case deleteUser(AuthName)
    /// A user without a password stays without one.
    case changePassword(AuthName, passwordHash: [UInt8])
    case grantRole(user: AuthName, role: AuthName)
    case revokeRole(user: AuthName, role: AuthName)
    case addRole(AuthName)
    case deleteRole(AuthName)
    case grantPermission(role: AuthName, Permission)
    case revokePermission(role: AuthName, key: [UInt8], rangeEnd: [UInt8])
    /// Makes a simple token known to all members, and changes no state. The proposer has compared the password with
    /// the state at `revision`. `token` is a digest, so that the log holds no secret.
    case login(AuthName, revision: UInt64, token: [UInt8])

    /// Returns the error that can be found without reading the state, or nil.
    public func validate() -> AuthError? {
        switch self {
        case .addUser(let name, let hash):
            if name.text.isEmpty { return .userEmpty }
            if name.text.utf8.count > AuthLimits.nameBytes { return .nameTooLong }
            return (hash?.count ?? 0) > AuthLimits.hashBytes ? .hashTooLong : nil
        case .addRole(let name):
            if name.text.isEmpty { return .roleEmpty }
            return name.text.utf8.count > AuthLimits.nameBytes ? .nameTooLong : nil
        case .changePassword(_, let hash), .login(_, _, let hash):
            return hash.count > AuthLimits.hashBytes ? .hashTooLong : nil
        case .grantPermission(_, let permission):
            let range = KeyRange(key: permission.key, rangeEnd: permission.rangeEnd)
            return permission.key.isEmpty || range.isEmpty ? .invalidManagement : nil
        case .enable, .disable, .deleteUser, .grantRole, .revokeRole, .deleteRole, .revokePermission:
            return nil
        }
    }

    /// Whether some caller may be allowed less after the command than before.
    public var mayTakeRights: Bool {
        switch self {
        // A grant replaces the kind of an equal range, which may turn read into write.
        case .enable, .deleteUser, .changePassword, .revokeRole, .deleteRole, .grantPermission, .revokePermission: true
        case .disable, .addUser, .grantRole, .addRole, .login: false
        }
    }
}

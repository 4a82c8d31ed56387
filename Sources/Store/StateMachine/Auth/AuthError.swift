/// Why a caller or an auth command is refused. `message` is etcd's text on the wire where etcd has the case.
public enum AuthError: Error, Sendable, Hashable, CaseIterable {
    /// Also the answer to a call without credentials.
    case userEmpty
    case roleEmpty
    case authenticationFailed
    case permissionNotGiven
    case invalidManagement
    case oldRevision
    case rootUserMissing
    case rootRoleMissing
    case userExists
    case userNotFound
    case roleExists
    case roleNotFound
    case roleNotGranted
    case permissionNotGranted
    case notEnabled
    case permissionDenied
    case invalidToken
    case noPasswordUser
    case passwordTooLong
    // The remaining cases are those of ``AuthLimits``.
    case nameTooLong
    case hashTooLong
    case tooManyUsers
    case tooManyRoles
    case tooManyRolesOfUser
    case roleTooLarge
    case tooManyHeldPermissions

    public var message: String {
        switch self {
        case .userEmpty: "etcdserver: user name is empty"
        case .roleEmpty: "etcdserver: role name is empty"
        case .authenticationFailed: "etcdserver: authentication failed, invalid user ID or password"
        case .permissionNotGiven: "etcdserver: permission not given"
        case .invalidManagement: "etcdserver: invalid auth management"
        case .oldRevision: "etcdserver: revision of auth store is old"
        case .rootUserMissing: "etcdserver: root user does not exist"
        case .rootRoleMissing: "etcdserver: root user does not have root role"
        case .userExists: "etcdserver: user name already exists"
        case .userNotFound: "etcdserver: user name not found"
        case .roleExists: "etcdserver: role name already exists"
        case .roleNotFound: "etcdserver: role name not found"
        case .roleNotGranted: "etcdserver: role is not granted to the user"
        case .permissionNotGranted: "etcdserver: permission is not granted to the role"
        case .notEnabled: "etcdserver: authentication is not enabled"
        case .permissionDenied: "etcdserver: permission denied"
        case .invalidToken: "etcdserver: invalid auth token"
        case .noPasswordUser: "auth: authentication failed, password was given for no password user"
        case .passwordTooLong: "bcrypt: password length exceeds 72 bytes"
        case .nameTooLong: "the name has more than \(AuthLimits.nameBytes) bytes; choose a shorter one"
        case .hashTooLong: "the hashed password has more than \(AuthLimits.hashBytes) bytes; give a bcrypt string"
        case .tooManyUsers: "the cluster has reached its limit of \(AuthLimits.users) users; delete one first"
        case .tooManyRoles: "the cluster has reached its limit of \(AuthLimits.roles) roles; delete one first"
        case .tooManyRolesOfUser: "the user has reached the limit of \(AuthLimits.rolesOfUser) roles; revoke one first"
        case .roleTooLarge:
            "a role may have \(AuthLimits.permissionsOfRole) permissions with \(AuthLimits.roleBytes) bytes of keys; "
                + "grant a prefix instead of single keys, or use another role"
        case .tooManyHeldPermissions:
            "all users together may hold \(AuthLimits.heldPermissions) permissions through their roles; grant a prefix "
                + "instead of single keys"
        }
    }
}

/// The limits of users and roles. They bound the memory of the state and the time of one command.
///
/// Members apply them to the log, so a limit may change only with a new protocol version.
public enum AuthLimits {
    public static let nameBytes = 1_024
    /// For a password's hash, of which bcrypt's has 60 bytes, and for a token's digest.
    public static let hashBytes = 256
    public static let users = 10_000
    public static let roles = 10_000
    public static let rolesOfUser = 1_000
    public static let permissionsOfRole = 10_000
    /// The keys and range ends of one role.
    public static let roleBytes = 1 << 20
    /// A role's permissions count once for each user that holds the role.
    public static let heldPermissions = 1_000_000
    /// The highest auth revision. A log entry keeps the kind of its caller in the remaining byte.
    public static let revision: UInt64 = 1 << 56 - 1
}

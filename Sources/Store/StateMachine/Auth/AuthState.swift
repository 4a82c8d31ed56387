/// A user, as it is stored.
public struct AuthUser: Sendable, Equatable {
    public var name: AuthName
    /// A bcrypt string; nil for a user that logs in by certificate only.
    public var passwordHash: [UInt8]?
    /// Sorted. The role `root` need not exist.
    public var roles: [AuthName]
    /// The auth revision at which the password was set. It voids earlier logins, also those of a deleted namesake.
    var passwordRevision: UInt64 = 0

    public init(name: AuthName, passwordHash: [UInt8]?, roles: [AuthName] = []) {
        self.name = name
        self.passwordHash = passwordHash
        self.roles = roles
    }

    func holds(_ role: AuthName) -> Bool {
        let position = roles.partitionPoint { $0 >= role }
        return position < roles.count && roles[position] == role
    }
}

/// A role, as it is stored.
public struct AuthRole: Sendable, Equatable {
    public var name: AuthName
    /// Sorted by key.
    public var permissions: [Permission]

    public init(name: AuthName, permissions: [Permission] = []) {
        self.name = name
        self.permissions = permissions
    }
}

/// A user with the rights of all its roles. It never changes, so all copies of a state share it.
final class Account: Sendable {
    let user: AuthUser
    let rights: Rights

    init(_ user: AuthUser, _ rights: Rights) {
        self.user = user
        self.rights = rights
    }
}

/// The users and roles of a cluster, and whether logins are on.
///
/// It is a value, and a copy costs a few references: the apply stage changes its own copy and hands new ones to the event
/// loops. ``apply(_:)`` changes it, and ``refusal(of:by:leases:)`` decides every request by it.
public struct AuthState: Sendable {
    public internal(set) var isEnabled = false
    /// Each change of users or roles adds 1, and so does switching logins off.
    public internal(set) var revision: UInt64 = 1
    /// The revision at which logins were last switched off. It voids all earlier logins.
    var disabledRevision: UInt64 = 0
    /// Sorted by name.
    var accounts: [Account] = []
    /// Sorted by name.
    public internal(set) var roles: [AuthRole] = []
    /// It follows from the store's keys, so it is no part of the notes, the digest or the equality.
    public internal(set) var roster = Roster()

    /// The state of a new cluster.
    public init() {}

    /// Builds the state from stored users and roles, whose names are distinct. The limits of counts do not apply.
    public init(isEnabled: Bool, revision: UInt64, users: [AuthUser], roles: [AuthRole]) {
        self.isEnabled = isEnabled
        self.revision = revision
        self.roles = roles.sorted { $0.name < $1.name }
        var known: [[AuthName]: Rights] = [:]
        accounts = users.sorted { $0.name < $1.name }.map { user in
            var user = user
            user.roles = Set(user.roles).sorted()
            return account(of: user, sharing: &known)
        }
    }

    /// Whether no auth command has ever changed anything. Such a state is not stored, so older releases can open it.
    public var isPristine: Bool { !isEnabled && revision == 1 && accounts.isEmpty && roles.isEmpty }

    /// Sorted by name.
    public var users: [AuthUser] { accounts.map(\.user) }
    public var userNames: [AuthName] { accounts.map(\.user.name) }
    public var roleNames: [AuthName] { roles.map(\.name) }

    public func user(_ name: AuthName) -> AuthUser? { position(ofUser: name).map { accounts[$0].user } }

    /// Answers UserGet.
    public func roles(ofUser name: AuthName) -> Result<[AuthName], AuthError> {
        user(name).map { .success($0.roles) } ?? .failure(.userNotFound)
    }

    /// Answers RoleGet. The role `root` shows the right to everything, whatever was granted to it.
    public func permissions(ofRole name: AuthName) -> Result<[Permission], AuthError> {
        guard let position = position(ofRole: name) else { return .failure(.roleNotFound) }
        return .success(name == .root ? [Permission(.readWrite, key: [], rangeEnd: [0])] : roles[position].permissions)
    }

    /// Returns the hash with which a login compares its password.
    public func passwordHash(of name: AuthName) -> Result<[UInt8], AuthError> {
        guard isEnabled else { return .failure(.notEnabled) }
        guard let user = user(name) else { return .failure(.authenticationFailed) }
        return user.passwordHash.map { .success($0) } ?? .failure(.noPasswordUser)
    }

    /// Whether a login at that revision still counts.
    func honoursLogin(of user: AuthUser, at revision: UInt64) -> Bool {
        revision >= user.passwordRevision && revision >= disabledRevision
    }

    func position(ofUser name: AuthName) -> Int? {
        let position = accounts.partitionPoint { $0.user.name.compare(name) >= 0 }
        return position < accounts.count && accounts[position].user.name == name ? position : nil
    }

    func position(ofRole name: AuthName) -> Int? {
        let position = roles.partitionPoint { $0.name.compare(name) >= 0 }
        return position < roles.count && roles[position].name == name ? position : nil
    }

    /// Unites the permissions of a user's roles.
    /// - Parameter known: the rights of lists of roles that were united before. Users with equal roles share them.
    func account(of user: AuthUser, sharing known: inout [[AuthName]: Rights]) -> Account {
        if let rights = known[user.roles] { return Account(user, rights) }
        let permissions = user.roles.compactMap(position(ofRole:)).flatMap { roles[$0].permissions }
        let rights = Rights(isRoot: user.holds(.root), permissions)
        known[user.roles] = rights
        return Account(user, rights)
    }
}

extension AuthState: Equatable {
    public static func == (a: AuthState, b: AuthState) -> Bool {
        a.isEnabled == b.isEnabled && a.revision == b.revision && a.disabledRevision == b.disabledRevision
            && a.roles == b.roles && a.accounts.elementsEqual(b.accounts) { $0.user == $1.user }
    }
}

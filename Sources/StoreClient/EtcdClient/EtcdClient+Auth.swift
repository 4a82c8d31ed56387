import EtcdAPI
import Foundation

/// A role's right to a range of keys.
public struct KeyPermission: Sendable, Hashable {
    public enum Kind: Sendable, Hashable { case read, write, readWrite }

    public var kind: Kind
    public var range: KeyRange

    public init(_ kind: Kind, _ range: KeyRange) {
        self.kind = kind
        self.range = range
    }
}

/// Whether the store demands logins.
public struct AuthenticationStatus: Sendable, Hashable {
    public var isEnabled: Bool
    /// Grows with each change of a user or a role.
    public var revision: UInt64
}

/// Users, roles and logins. While logins are on, these calls need the role `root`; a user may read itself and its roles.
/// ``EtcdError/loginReason`` says why the store has refused one. A change that may have been made is never repeated.
extension EtcdClient {
    /// Makes the store demand logins. The user `root` must exist and have the role `root`.
    public func enableAuthentication(timeout: Duration? = nil) async throws {
        _ = try await call(.authEnable, .init(), timeout: timeout)
    }

    /// Lets anybody do anything. Users and roles stay.
    public func disableAuthentication(timeout: Duration? = nil) async throws {
        _ = try await call(.authDisable, .init(), timeout: timeout)
    }

    /// Returns whether logins are on.
    public func authenticationStatus(timeout: Duration? = nil) async throws -> AuthenticationStatus {
        let response = try await call(.authStatus, .init(), timeout: timeout)
        return AuthenticationStatus(isEnabled: response.enabled, revision: response.authRevision)
    }

    /// Returns a token for a user, to hand to somebody else. The client's own login stays as it is.
    public func token(forUser user: String, password: String, timeout: Duration? = nil) async throws -> String {
        var request = Etcdserverpb_AuthenticateRequest()
        request.name = user
        request.password = password
        return try await call(.authenticate, request, timeout: timeout).token
    }

    // MARK: Users

    /// Adds a user without roles.
    ///
    /// - Parameter password: nil for a user that is known only by the common name of its certificate.
    public func addUser(_ user: String, password: String?, timeout: Duration? = nil) async throws {
        var request = Etcdserverpb_AuthUserAddRequest()
        request.name = user
        request.password = password ?? ""
        request.options.noPassword = password == nil
        _ = try await call(.userAdd, request, timeout: timeout)
    }

    /// Deletes a user, and ends its logins.
    public func deleteUser(_ user: String, timeout: Duration? = nil) async throws {
        _ = try await call(.userDelete, .with { $0.name = user }, timeout: timeout)
    }

    /// Replaces a user's password, and ends its logins.
    public func changePassword(of user: String, to password: String, timeout: Duration? = nil) async throws {
        var request = Etcdserverpb_AuthUserChangePasswordRequest()
        request.name = user
        request.password = password
        _ = try await call(.userChangePassword, request, timeout: timeout)
    }

    /// Returns the names of all users, sorted.
    public func users(timeout: Duration? = nil) async throws -> [String] {
        try await call(.userList, .init(), timeout: timeout).users
    }

    /// Returns the names of a user's roles, sorted.
    public func roles(of user: String, timeout: Duration? = nil) async throws -> [String] {
        try await call(.userGet, .with { $0.name = user }, timeout: timeout).roles
    }

    /// Gives a role to a user.
    public func grantRole(_ role: String, to user: String, timeout: Duration? = nil) async throws {
        var request = Etcdserverpb_AuthUserGrantRoleRequest()
        request.user = user
        request.role = role
        _ = try await call(.userGrantRole, request, timeout: timeout)
    }

    /// Takes a role from a user.
    public func revokeRole(_ role: String, from user: String, timeout: Duration? = nil) async throws {
        var request = Etcdserverpb_AuthUserRevokeRoleRequest()
        request.name = user
        request.role = role
        _ = try await call(.userRevokeRole, request, timeout: timeout)
    }

    // MARK: Roles

    /// Adds a role without permissions.
    public func addRole(_ role: String, timeout: Duration? = nil) async throws {
        _ = try await call(.roleAdd, .with { $0.name = role }, timeout: timeout)
    }

    /// Deletes a role, and takes it from its users.
    public func deleteRole(_ role: String, timeout: Duration? = nil) async throws {
        _ = try await call(.roleDelete, .with { $0.role = role }, timeout: timeout)
    }

    /// Returns the names of all roles, sorted.
    public func roles(timeout: Duration? = nil) async throws -> [String] {
        try await call(.roleList, .init(), timeout: timeout).roles
    }

    /// Returns a role's permissions, without those of a kind that this client does not know.
    public func permissions(of role: String, timeout: Duration? = nil) async throws -> [KeyPermission] {
        try await call(.roleGet, .with { $0.role = role }, timeout: timeout).perm.compactMap { granted in
            let range = KeyRange(key: Array(granted.key), end: Array(granted.rangeEnd))
            return switch granted.permType {
            case .read: KeyPermission(.read, range)
            case .write: KeyPermission(.write, range)
            case .readwrite: KeyPermission(.readWrite, range)
            case .UNRECOGNIZED: nil
            }
        }
    }

    /// Gives a permission to a role. It replaces one for the same range.
    public func grantPermission(_ permission: KeyPermission, to role: String, timeout: Duration? = nil) async throws {
        var request = Etcdserverpb_AuthRoleGrantPermissionRequest()
        request.name = role
        request.perm.key = Data(permission.range.key)
        request.perm.rangeEnd = Data(permission.range.end)
        request.perm.permType =
            switch permission.kind {
            case .read: .read
            case .write: .write
            case .readWrite: .readwrite
            }
        _ = try await call(.roleGrantPermission, request, timeout: timeout)
    }

    /// Takes from a role the permission for exactly this range.
    public func revokePermission(on range: KeyRange, from role: String, timeout: Duration? = nil) async throws {
        var request = Etcdserverpb_AuthRoleRevokePermissionRequest()
        request.role = role
        request.key = Data(range.key)
        request.rangeEnd = Data(range.end)
        _ = try await call(.roleRevokePermission, request, timeout: timeout)
    }
}

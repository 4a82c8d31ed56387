/// The auth commands, with etcd's errors in etcd's order. A refused command changes nothing.
extension AuthState {
    /// The users and roles that a command has added, changed or deleted, and whose notes must be written.
    struct Changes {
        var users: [AuthName] = []
        var roles: [AuthName] = []
    }

    /// Applies a command whose caller has been admitted.
    /// - Returns: nil, or why the command changed nothing.
    @discardableResult
    public mutating func apply(_ command: AuthCommand) -> AuthError? {
        var changes = Changes()
        return apply(command, &changes)
    }

    mutating func apply(_ command: AuthCommand, _ changes: inout Changes) -> AuthError? {
        if let error = command.validate() { return error }
        do {
            switch command {
            case .enable: try enable()
            case .disable: disable()
            case .addUser(let name, let hash): try addUser(name, hash, &changes)
            case .deleteUser(let name): try deleteUser(name, &changes)
            case .changePassword(let name, let hash): try changePassword(name, hash, &changes)
            case .grantRole(let user, let role): try grant(role, to: user, &changes)
            case .revokeRole(let user, let role): try revoke(role, from: user, &changes)
            case .addRole(let name): try addRole(name, &changes)
            case .deleteRole(let name): try deleteRole(name, &changes)
            case .grantPermission(let role, let permission): try grant(permission, to: role, &changes)
            case .revokePermission(let role, let key, let end): try revoke(key, end, from: role, &changes)
            case .login(let name, let revision, _): try checkLogin(of: name, comparedAt: revision)
            }
        } catch {
            return error
        }
        if !changes.users.isEmpty || !changes.roles.isEmpty { revision += 1 }
        return nil
    }

    // MARK: Logins

    private mutating func enable() throws(AuthError) {
        if isEnabled { return }
        guard let root = user(.root) else { throw .rootUserMissing }
        guard root.holds(.root) else { throw .rootRoleMissing }
        isEnabled = true
    }

    private mutating func disable() {
        guard isEnabled else { return }
        isEnabled = false
        revision += 1
        disabledRevision = revision
    }

    private func checkLogin(of name: AuthName, comparedAt revision: UInt64) throws(AuthError) {
        guard isEnabled else { throw .notEnabled }
        guard let user = user(name), user.passwordHash != nil else { throw .authenticationFailed }
        guard honoursLogin(of: user, at: revision) else { throw .oldRevision }
    }

    // MARK: Users

    private mutating func addUser(_ name: AuthName, _ hash: [UInt8]?, _ changes: inout Changes) throws(AuthError) {
        guard position(ofUser: name) == nil else { throw .userExists }
        guard accounts.count < AuthLimits.users else { throw .tooManyUsers }
        var user = AuthUser(name: name, passwordHash: hash)
        user.passwordRevision = revision + 1
        let position = accounts.partitionPoint { $0.user.name > name }
        accounts.insert(Account(user, .none), at: position)
        changes.users.append(name)
    }

    private mutating func deleteUser(_ name: AuthName, _ changes: inout Changes) throws(AuthError) {
        if isEnabled, name == .root { throw .invalidManagement }
        accounts.remove(at: try existing(user: name))
        changes.users.append(name)
    }

    private mutating func changePassword(
        _ name: AuthName, _ hash: [UInt8], _ changes: inout Changes
    ) throws(AuthError) {
        let position = try existing(user: name)
        var user = accounts[position].user
        if user.passwordHash != nil { user.passwordHash = hash }
        user.passwordRevision = revision + 1
        accounts[position] = Account(user, accounts[position].rights)
        changes.users.append(name)
    }

    private mutating func grant(_ role: AuthName, to name: AuthName, _ changes: inout Changes) throws(AuthError) {
        let position = try existing(user: name)
        let granted = self.position(ofRole: role).map { roles[$0] }
        guard granted != nil || role == .root else { throw .roleNotFound }
        var user = accounts[position].user
        if user.holds(role) { return }
        guard user.roles.count < AuthLimits.rolesOfUser else { throw .tooManyRolesOfUser }
        try checkRoom(forHeldPermissions: granted?.permissions.count ?? 0)
        user.roles.insert(role, at: user.roles.partitionPoint { $0 > role })
        replace(user, at: position, &changes)
    }

    private mutating func revoke(_ role: AuthName, from name: AuthName, _ changes: inout Changes) throws(AuthError) {
        if isEnabled, name == .root, role == .root { throw .invalidManagement }
        let position = try existing(user: name)
        var user = accounts[position].user
        guard user.holds(role) else { throw .roleNotGranted }
        user.roles.removeAll { $0 == role }
        replace(user, at: position, &changes)
    }

    private mutating func replace(_ user: AuthUser, at position: Int, _ changes: inout Changes) {
        var known: [[AuthName]: Rights] = [:]
        accounts[position] = account(of: user, sharing: &known)
        changes.users.append(user.name)
    }

    private func existing(user name: AuthName) throws(AuthError) -> Int {
        guard let position = position(ofUser: name) else { throw .userNotFound }
        return position
    }

    // MARK: Roles

    private mutating func addRole(_ name: AuthName, _ changes: inout Changes) throws(AuthError) {
        guard position(ofRole: name) == nil else { throw .roleExists }
        guard roles.count < AuthLimits.roles else { throw .tooManyRoles }
        let position = roles.partitionPoint { $0.name > name }
        roles.insert(AuthRole(name: name), at: position)
        changes.roles.append(name)
    }

    private mutating func deleteRole(_ name: AuthName, _ changes: inout Changes) throws(AuthError) {
        if isEnabled, name == .root { throw .invalidManagement }
        roles.remove(at: try existing(role: name))
        changes.roles.append(name)
        var known: [[AuthName]: Rights] = [:]
        for position in holders(of: name) {
            var user = accounts[position].user
            user.roles.removeAll { $0 == name }
            accounts[position] = account(of: user, sharing: &known)
            changes.users.append(user.name)
        }
    }

    private mutating func grant(
        _ permission: Permission, to name: AuthName, _ changes: inout Changes
    ) throws(AuthError) {
        let position = try existing(role: name)
        var permissions = roles[position].permissions
        // A role from etcd may have one range twice, and the grant must replace both.
        let equal = permissions.indices.filter { permissions[$0].has(permission.key, permission.rangeEnd) }
        for index in equal { permissions[index].kind = permission.kind }
        if equal.isEmpty {
            permissions.insert(permission, at: permissions.partitionPoint { compareBytes($0.key, permission.key) > 0 })
            let bytes = permissions.reduce(0) { $0 + $1.key.count + $1.rangeEnd.count }
            guard permissions.count <= AuthLimits.permissionsOfRole, bytes <= AuthLimits.roleBytes else {
                throw .roleTooLarge
            }
            try checkRoom(forHeldPermissions: holders(of: name).count)
        }
        replace(permissions, ofRoleAt: position, &changes)
    }

    private mutating func revoke(
        _ key: [UInt8], _ rangeEnd: [UInt8], from name: AuthName, _ changes: inout Changes
    ) throws(AuthError) {
        let position = try existing(role: name)
        let kept = roles[position].permissions.filter { !$0.has(key, rangeEnd) }
        guard kept.count < roles[position].permissions.count else { throw .permissionNotGranted }
        replace(kept, ofRoleAt: position, &changes)
    }

    /// Unites the ranges again for the role's holders only.
    private mutating func replace(_ permissions: [Permission], ofRoleAt position: Int, _ changes: inout Changes) {
        roles[position].permissions = permissions
        changes.roles.append(roles[position].name)
        var known: [[AuthName]: Rights] = [:]
        for holder in holders(of: roles[position].name) {
            accounts[holder] = account(of: accounts[holder].user, sharing: &known)
        }
    }

    private func holders(of role: AuthName) -> [Int] { accounts.indices.filter { accounts[$0].user.holds(role) } }

    private func existing(role name: AuthName) throws(AuthError) -> Int {
        guard let position = position(ofRole: name) else { throw .roleNotFound }
        return position
    }

    private func checkRoom(forHeldPermissions added: Int) throws(AuthError) {
        guard added > 0 else { return }
        let held = accounts.reduce(added) { $0 + $1.rights.permissionCount }
        guard held <= AuthLimits.heldPermissions else { throw .tooManyHeldPermissions }
    }
}

extension Permission {
    fileprivate func has(_ key: [UInt8], _ rangeEnd: [UInt8]) -> Bool { self.key == key && self.rangeEnd == rangeEnd }
}

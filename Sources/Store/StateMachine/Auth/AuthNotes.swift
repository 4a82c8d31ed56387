import ByteCoding

/// Stores the auth state in the history's notes: one for the switch and the revisions, and one for each user and role.
/// Each value begins with a format byte. A pristine state has no notes.
enum AuthNote {
    static let switchKey = Array("store/auth/switch".utf8)
    static let userPrefix = Array("store/auth/user/".utf8)
    static let rolePrefix = Array("store/auth/role/".utf8)
    private static let format: UInt8 = 1

    static func value(ofSwitch state: AuthState) -> [UInt8] {
        var value = [format, state.isEnabled ? 1 : 0]
        value.appendVarint(state.revision)
        value.appendVarint(state.disabledRevision)
        return value
    }

    static func value(_ user: AuthUser) -> [UInt8] {
        var value = [format]
        value.appendPrefixed(user.name.text.utf8)
        value.appendPasswordHash(user.passwordHash)
        value.appendVarint(user.passwordRevision)
        value.appendVarint(UInt64(user.roles.count))
        for role in user.roles { value.appendPrefixed(role.text.utf8) }
        return value
    }

    static func value(_ role: AuthRole) -> [UInt8] {
        var value = [format]
        value.appendPrefixed(role.name.text.utf8)
        value.appendVarint(UInt64(role.permissions.count))
        for permission in role.permissions { value.appendPermission(permission) }
        return value
    }

    static func user(_ value: [UInt8]) throws -> AuthUser {
        try read(value) { reader in
            var user = AuthUser(name: try reader.requireName(), passwordHash: try reader.requirePasswordHash())
            user.passwordRevision = try reader.requireVarint()
            for _ in 0..<(try reader.requireElementCount()) { user.roles.append(try reader.requireName()) }
            return user
        }
    }

    static func role(_ value: [UInt8]) throws -> AuthRole {
        try read(value) { reader in
            var role = AuthRole(name: try reader.requireName())
            for _ in 0..<(try reader.requireElementCount()) { role.permissions.append(try reader.requirePermission()) }
            return role
        }
    }

    static func read<Value>(_ value: [UInt8], _ body: (inout ByteReader) throws -> Value) throws -> Value {
        try value.withUnsafeBytes { bytes in
            var reader = ByteReader(bytes)
            guard reader.byte() == format else { throw CodecError("a note of the logins has an unknown format") }
            let value = try body(&reader)
            guard reader.isAtEnd else { throw CodecError("\(reader.remaining) bytes follow a note of the logins") }
            return value
        }
    }
}

extension AuthState {
    /// Reads the state from the notes.
    init(notesOf history: borrowing some HistoryLog) throws {
        guard let note = try history.readNote(AuthNote.switchKey) else {
            self.init()
            return
        }
        let (isEnabled, revision, disabledRevision) = try AuthNote.read(note) { reader in
            (try reader.requireFlag(), try reader.requireVarint(), try reader.requireVarint())
        }
        guard 1...AuthLimits.revision ~= revision else { throw CodecError("auth revision \(revision) is impossible") }
        var users: [AuthUser] = []
        try history.scanNotes(prefix: AuthNote.userPrefix) { _, value in
            users.append(try AuthNote.user(value))
            return true
        }
        var roles: [AuthRole] = []
        try history.scanNotes(prefix: AuthNote.rolePrefix) { _, value in
            roles.append(try AuthNote.role(value))
            return true
        }
        self.init(isEnabled: isEnabled, revision: revision, users: users, roles: roles)
        self.disabledRevision = disabledRevision
    }

    /// Writes the switch, and writes or removes the notes of the users and roles that have changed.
    func record(_ changes: Changes, in history: inout some HistoryLog) {
        history.setNote(AuthNote.switchKey, AuthNote.value(ofSwitch: self))
        for name in changes.users {
            history.setNote(AuthNote.userPrefix + name.text.utf8, user(name).map { AuthNote.value($0) })
        }
        for name in changes.roles {
            let role = position(ofRole: name).map { roles[$0] }
            history.setNote(AuthNote.rolePrefix + name.text.utf8, role.map { AuthNote.value($0) })
        }
    }

    /// Adds all that members must agree on. A pristine state adds nothing.
    package func add(to digest: inout FNV1a) {
        if isPristine { return }
        digest.add(AuthNote.value(ofSwitch: self))
        for account in accounts { digest.add(AuthNote.value(account.user)) }
        for role in roles { digest.add(AuthNote.value(role)) }
    }

    /// Writes all users and roles into a history from which a store will be built.
    package func restore(into history: inout some HistoryLog) {
        if !isPristine { record(Changes(users: userNames, roles: roleNames), in: &history) }
    }
}

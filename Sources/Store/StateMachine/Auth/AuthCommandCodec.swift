import ByteCoding

/// The form of an auth command in a log entry: a format byte, a kind byte, then the fields in order, as in
/// ``StoreCommand``.
extension AuthCommand {
    private static let format: UInt8 = 1

    private enum Kind: UInt8 {
        case enable = 1
        case disable, addUser, deleteUser, changePassword, grantRole, revokeRole, addRole, deleteRole
        case grantPermission, revokePermission, login
    }

    /// Appends the encoded command.
    public func encode(into buffer: inout [UInt8]) {
        func begin(_ kind: Kind, _ names: AuthName...) {
            buffer += [Self.format, kind.rawValue]
            for name in names { buffer.appendPrefixed(name.text.utf8) }
        }
        switch self {
        case .enable: begin(.enable)
        case .disable: begin(.disable)
        case .addUser(let name, let hash):
            begin(.addUser, name)
            buffer.appendPasswordHash(hash)
        case .deleteUser(let name): begin(.deleteUser, name)
        case .changePassword(let name, let hash):
            begin(.changePassword, name)
            buffer.appendPrefixed(hash)
        case .grantRole(let user, let role): begin(.grantRole, user, role)
        case .revokeRole(let user, let role): begin(.revokeRole, user, role)
        case .addRole(let name): begin(.addRole, name)
        case .deleteRole(let name): begin(.deleteRole, name)
        case .grantPermission(let role, let permission):
            begin(.grantPermission, role)
            buffer.appendPermission(permission)
        case .revokePermission(let role, let key, let rangeEnd):
            begin(.revokePermission, role)
            buffer.appendPrefixed(key)
            buffer.appendPrefixed(rangeEnd)
        case .login(let name, let revision, let token):
            begin(.login, name)
            buffer.appendVarint(revision)
            buffer.appendPrefixed(token)
        }
    }

    /// Decodes exactly one command from any bytes.
    public init(decoding bytes: UnsafeRawBufferPointer) throws(CodecError) {
        var reader = ByteReader(bytes)
        let format = try reader.requireByte()
        guard format == Self.format else { throw CodecError("an auth command of format \(format) is not known here") }
        let kind = try reader.requireByte()
        switch Kind(rawValue: kind) {
        case .enable: self = .enable
        case .disable: self = .disable
        case .addUser: self = .addUser(try reader.requireName(), passwordHash: try reader.requirePasswordHash())
        case .deleteUser: self = .deleteUser(try reader.requireName())
        case .changePassword: self = .changePassword(try reader.requireName(), passwordHash: try reader.requireArray())
        case .grantRole: self = .grantRole(user: try reader.requireName(), role: try reader.requireName())
        case .revokeRole: self = .revokeRole(user: try reader.requireName(), role: try reader.requireName())
        case .addRole: self = .addRole(try reader.requireName())
        case .deleteRole: self = .deleteRole(try reader.requireName())
        case .grantPermission: self = .grantPermission(role: try reader.requireName(), try reader.requirePermission())
        case .revokePermission:
            self = .revokePermission(
                role: try reader.requireName(), key: try reader.requireArray(), rangeEnd: try reader.requireArray())
        case .login:
            self = .login(
                try reader.requireName(), revision: try reader.requireVarint(), token: try reader.requireArray())
        case nil: throw CodecError("an auth command of kind \(kind) is not known here")
        }
        guard reader.isAtEnd else { throw CodecError("\(reader.remaining) bytes follow the auth command") }
    }
}

extension [UInt8] {
    mutating func appendPasswordHash(_ hash: [UInt8]?) {
        append(hash == nil ? 0 : 1)
        if let hash { appendPrefixed(hash) }
    }

    mutating func appendPermission(_ permission: Permission) {
        append(permission.kind.rawValue)
        appendPrefixed(permission.key)
        appendPrefixed(permission.rangeEnd)
    }
}

extension ByteReader {
    mutating func requireName() throws(CodecError) -> AuthName {
        let range = try requireRange()
        guard let name = AuthName(validating: bytes[range]) else {
            throw CodecError("a name before \(offset) is not UTF-8")
        }
        return name
    }

    mutating func requireFlag() throws(CodecError) -> Bool {
        let flag = try requireByte()
        guard flag <= 1 else { throw CodecError("an unknown flag \(flag) at \(offset - 1)") }
        return flag == 1
    }

    mutating func requirePasswordHash() throws(CodecError) -> [UInt8]? { try requireFlag() ? try requireArray() : nil }

    mutating func requirePermission() throws(CodecError) -> Permission {
        guard let kind = Permission.Kind(rawValue: try requireByte()) else {
            throw CodecError("an unknown kind of permission at \(offset - 1)")
        }
        return Permission(kind, key: try requireArray(), rangeEnd: try requireArray())
    }
}

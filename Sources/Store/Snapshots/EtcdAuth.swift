import ByteCoding
import StateMachine

/// etcd's buckets `auth`, `authUsers` and `authRoles`, which hold protobuf's `authpb.User` and `authpb.Role` by name.
struct EtcdAuth {
    private static let enabledKey = Array("authEnabled".utf8)
    private static let revisionKey = Array("authRevision".utf8)

    private var isEnabled = false
    private var revision: UInt64 = 1
    private var users: [AuthName: AuthUser] = [:]
    private var roles: [AuthName: AuthRole] = [:]
    /// Why gulpd cannot take these users and roles, although etcd could have written them.
    private(set) var obstacle: String?

    /// The state that the pairs so far describe.
    var state: AuthState {
        AuthState(isEnabled: isEnabled, revision: revision, users: Array(users.values), roles: Array(roles.values))
    }

    // MARK: Writing

    /// Returns the pairs of one of the three buckets, in order. A pristine state has none.
    static func pairs(of state: AuthState, in bucket: EtcdBucket) -> [(key: [UInt8], value: [UInt8])] {
        switch bucket {
        case .auth where !state.isPristine:
            [(enabledKey, [state.isEnabled ? 1 : 0]), (revisionKey, EtcdSchema.encode(number: state.revision))]
        case .authUsers: state.users.map { (Array($0.name.text.utf8), encode($0)) }
        case .authRoles: state.roles.map { (Array($0.name.text.utf8), encode($0)) }
        default: []
        }
    }

    /// Name 1, password 2, roles 3, options 4 with no_password 1.
    private static func encode(_ user: AuthUser) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.appendField(1, user.name.text.utf8)
        if let hash = user.passwordHash, !hash.isEmpty { bytes.appendField(2, hash) }
        for role in user.roles { bytes.appendField(3, role.text.utf8) }
        bytes.appendField(4, user.passwordHash == nil ? [1 << 3, 1] : [])
        return bytes
    }

    /// Name 1, permissions 2 with type 1, key 2 and range_end 3.
    private static func encode(_ role: AuthRole) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.appendField(1, role.name.text.utf8)
        for permission in role.permissions {
            var fields: [UInt8] = permission.kind == .read ? [] : [1 << 3, permission.kind.rawValue]
            if !permission.key.isEmpty { fields.appendField(2, permission.key) }
            if !permission.rangeEnd.isEmpty { fields.appendField(3, permission.rangeEnd) }
            bytes.appendField(2, fields)
        }
        return bytes
    }

    // MARK: Reading

    /// Takes a pair of one of the three buckets.
    mutating func add(_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer, in bucket: EtcdBucket) throws {
        switch bucket {
        case .auth where key.elementsEqual(Self.enabledKey): isEnabled = !value.elementsEqual([0])
        case .auth where key.elementsEqual(Self.revisionKey):
            var reader = ByteReader(value)
            // Accept at most half of the highest auth revision, so that later changes cannot reach the limit.
            guard let stored: UInt64 = reader.bigEndian(), reader.isAtEnd, stored <= AuthLimits.revision / 2 else {
                throw BoltError.damaged("the auth revision is impossible")
            }
            revision = max(1, stored)
        case .authUsers: try addUser(key, value)
        case .authRoles: try addRole(key, value)
        default: break
        }
    }

    private mutating func addUser(_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) throws {
        let fields = try Fields(value, of: "a user")
        guard fields.bytes(1).elementsEqual(key), !key.isEmpty else { throw fields.damage }
        let hasPassword = try Fields(fields.bytes(4), of: "a user").number(1) == 0
        let held = fields.list(3).compactMap { name($0, of: "role") }
        guard let name = name(key, of: "user") else { return }
        let user = AuthUser(name: name, passwordHash: hasPassword ? Array(fields.bytes(2)) : nil, roles: held)
        guard users.updateValue(user, forKey: name) == nil else { throw fields.damage }
    }

    private mutating func addRole(_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) throws {
        let fields = try Fields(value, of: "a role")
        guard fields.bytes(1).elementsEqual(key), !key.isEmpty else { throw fields.damage }
        let permissions: [Permission] = try fields.list(2).compactMap { bytes in
            let permission = try Fields(bytes, of: "a role")
            // etcd stores any number as the type, and an unknown one permits nothing.
            guard let kind = UInt8(exactly: permission.number(1)).flatMap(Permission.Kind.init) else { return nil }
            return Permission(kind, key: Array(permission.bytes(2)), rangeEnd: Array(permission.bytes(3)))
        }
        guard let name = name(key, of: "role") else { return }
        let role = AuthRole(name: name, permissions: permissions.sorted { $0.key.lexicographicallyPrecedes($1.key) })
        guard roles.updateValue(role, forKey: name) == nil else { throw fields.damage }
    }

    private mutating func name(_ bytes: UnsafeRawBufferPointer, of kind: String) -> AuthName? {
        if bytes.count <= AuthLimits.nameBytes, let name = AuthName(validating: bytes) { return name }
        let start = String(decoding: bytes.prefix(40), as: UTF8.self).debugDescription
        obstacle = "the name of the \(kind) \(start) is not UTF-8 or has more than \(AuthLimits.nameBytes) bytes"
        return nil
    }
}

/// The fields of a protobuf message that has only numbers and byte strings. The bytes are borrowed.
private struct Fields {
    let damage: BoltError
    private var numbers: [UInt64: UInt64] = [:]
    private var strings: [UInt64: [UnsafeRawBufferPointer]] = [:]

    init(_ bytes: UnsafeRawBufferPointer, of subject: String) throws {
        damage = .damaged("\(subject) is malformed")
        var reader = ByteReader(bytes)
        while !reader.isAtEnd {
            guard let tag = reader.varint() else { throw damage }
            if tag & 7 == 0, let number = reader.varint() {
                numbers[tag >> 3] = number
            } else if tag & 7 == 2, let string = reader.prefixedSlice() {
                strings[tag >> 3, default: []].append(string)
            } else {
                throw damage
            }
        }
    }

    func number(_ field: UInt64) -> UInt64 { numbers[field] ?? 0 }
    func list(_ field: UInt64) -> [UnsafeRawBufferPointer] { strings[field] ?? [] }
    func bytes(_ field: UInt64) -> UnsafeRawBufferPointer { list(field).last ?? .init(start: nil, count: 0) }
}

extension [UInt8] {
    fileprivate mutating func appendField(_ number: UInt8, _ bytes: some Collection<UInt8>) {
        append(number << 3 | 2)
        appendPrefixed(bytes)
    }
}

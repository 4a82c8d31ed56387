/// The rules of users, roles and access once more, in the plainest way and with no code of `AuthState`.
///
/// It keeps the granted permissions as they came, and looks at all of them for every key.
struct AccessModel {
    struct User {
        var hash: [UInt8]?
        var roles: Set<String> = []
    }

    private(set) var isOn = false
    private(set) var revision: UInt64 = 1
    private(set) var users: [String: User] = [:]
    private(set) var roles: [String: [Permission]] = [:]
    /// The revisions at which logins were voided: those of one user, or of all.
    private var voidings: [(user: String?, revision: UInt64)] = []

    // MARK: Commands

    mutating func apply(_ command: AuthCommand) -> AuthError? {
        switch command {
        case .enable:
            guard let root = users["root"] else { return .rootUserMissing }
            guard root.roles.contains("root") else { return .rootRoleMissing }
            isOn = true
            return nil
        case .disable:
            guard isOn else { return nil }
            isOn = false
            voidings.append((nil, revision + 1))
        case .addUser(let name, let hash):
            guard users[name.text] == nil else { return .userExists }
            users[name.text] = User(hash: hash)
            voidings.append((name.text, revision + 1))
        case .deleteUser(let name):
            if isOn, name.text == "root" { return .invalidManagement }
            guard users.removeValue(forKey: name.text) != nil else { return .userNotFound }
        case .changePassword(let name, let hash):
            guard let user = users[name.text] else { return .userNotFound }
            if user.hash != nil { users[name.text]?.hash = hash }
            voidings.append((name.text, revision + 1))
        case .grantRole(let user, let role):
            guard users[user.text] != nil else { return .userNotFound }
            guard role.text == "root" || roles[role.text] != nil else { return .roleNotFound }
            guard users[user.text]?.roles.insert(role.text).inserted == true else { return nil }
        case .revokeRole(let user, let role):
            if isOn, user.text == "root", role.text == "root" { return .invalidManagement }
            guard users[user.text] != nil else { return .userNotFound }
            guard users[user.text]?.roles.remove(role.text) != nil else { return .roleNotGranted }
        case .addRole(let name):
            guard roles[name.text] == nil else { return .roleExists }
            roles[name.text] = []
        case .deleteRole(let name):
            if isOn, name.text == "root" { return .invalidManagement }
            guard roles.removeValue(forKey: name.text) != nil else { return .roleNotFound }
            for user in users.keys { users[user]?.roles.remove(name.text) }
        case .grantPermission(let role, let new):
            let hasEnd = !new.rangeEnd.isEmpty && new.rangeEnd != [0]
            if hasEnd, !new.key.lexicographicallyPrecedes(new.rangeEnd) { return .invalidManagement }
            guard let held = roles[role.text] else { return .roleNotFound }
            roles[role.text] = held.filter { $0.key != new.key || $0.rangeEnd != new.rangeEnd } + [new]
        case .revokePermission(let role, let key, let end):
            guard let held = roles[role.text] else { return .roleNotFound }
            guard held.contains(where: { $0.key == key && $0.rangeEnd == end }) else { return .permissionNotGranted }
            roles[role.text] = held.filter { $0.key != key || $0.rangeEnd != end }
        case .login(let name, let compared, _):
            guard isOn else { return .notEnabled }
            guard users[name.text]?.hash != nil else { return .authenticationFailed }
            return isVoid(name.text, issued: compared) ? .oldRevision : nil
        }
        revision += 1
        return nil
    }

    private func isVoid(_ user: String, issued: UInt64) -> Bool {
        users[user] == nil || voidings.contains { $0.revision > issued && ($0.user ?? user) == user }
    }

    /// Whether the state has the same users and roles.
    func matches(_ state: AuthState) -> Bool {
        state.isEnabled == isOn && state.revision == revision && state.userNames.map(\.text) == users.keys.sorted()
            && state.roleNames.map(\.text) == roles.keys.sorted()
            && state.users.allSatisfy { user in
                let known = users[user.name.text]
                return known?.hash == user.passwordHash && known?.roles.sorted() == user.roles.map(\.text)
            }
            && state.roles.allSatisfy { roles[$0.name.text].map(Set.init) == Set($0.permissions) }
    }

    // MARK: Access

    /// One thing that a request needs.
    enum Need {
        case read([UInt8], end: [UInt8])
        case write([UInt8], end: [UInt8])
        case login
        case root
    }

    /// - Parameter isRunning: the request is a running watch, which no change of another user ends.
    func permits(_ needs: [Need], to caller: Caller, isRunning: Bool = false) -> Bool {
        guard isOn else { return true }
        switch caller {
        case .member: return true
        case .anonymous, .principal: return false
        case .confined(let prefix):
            let end = Array(prefix.dropLast()) + prefix.suffix(1).map { $0 + 1 }
            return Self.meets(needs, [Permission(.readWrite, key: prefix, rangeEnd: end)], hasLogin: false)
        case .signedToken(_, let issued) where issued < revision && !isRunning: return false
        case .signedToken(let name, let issued), .simpleToken(let name, let issued):
            if isVoid(name.text, issued: issued) { return false }
        case .certificate: break
        }
        guard let user = caller.name.flatMap({ users[$0.text] }) else { return false }
        return user.roles.contains("root") || Self.meets(needs, user.roles.flatMap { roles[$0] ?? [] }, hasLogin: true)
    }

    private static func meets(_ needs: [Need], _ held: [Permission], hasLogin: Bool) -> Bool {
        needs.allSatisfy { need in
            switch need {
            case .read(let key, let end): covers(held.filter { $0.kind != .write }, key, end)
            case .write(let key, let end): covers(held.filter { $0.kind != .read }, key, end)
            case .login: hasLogin
            case .root: false
            }
        }
    }

    /// A gap can begin only at the range's first key or where a permission ends, so only those keys are tried.
    private static func covers(_ held: [Permission], _ key: [UInt8], _ end: [UInt8]) -> Bool {
        func contains(_ first: [UInt8], _ end: [UInt8], _ key: [UInt8]) -> Bool {
            if end.isEmpty { return key == first }
            return !key.lexicographicallyPrecedes(first) && (end == [0] || key.lexicographicallyPrecedes(end))
        }
        let ends = held.filter { $0.rangeEnd != [0] }.map { $0.rangeEnd.isEmpty ? $0.key + [0] : $0.rangeEnd }
        return ([key] + ends.filter { contains(key, end, $0) }).allSatisfy { point in
            held.contains { contains($0.key, $0.rangeEnd, point) }
        }
    }

    static func needs(of command: StoreCommand, _ leases: LeaseTable) -> [Need] {
        switch command {
        case .put(let put): needs(of: Operation.put(put), leases)
        case .deleteRange(let delete): needs(of: Operation.deleteRange(delete), leases)
        case .transaction(let transaction): needs(of: Operation.transaction(transaction), leases)
        case .leaseGrant: [.login]
        case .leaseRevoke(let revoke): needs(toUse: revoke.id, leases)
        case .compact, .alarm, .leaseCheckpoint: [.root]
        }
    }

    static func needs(toUse lease: Int64, _ leases: LeaseTable) -> [Need] {
        [.login] + leases.keys(of: lease).map { .write($0, end: []) }
    }

    private static func needs(of operation: Operation, _ leases: LeaseTable) -> [Need] {
        switch operation {
        case .range(let query): return [.read(query.key, end: query.rangeEnd)]
        case .put(let put):
            let previous: [Need] = put.previousKV ? [.read(put.key, end: [])] : []
            return [.write(put.key, end: [])] + previous + (put.lease == 0 ? [] : needs(toUse: put.lease, leases))
        case .deleteRange(let delete):
            let previous: [Need] = delete.previousKV ? [.read(delete.key, end: delete.rangeEnd)] : []
            return [.write(delete.key, end: delete.rangeEnd)] + previous
        case .transaction(let transaction):
            let compared: [Need] = transaction.compares.map { .read($0.key, end: $0.rangeEnd) }
            return compared + (transaction.success + transaction.failure).flatMap { needs(of: $0, leases) }
        }
    }
}

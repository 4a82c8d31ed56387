/// Draws auth commands, callers and ranges. The names are few, so that commands often meet each other.
struct AccessDraws {
    private static let users: [AuthName] = ["ann", "ann", "bob", "bob", "root"]
    private static let roles: [AuthName] = ["red", "red", "red", "blue", "blue", "blue", "root"]

    var random: SimulationRandom
    private let keys: [[UInt8]]

    /// - Parameter seed: for a stream of its own.
    init(_ swarm: Swarm, seed: UInt64) {
        random = SimulationRandom(seed: seed ^ 0x6c6f_6769_6e73)
        keys = KeySpace(swarm).keys
    }

    /// - Parameter state: the state of the member that the caller asks, which may be far behind.
    mutating func caller(_ state: AuthState, rootPerMille: Int) -> Caller {
        if random.chance(perMille: rootPerMille) { return .certificate(.root) }
        let name = random.pick(Self.users)
        switch random.below(12) {
        case 0: return .anonymous
        case 1: return .confined(prefix: random.pick([KeySpace.all.key, keys[0]]))
        case 2, 3: return .signedToken(name, revision: state.revision - random.pick([0, 0, 0, 1]))
        case 4, 5, 6: return .simpleToken(name, revision: state.revision - min(state.revision, random.pick([0, 2, 8])))
        default: return .certificate(name)
        }
    }

    mutating func range() -> (key: [UInt8], end: [UInt8]) {
        let key = random.pick(keys)
        switch random.below(6) {
        case 0, 1: return (key, [])
        case 2: return (key, random.pick(keys + [KeySpace.all.rangeEnd]))
        case 3: return (key, [0])
        case 4: return (KeySpace.all.key, key)
        default: return (KeySpace.all.key, KeySpace.all.rangeEnd)
        }
    }

    mutating func command(_ state: AuthState) -> AuthCommand {
        let user = random.pick(Self.users)
        let role = random.pick(Self.roles)
        let hash = [UInt8(random.below(256))]
        // Most commands build up what is missing, so that logins are mostly on and users have something to lose.
        if random.chance(perMille: 750) {
            guard let root = state.user(.root) else { return .addUser(.root, passwordHash: hash) }
            if !root.roles.contains(.root) { return .grantRole(user: .root, role: .root) }
            if !state.isEnabled { return .enable }
            if state.user(user) == nil { return .addUser(user, passwordHash: random.pick([hash, hash, nil])) }
            if !state.roleNames.contains(role) { return .addRole(role) }
            if role != .root, state.user(user)?.roles.isEmpty == true { return .grantRole(user: user, role: role) }
        }
        let (key, end) = range()
        switch random.below(24) {
        case 0: return random.pick([.enable, .addUser(user, passwordHash: hash), .addRole(role)])
        case 1: return .disable
        case 2: return .deleteUser(user)
        case 3: return .deleteRole(role)
        case 4: return .changePassword(user, passwordHash: hash)
        case 5: return .grantRole(user: user, role: role)
        case 6, 7: return .revokeRole(user: user, role: role)
        case 8, 9:
            return .login(user, revision: state.revision - min(state.revision, random.pick([0, 5])), token: hash)
        case 10...13:
            let held = state.roles.first { $0.name == role }?.permissions ?? []
            let permission = random.pick(held + [Permission(.read, key: key, rangeEnd: end)])
            return .revokePermission(role: role, key: permission.key, rangeEnd: permission.rangeEnd)
        default:
            return .grantPermission(
                role: role, Permission(random.pick(Permission.Kind.allCases), key: key, rangeEnd: end))
        }
    }
}

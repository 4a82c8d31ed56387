/// A request of the API, as far as it matters for who may make it.
public enum AccessRequest: Sendable {
    case range(RangeQuery)
    /// Also a transaction that only reads.
    case command(StoreCommand)
    case watch(KeyRange)
    case leaseKeepAlive(Int64)
    case leaseTimeToLive(Int64, withKeys: Bool)
    case leaseList
    case memberList
    case status
    case alarmList
    /// Adds, removes, updates or promotes a member.
    case changeMembers
    case moveLeader
    case downgrade
    case defragment
    case snapshot
    /// Hash and HashKV.
    case hash
    case auth(AuthCommand)
    case authStatus
    case userList
    case roleList
    case userGet(AuthName)
    case roleGet(AuthName)
}

extension AuthState {
    /// Decides whether a caller may make a request. Every way into the store asks this function.
    ///
    /// It first finds the caller's ``Rights``, and then judges the request by them alone. Rights may come from the
    /// tables or, as those of a ``Principal``, follow from the caller's identity.
    ///
    /// - Parameter leases: the leases of the state that will serve the request. With an empty table the verdict is
    ///   final for all requests that involve no lease, and a refusal is always final.
    /// - Returns: nil if the request is permitted.
    public func refusal(of request: AccessRequest, by caller: Caller, leases: LeaseTable) -> AuthError? {
        guard isEnabled else { return nil }
        if case .auth(.login) = request { return nil }
        let position: Int?
        switch caller {
        case .member: return nil
        case .anonymous: return .userEmpty
        case .confined(let prefix): return Rights(confinedTo: prefix).permits(request, leases) ? nil : .permissionDenied
        case .signedToken(let name, let issued):
            if name.text.isEmpty { return .userEmpty }
            guard issued >= revision else { return .oldRevision }
            position = self.position(ofUser: name)
        case .simpleToken(let name, let issued):
            position = self.position(ofUser: name)
            guard let position, honoursLogin(of: accounts[position].user, at: issued) else { return .invalidToken }
        case .certificate(let name):
            if name.text.isEmpty { return .userEmpty }
            position = self.position(ofUser: name)
        case .principal(let principal):
            if roster.isRevoked(principal.keyID) { return .permissionDenied }
            guard principal.role == .person else {
                return permits(request, to: principal, leases) ? nil : .permissionDenied
            }
            position = self.position(ofUser: principal.name)
        }
        guard let position else { return request.refusal(ofStranger: caller) }
        let account = accounts[position]
        switch request {
        case .userGet(let name) where name == account.user.name: return nil
        case .roleGet(let name) where account.user.holds(name): return nil
        default: return account.rights.permits(request, leases) ? nil : .permissionDenied
        }
    }
}

extension AccessRequest {
    /// Judges a caller whose name is no user's. The errors are etcd's.
    fileprivate func refusal(ofStranger caller: Caller) -> AuthError? {
        switch self {
        case .memberList, .status, .alarmList:
            // Health checks come with a certificate of their own, for which nobody creates a user.
            if case .certificate = caller { nil } else { .permissionDenied }
        case .command(.compact), .command(.alarm), .command(.leaseCheckpoint), .changeMembers, .moveLeader, .downgrade,
            .defragment, .snapshot, .hash, .auth, .authStatus, .userList, .roleList, .userGet, .roleGet:
            .userNotFound
        case .range, .command, .watch, .leaseKeepAlive, .leaseTimeToLive, .leaseList:
            .permissionDenied
        }
    }
}

/// The keys that a caller may read and write. It knows nothing of users and roles.
struct Rights: Sendable {
    let isRoot: Bool
    /// Whether it may use leases and ask about the cluster.
    private(set) var hasLogin = true
    let readable: KeyRangeSet
    let writable: KeyRangeSet
    /// Further keys that it may delete, and not put.
    var removable = KeyRangeSet([])
    /// The number of permissions that were united.
    let permissionCount: Int

    static let none = Rights(isRoot: false, [])

    init(isRoot: Bool, _ permissions: [Permission]) {
        func ranges(except kind: Permission.Kind) -> KeyRangeSet {
            KeyRangeSet(
                permissions.lazy.filter { $0.kind != kind }.map { KeyRange(key: $0.key, rangeEnd: $0.rangeEnd) })
        }
        self.isRoot = isRoot
        readable = ranges(except: .write)
        writable = ranges(except: .read)
        permissionCount = permissions.count
    }

    init(confinedTo prefix: [UInt8]) {
        var end = prefix
        while end.last == 0xff { end.removeLast() }
        end.append(end.popLast().map { $0 + 1 } ?? 0)
        self.init(isRoot: false, prefix.isEmpty ? [] : [Permission(.readWrite, key: prefix, rangeEnd: end)])
        hasLogin = false
    }

    func permits(_ request: AccessRequest, _ leases: LeaseTable) -> Bool {
        if isRoot { return true }
        switch request {
        case .range(let query): return mayRead(query.key, query.rangeEnd)
        case .command(let command): return permits(command, leases)
        case .watch(let range): return readable.covers(range)
        case .leaseKeepAlive(let lease): return mayUse(lease, leases)
        case .leaseTimeToLive(let lease, let withKeys):
            return hasLogin && (!withKeys || leases.keys(of: lease, areIn: readable))
        case .leaseList: return hasLogin && leases.allKeys(areIn: readable)
        case .memberList, .status, .alarmList: return hasLogin
        case .changeMembers, .moveLeader, .downgrade, .defragment, .snapshot, .hash: return false
        case .auth, .authStatus, .userList, .roleList, .userGet, .roleGet: return false
        }
    }

    private func permits(_ command: StoreCommand, _ leases: LeaseTable) -> Bool {
        switch command {
        case .put(let put): return permits(put) && (put.lease == 0 || mayUse(put.lease, leases))
        case .deleteRange(let delete): return permits(delete)
        case .transaction(let transaction):
            // Each lease is judged once, however many puts name it.
            var named: Set<Int64> = []
            return permits(transaction, &named) && named.allSatisfy { mayUse($0, leases) }
        case .leaseGrant: return hasLogin
        case .leaseRevoke(let revoke): return mayUse(revoke.id, leases)
        case .compact, .leaseCheckpoint, .alarm: return false
        }
    }

    private func permits(_ put: PutCommand) -> Bool {
        writable.contains(put.key) && (!put.previousKV || readable.contains(put.key))
    }

    private func permits(_ delete: DeleteRangeCommand) -> Bool {
        let range = KeyRange(key: delete.key, rangeEnd: delete.rangeEnd)
        return (writable.covers(range) || removable.covers(range)) && (!delete.previousKV || readable.covers(range))
    }

    /// Judges both branches, whichever will be taken: a refusal must not reveal the outcome of a compare.
    private func permits(_ transaction: TransactionCommand, _ leases: inout Set<Int64>) -> Bool {
        transaction.compares.allSatisfy { mayRead($0.key, $0.rangeEnd) }
            && transaction.success.allSatisfy { permits($0, &leases) }
            && transaction.failure.allSatisfy { permits($0, &leases) }
    }

    private func permits(_ operation: Operation, _ leases: inout Set<Int64>) -> Bool {
        switch operation {
        case .range(let query): return mayRead(query.key, query.rangeEnd)
        case .put(let put):
            if put.lease != 0 { leases.insert(put.lease) }
            return permits(put)
        case .deleteRange(let delete): return permits(delete)
        case .transaction(let nested): return permits(nested, &leases)
        }
    }

    /// Keeping a lease alive or ending it decides about all its keys.
    private func mayUse(_ lease: Int64, _ leases: LeaseTable) -> Bool {
        hasLogin && leases.keys(of: lease, areIn: writable)
    }

    private func mayRead(_ key: [UInt8], _ rangeEnd: [UInt8]) -> Bool {
        readable.covers(KeyRange(key: key, rangeEnd: rangeEnd))
    }
}

extension LeaseTable {
    /// Whether the ranges contain every key of a lease. A lease that does not exist has none.
    fileprivate func keys(of id: Int64, areIn ranges: KeyRangeSet) -> Bool {
        leases[id]?.keys(areIn: ranges) ?? true
    }

    fileprivate func allKeys(areIn ranges: KeyRangeSet) -> Bool { leases.values.allSatisfy { $0.keys(areIn: ranges) } }
}

extension LeaseTable.Lease {
    fileprivate func keys(areIn ranges: KeyRangeSet) -> Bool {
        // The bounds usually settle it. Without them, filling a lease would take quadratic time.
        guard let bounds else { return true }
        return ranges.covers(from: bounds.least, through: bounds.greatest) || keys.allSatisfy(ranges.contains)
    }
}

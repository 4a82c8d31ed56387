/// The part of the access function that judges the machines, programs and components of a secure cluster.
extension AuthState {
    /// Expects a principal that is no person, and is not revoked.
    func permits(_ request: AccessRequest, to principal: Principal, _ leases: LeaseTable) -> Bool {
        // No principal may list the leases, because anybody who knows the id of a lease without keys can use or revoke it.
        if case .leaseList = request { return false }
        switch principal.role {
        case .analytics: return PlatformRights.analytics.permits(request, leases)
        case .engine, .gateway:
            switch request {
            // Retiring a voter removes its member.
            case .changeMembers, .moveLeader: return true
            default:
                let rights = principal.role == .engine ? PlatformRights.engine : PlatformRights.gateway
                return rights.permits(request, leases)
            }
        case .worker:
            guard let node = roster.nodes[principal.name], node.keyID == principal.keyID else { return false }
            return node.workerRights.permits(request, leases)
                || WorkerRules(name: principal.name, node: node, state: self).permits(request)
        case .componentOnWorker, .componentOnVoter:
            guard let (assembly, rights) = roster.standing(ofComponent: principal) else { return false }
            if let past = request.earliestRevision, past < roster.launches[assembly] ?? 0 { return false }
            return rights.permits(request, leases)
        case .person: return false
        }
    }

    /// The earliest revision that a caller may see. An assembly's name may have been another organisation's before, so
    /// a component sees no history from before its launch.
    public func firstVisibleRevision(for caller: Caller) -> Int64 {
        guard case .principal(let principal) = caller, principal.isComponent,
            let (assembly, _) = roster.standing(ofComponent: principal)
        else { return 0 }
        return roster.launches[assembly] ?? 0
    }
}

extension Roster {
    /// Returns nil unless the component's assignment is on its machine.
    fileprivate func standing(ofComponent principal: Principal) -> (assembly: AuthName, rights: Rights)? {
        guard let node = nodes[principal.name],
            node.keyID == principal.keyID || (node.record == nil && principal.role == .componentOnVoter),
            let assignment = node.assignments[principal.instance], assignment.createRevision == principal.assignment,
            let rights = node.components[assignment.assembly]
        else { return nil }
        return (assignment.assembly, rights)
    }
}

extension AccessRequest {
    /// The earliest past revision that the request reads; nil if it reads only the newest.
    fileprivate var earliestRevision: Int64? {
        switch self {
        case .range(let query): query.pastRevision
        case .command(.transaction(let transaction)): transaction.earliestRevision
        default: nil
        }
    }
}

extension RangeQuery {
    fileprivate var pastRevision: Int64? { revision > 0 ? revision : nil }
}

extension TransactionCommand {
    fileprivate var earliestRevision: Int64? {
        var earliest: Int64?
        func note(_ operation: Operation) {
            let revision: Int64? =
                switch operation {
                case .range(let query): query.pastRevision
                case .transaction(let nested): nested.earliestRevision
                case .put, .deleteRange: nil
                }
            if let revision { earliest = min(earliest ?? revision, revision) }
        }
        for operation in success { note(operation) }
        for operation in failure { note(operation) }
        return earliest
    }
}

/// The requests of an agent that no range of keys describes.
struct WorkerRules {
    let name: AuthName
    let node: Roster.Node
    let state: AuthState

    func permits(_ request: AccessRequest) -> Bool {
        switch request {
        case .range(let query): mayRead(query.key, query.rangeEnd)
        case .command(.transaction(let transaction)): permits(transaction)
        default: false
        }
    }

    private func permits(_ transaction: TransactionCommand) -> Bool {
        transaction.compares.allSatisfy { mayRead($0.key, $0.rangeEnd) }
            && transaction.success.allSatisfy { permits($0, after: transaction.compares) }
            && transaction.failure.allSatisfy { permits($0, after: []) }
    }

    /// - Parameter compares: they hold whenever the operation is performed.
    private func permits(_ operation: Operation, after compares: [Compare]) -> Bool {
        switch operation {
        case .range(let query): mayRead(query.key, query.rangeEnd)
        case .put(let put): isGuarded(put, by: compares)
        case .deleteRange: false
        case .transaction(let nested): permits(nested)
        }
    }

    private func mayRead(_ key: [UInt8], _ rangeEnd: [UInt8]) -> Bool {
        if node.workerRights.readable.covers(KeyRange(key: key, rangeEnd: rangeEnd)) { return true }
        return rangeEnd.isEmpty && (isPresence(key) || isGrantedSecret(key))
    }

    /// Whether this is some agent's `alive` key. Every worker may read those, because it asks only live nodes for bundles.
    private func isPresence(_ key: [UInt8]) -> Bool {
        guard let parts = key.parts(after: RosterKey.agents) else { return false }
        return parts.count == 2 && parts[1].elementsEqual("alive".utf8)
    }

    /// Root lets the nodes of an assembly read a secret outside its prefix by the role `secrets:ASSEMBLY`.
    private func isGrantedSecret(_ key: [UInt8]) -> Bool {
        node.assemblies.contains { assembly in
            guard let position = state.position(ofRole: AuthName("secrets:\(assembly)")) else { return false }
            return state.roles[position].permissions.contains {
                $0.kind != .write && KeyRange(key: $0.key, rangeEnd: $0.rangeEnd).contains(key)
            }
        }
    }

    /// The first agent names the cluster, and must not rename it. An agent adds the result to a preflight, and must not
    /// create one, which would give it that assembly's secrets. The transaction's own compare has to rule that out.
    private func isGuarded(_ put: PutCommand, by compares: [Compare]) -> Bool {
        guard put.lease == 0 else { return false }
        let guards = compares.filter { $0.key == put.key && $0.rangeEnd.isEmpty && $0.result == .equal }
        if put.key.elementsEqual(PlatformRights.cluster.utf8) {
            return guards.contains { $0.target == .createRevision(0) }
        }
        guard case .preflight(name, _, _) = RosterKey(put.key) else { return false }
        return guards.contains { if case .modRevision(let revision) = $0.target { revision > 0 } else { false } }
    }
}

import LaunchModel
import RunModel

/// Says what becomes of an instance's directory when the instance has left.
enum Fate: Equatable {
    case kept
    /// An update or a scale-down has left it, so it is kept for a time.
    case retired(until: Timestamp)
    /// A directory in `kept/` has the same ID. This one must get another, or one deletion order would delete both.
    case renamed
    case doomed
}

/// The directories that a node keeps of former instances, and the orders to delete them.
struct Leftovers: Sendable {
    /// How long a retired directory stays.
    let keep: Duration
    /// The cluster that the agent works for; nil: it does not know yet.
    var cluster: String?
    /// Orders, with the revisions that last wrote them.
    var orders: [Deletion.Subject: Int64] = [:]
    /// The directories that were moved away for another launch of the same name.
    var moved: [KeptDirectory.ID: KeptDirectory] = [:]
    private var removing: Set<KeptDirectory.ID> = []
    /// When to retry after a failed removal.
    private(set) var removeAgainAt: BootTime?

    init(keep: Duration) { self.keep = keep }

    func fate(of machine: InstanceMachine, _ now: Now) -> Fate {
        if moved[machine.directory] != nil, machine.store.wish == .absent { return .renamed }
        if isDoomed(machine) { return .doomed }
        guard machine.mayBeRetired else { return .kept }
        // Delete an expired directory only if the store confirms that the instance is not assigned here again. The expiry
        // needs no timer: while the store answers, each renewal of the lease wakes the plan.
        if let until = machine.kept?.until, until <= now.wall, machine.store.isConfirmed, machine.store.wish == .absent
        {
            return .doomed
        }
        return orders[.retired(machine.directory)] == nil ? .kept : .retired(until: expiry(now))
    }

    private func expiry(_ now: Now) -> Timestamp { Timestamp(milliseconds: now.wall.milliseconds + keep.milliseconds) }

    private func isForeign(_ kept: KeptDirectory) -> Bool { kept.cluster != nil && kept.cluster != cluster }

    /// Sets the expiry time of the retired directories that were moved away.
    mutating func retire(_ now: Now) -> [Effect] {
        let due = moved.filter { $0.value.until == nil && !isForeign($0.value) && orders[.retired($0.key)] != nil }
        var effects: [Effect] = []
        for (id, var kept) in due.sorted(by: { $0.key < $1.key }) {
            kept.until = expiry(now)
            moved[id] = kept
            effects.append(.saveKept(id, kept))
        }
        return effects
    }

    /// Whether a person has ordered the instance's directory to be deleted.
    private func isDoomed(_ machine: InstanceMachine) -> Bool {
        machine.hasDirectory && isDoomed(machine.directory, isForeign: machine.isForeign)
    }

    private func isDoomed(_ id: KeptDirectory.ID, _ kept: KeptDirectory) -> Bool {
        isDoomed(id, isForeign: isForeign(kept))
    }

    /// Another cluster may have an assembly of the same name, so an order covers a foreign directory only if it names
    /// it.
    private func isDoomed(_ id: KeptDirectory.ID, isForeign: Bool) -> Bool {
        if orders[.directory(id)] != nil { return true }
        guard !isForeign, let order = orders[.assembly(id.instance.assembly)] else { return false }
        return id.token < order
    }

    /// Begins the removal of directories that were moved away and are to be deleted.
    mutating func remove(_ now: Now) -> [Effect] {
        if let again = removeAgainAt, again > now.boot { return [] }
        removeAgainAt = nil
        let due = moved.filter { id, kept in
            let isExpired = !isForeign(kept) && kept.until.map { $0 <= now.wall } == true
            return !removing.contains(id) && (isExpired || isDoomed(id, kept))
        }.keys.sorted()
        removing.formUnion(due)
        return due.map(Effect.remove)
    }

    mutating func removed(_ id: KeptDirectory.ID, _ succeeded: Bool, _ now: Now) {
        removing.remove(id)
        if succeeded { moved[id] = nil } else { removeAgainAt = now.boot + InstanceState.retryPause }
    }

    /// Returns the completed orders: their directories are all gone or, if they are retired, have an expiry time.
    func carriedOut(_ machines: some Collection<InstanceMachine>) -> [Deletion.Subject: Int64] {
        guard !orders.isEmpty else { return [:] }
        let left = machines.filter(isDoomed).map(\.directory) + moved.filter { isDoomed($0.key, $0.value) }.keys
        let assemblies = Set(left.map(\.instance.assembly))
        let undated = Set(
            machines.filter { $0.hasDirectory && $0.mayBeRetired && $0.kept?.until == nil }.map(\.directory))
        return orders.filter { subject, _ in
            switch subject {
            case .assembly(let name): !assemblies.contains(name)
            case .directory(let directory): !left.contains(directory)
            case .retired(let directory): !undated.contains(directory)
            case .volume, .volumes: false
            }
        }
    }
}

extension InstanceMachine {
    fileprivate var mayBeRetired: Bool { !isForeign && record?.staysForGood != true }
}

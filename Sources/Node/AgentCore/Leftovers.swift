import LaunchModel
import RunModel

/// The directories that a node keeps of former instances, and the orders to delete them.
struct Leftovers: Sendable {
    /// The cluster that the agent works for; nil: it does not know yet.
    var cluster: String?
    /// Orders, with the revisions that last wrote them.
    var orders: [Deletion.Subject: Int64] = [:]
    /// The directories that were moved away for another launch of the same name.
    var moved: [KeptDirectory.ID: KeptDirectory] = [:]
    private var removing: Set<KeptDirectory.ID> = []
    /// When to retry after a failed removal.
    private(set) var removeAgainAt: BootTime?

    /// Whether a person has ordered the instance's directory to be deleted.
    func isDoomed(_ machine: InstanceMachine) -> Bool {
        machine.hasDirectory && isDoomed(machine.directory, isForeign: machine.isForeign)
    }

    private func isDoomed(_ id: KeptDirectory.ID, _ kept: KeptDirectory) -> Bool {
        isDoomed(id, isForeign: kept.cluster != nil && kept.cluster != cluster)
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
        let due = moved.filter { !removing.contains($0.key) && isDoomed($0.key, $0.value) }.keys.sorted()
        removing.formUnion(due)
        return due.map(Effect.remove)
    }

    mutating func removed(_ id: KeptDirectory.ID, _ succeeded: Bool, _ now: Now) {
        removing.remove(id)
        if succeeded { moved[id] = nil } else { removeAgainAt = now.boot + InstanceState.retryPause }
    }

    /// Returns the orders whose directories are all gone.
    func carriedOut(_ machines: some Collection<InstanceMachine>) -> [Deletion.Subject: Int64] {
        guard !orders.isEmpty else { return [:] }
        let left = machines.filter(isDoomed).map(\.directory) + moved.filter { isDoomed($0.key, $0.value) }.keys
        let assemblies = Set(left.map(\.instance.assembly))
        return orders.filter { subject, _ in
            switch subject {
            case .assembly(let name): !assemblies.contains(name)
            case .directory(let directory): !left.contains(directory)
            case .volume, .volumes, .retired: false
            }
        }
    }
}

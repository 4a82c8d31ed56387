import CloudModel
import LaunchModel

/// Compares a record with its cloud's list, and says whether the machine must stay.
extension Round {
    /// The cloud's word on one record.
    struct Survey {
        /// When the call for the newest list began.
        var listedAt: Int64?
        /// That list has every machine that was or will be made under this name.
        var isComplete = false
        /// The cloud has confirmed the end of each of them.
        var isGone = false
    }

    mutating func survey(_ machine: PoolMachine, _ known: inout MachineMemory, isAlive: Bool) -> Survey {
        guard let cloud = memory.clouds[machine.cloud], let listedAt = cloud.listedAt, let habits = cloud.habits else {
            return Survey()
        }
        let listed = cloud.listed[machine.name] ?? []
        if known.surveyedAt != listedAt {
            known.surveyedAt = listedAt
            for found in listed { known.note(found) }
        }
        if let id = machine.id, !known.goneIDs.contains(id), !known.found.contains(where: { $0.id == id }) {
            known.note(CloudMachine(id: id, name: machine.name, pool: machine.pool, state: .starting))
        }
        let visibleAt = known.createdBy.map { $0 + milliseconds(habits.listingDelaySeconds) } ?? .min
        let isComplete = listedAt >= visibleAt && !known.isCreating
        // A list may miss a machine, so only a question by its id proves that it is gone.
        if isComplete, !isAlive || known.found.count > 1 || machine.isLeaving {
            let missing = known.found.first { found in
                !listed.contains { $0.id == found.id } && known.lookedUpAt[found.id] ?? .min < listedAt
            }
            if let missing { call(.lookUp(id: missing.id), machine, &known) }
        }
        return Survey(listedAt: listedAt, isComplete: isComplete, isGone: isComplete && known.found.isEmpty)
    }

    /// Copies the cloud's facts into the record, and deletes the duplicates that a cloud without tokens has made.
    ///
    /// Any of them may become the node, so none is deleted before the node's address shows which one has.
    mutating func identify(_ machine: inout PoolMachine, _ known: inout MachineMemory, _ node: ClusterFacts.Node) {
        let matching = known.found.filter { $0.address != nil && $0.address == node.record?.address }
        let joined = node.isAlive && matching.count == 1 ? matching.first : nil
        guard let own = joined ?? known.found.first(where: { $0.id == machine.id }) ?? known.found.first else { return }
        let wasRecorded = machine.id == own.id
        machine.id = own.id
        machine.zone = own.zone ?? machine.zone
        machine.address = own.address ?? machine.address
        // A running machine loses its public address when the cluster's moves away from it.
        if own.publicAddress != nil || own.state == .running { machine.publicAddress = own.publicAddress }
        guard known.found.count > 1, !machine.isLeaving else { return }
        busyClouds.insert(machine.cloud)
        guard joined != nil, wasRecorded, machine.isUnverified != true, machine.state != .unclaimed else {
            machine.reason = PoolReason(.duplicates, machine: machine.name, names: known.found.map(\.id))
            return
        }
        delete(known.found.filter { $0.id != own.id }, of: machine, &known)
    }

    /// Asks for the deletion of the next of these, and again if the cloud still has it after a while.
    mutating func delete(_ doomed: [CloudMachine], of machine: PoolMachine, _ known: inout MachineMemory) {
        let next = doomed.first { found in
            guard let last = known.deletedAt[found.id] else { return true }
            return found.state != .deleting && now - last >= Limit.quietPoll
        }
        if let next { call(.delete(id: next.id), machine, &known) }
    }

    func isOrderedAway(_ machine: PoolMachine) -> Bool { records.orders[machine.name]?.kind == .delete }

    /// Returns why a machine must not be deleted; nil if it may. Every step of every removal asks this.
    ///
    /// - Parameter isGone: the cloud does not have it any more, so no disk can be lost.
    func hold(on machine: PoolMachine, isGone: Bool = false) -> PoolReason? {
        let node = cluster[machine.name]
        if let instance = node.instanceWithVolumes {
            return PoolReason(.volumeInUse, machine: machine.name, instance: instance)
        }
        let order = isOrderedAway(machine) ? records.orders[machine.name] : nil
        let volumes = node.volumes.subtracting(order?.lostVolumes ?? [])
        if !volumes.isEmpty {
            return PoolReason(.volumes, machine: machine.name, names: Array(volumes.sorted().prefix(8)))
        }
        if order != nil { return nil }
        if machine.holdsAccounts { return PoolReason(.founder, machine: machine.name) }
        if isGone { return nil }
        if !node.backups.isEmpty {
            return PoolReason(.backups, machine: machine.name, names: Array(node.backups.sorted().prefix(8)))
        }
        if machine.state == .unclaimed { return PoolReason(.unclaimed, machine: machine.name) }
        return machine.isUnverified == true ? PoolReason(.unverified, machine: machine.name) : nil
    }

    /// Whether the store would be left with fewer voters than it wants if this machine were retired now.
    func isNeededVoter(_ machine: PoolMachine) -> Bool {
        guard let seats else { return machine.template.mayVote }
        guard seats.members.contains(machine.name) else { return false }
        if seats.isRepairing || leavingMember ?? machine.name != machine.name { return true }
        let hasSuccessor = seats.idleProxies.contains { records.machines[$0]?.isLeaving != true }
        return seats.members.count <= seats.wanted && !hasSuccessor
    }
}

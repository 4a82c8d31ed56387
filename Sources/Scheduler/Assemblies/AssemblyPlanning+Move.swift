import LaunchModel

/// Moves instances off their nodes: by order, for a drain or a policy, or because the node is full or lost.
extension AssemblyPlanning {
    enum Departure {
        case ordered(MoveOrder)
        case remedy
        case drain
        /// A rule `together` or `apart` does not hold where the instance is.
        case misplaced
        /// The network that it shares is on another node.
        case networkElsewhere
        /// The run cannot start on a node whose disk is full.
        case noSpace(FullDisk)

        var order: MoveOrder? { if case .ordered(let order) = self { order } else { nil } }

        func reason(leaving node: String) -> Cause {
            switch self {
            case .ordered(let order):
                order.seed?.reason ?? order.deferral?.reason
                    ?? (order.withoutData ? Cause.moveOrderedWithoutData : Cause.moveOrdered)
            case .remedy: Cause.replacedByPolicy
            case .drain: Cause.nodeDrained(node: node)
            case .misplaced: Cause.ruledOut(node: node)
            case .networkElsewhere: Cause.networkElsewhere
            case .noSpace(let disk): disk.cause(on: node)
            }
        }
    }

    /// Returns why an instance must leave its node, if it must.
    func departure(of assigned: AssignedInstance) -> Departure? {
        // A copy never leaves its node. Its trial ends instead.
        guard !isCopy else { return nil }
        // A run that has ended follows only an order to undo a restore, because the restored data may be why it has ended.
        if let order = goal.wanted.moveOrder(for: assigned), !assigned.hasEnded || order.isUndoing {
            return .ordered(order)
        }
        guard !assigned.hasEnded else { return nil }
        guard nodes.alive.contains(assigned.node) || goal.wanted.state == .stopped else { return nil }
        if remedy(for: assigned)?.replace == true { return .remedy }
        if nodes.draining.contains(assigned.node) { return .drain }
        if let disk = fullDisk(blocking: assigned) { return .noSpace(disk) }
        if isApartFromNetwork(assigned) { return .networkElsewhere }
        return isMisplaced(assigned) ? .misplaced : nil
    }

    /// Returns the node's full disk if the agent has tried in vain to start the instance. A run that has started stays.
    func fullDisk(blocking assigned: AssignedInstance) -> FullDisk? {
        guard assigned.assignment.run, let report = assigned.report, report.state == .waiting, report.startedAt == nil
        else { return nil }
        return nodes.fullDisk(of: assigned.node)
    }

    private func isMisplaced(_ assigned: AssignedInstance) -> Bool {
        nodes.alive.contains(assigned.node)
            && placement.rulesOut(assigned.node, for: assigned.instance, in: goal.specification)
    }

    /// Moves an instance that must leave its node.
    ///
    /// - Returns: whether it has a node to go to, now or when its turn comes.
    mutating func depart(_ old: AssignedInstance, _ turn: inout Turn) -> Bool {
        guard let departure = departure(of: old) else { return false }
        if old.isUnreported, nodes.alive.contains(old.node) { return false }
        let (instance, reason) = (old.instance, departure.reason(leaving: old.node))
        if departure.order != nil, !hasFetchedBackups(for: instance) { return true }
        if departure.order?.node == old.node || awaitsReplay(old) {
            makeWayForSeed(old, because: reason)
            return true
        }
        let component = goal.wanted.state == .stopped ? old.component : turn.component
        let only = departure.order?.node ?? pin(of: old, component).flatMap { $0 == old.node ? nil : $0 }
        if departure.order?.deferral != nil {
            // The instance stays until it has a real order. Its refusal lets a pool make a machine.
            if case .failure(let refusal) = findNode(for: instance, component) {
                progress.blockers[instance] = Cause.cannotMove(because: [reason, refusal.cause])
            }
            return false
        }
        var primary: AssignedInstance?
        if case .drain = departure, old.component.hasVolumes {
            if handOverForDrain(old, &turn) { return true }
            if old.component.hasCopies, leavesCopies(on: old.node) { primary = original(for: instance, component) }
        }
        if primary == nil, let tie = tie(of: old, component, against: departure) {
            progress.blockers[instance] = progress.blockers[instance] ?? Cause.cannotMove(because: [reason, tie])
            return false
        }
        // Sharers start again only when all have left, so none waits for another before it leaves.
        if old.assignment.run, departure.order?.groupSince == nil,
            let other = goal.isOutdated(old) ? turn.awaited : old.isServing ? turn.missing : nil
        {
            progress.waits[instance] = Cause.waitsToMove(instance: instance, node: old.node, component: other)
            return false
        }
        if only == nil, let other = networkPartner(keeping: old) {
            let wait = Cause.waitsToMove(instance: instance, node: old.node, component: other.name)
            progress.waits[instance] = wait
            // A drain would otherwise wait for ever beside a partner that stays.
            if case .drain = departure, other.hasVolumes || progress.blockers[instance.sibling(in: other.name)] != nil {
                progress.blockers[instance] = wait
            }
            return false
        }
        // Two instances that break one rule would both move, and might break it again.
        if case .misplaced = departure, !old.wasWithdrawn, isAnotherOnItsWay(than: instance) {
            progress.waits[instance] = Cause.waitsForOtherMove(of: old)
            return false
        }
        switch findNode(for: instance, component, only: only) {
        case .failure(let refusal):
            progress.blockers[instance] = Cause.cannotMove(because: [reason, refusal.cause])
            return false
        case .success(let node):
            relocate(old, to: node, as: component, &turn, isUpdate: false, because: reason)
            if let primary, let new = roster[instance].last, new.node == node {
                startEmpty(new, from: old.node, after: primary)
            }
            return true
        }
    }

    private func tie(of old: AssignedInstance, _ component: ComponentSpecification, against departure: Departure)
        -> Cause?
    {
        if let pin = pin(of: old, component), departure.order?.withoutData != true,
            pin == old.node || pin != departure.order?.node ?? pin
        {
            return volumesStay(of: old.instance, on: pin)
        }
        if let node = departure.order?.node, nodes.draining.contains(node) { return Cause.nodeDrained(node: node) }
        // Without its network even a job cannot finish where it is.
        if isApartFromNetwork(old) { return nil }
        switch departure {
        case .drain, .misplaced, .noSpace: return component.isService ? nil : old.runsOnlyOnce
        case .ordered, .remedy, .networkElsewhere: return nil
        }
    }

    /// Whether another instance is moving. A move that ends in this round counts too, because the placement includes its old
    /// assignment until the next round.
    private func isAnotherOnItsWay(than instance: InstanceID) -> Bool {
        roster.assignedInstances.contains { other, held in
            other != instance
                && (view.assignments[other]?.count ?? 0 > 1
                    || held.contains { $0.token == 0 || $0.notes.isWithdrawn == true })
        }
    }

    /// Moves an instance whose nodes are all lost to another node.
    mutating func rescue(_ held: [AssignedInstance], _ turn: Turn) {
        guard let old = held.last, held.allSatisfy({ nodes.lost.contains($0.node) && !$0.hasEnded }), !nodes.isBraked,
            goal.wanted.moveOrder(for: old)?.deferral == nil, !awaitsReplay(old)
        else { return }
        let instance = old.instance
        let component = turn.awaited == nil ? turn.component : old.component
        var pin = pin(of: old, component)
        var primary: AssignedInstance?
        if pin == old.node, old.component.hasCopies, let patience = component.primary?.rebuildAfterMilliseconds {
            let isDue = draft.clocks.hasHeld(.lostCopy(instance, token: old.token), for: patience)
            primary = original(for: instance, component)
            if primary != nil { pin = nil }
            // A failover takes a while, and is no error.
            let mayFailOver = roster.runs(of: instance.component).contains {
                $0.instance != instance && nodes.alive.contains($0.node)
            }
            if !isDue, primary != nil || mayFailOver {
                progress.blockers[instance] =
                    primary == nil
                    ? Cause.awaitsSuccessor(of: old) : Cause.waitsToRebuild(of: old, milliseconds: patience)
                return
            }
        }
        guard pin != old.node, objectionToJoining(instance, component) == nil else {
            progress.refusals[instance] = Cause.lostWithVolumes(
                of: old, because: volumesStay(of: instance, on: old.node))
            return
        }
        let isAlone = old.component.onDisconnect == .stop || component.onDisconnect == .stop
        if isAlone, formerRun(of: instance, component) != nil { return }
        switch findNode(for: instance, component, only: pin) {
        case .failure(let refusal):
            progress.refusals[instance] = Cause.lostAndUnplaced(of: old, because: refusal.cause)
            if goal.isOutdated(old) { countAsUnplaced(instance, refusal.cause, turn) }
        case .success(let node):
            let new = create(instance, component, on: node, after: old)
            roster.change(new) { $0.assignment.run = old.assignment.run }
            roster.attach(to: instance) { $0.compares += held.map { .init(key: Keys.alive($0.node), modRevision: 0) } }
            // An instance that may run without the store keeps its first assignment until the replacement runs. Any
            // other loses it at once: the node's lease has expired, so the instance does not run there.
            let hasQuota = allowance.refusal(of: instance, running: component, beside: held.first) == nil
            let staysBehind = !isAlone && !component.hasVolumes && old.assignment.run && hasQuota
            for assigned in held.dropFirst(staysBehind ? 1 : 0) { remove(assigned, because: nil) }
            allowance.charge(instance, for: roster[instance])
            let event =
                staysBehind && held.count == 1
                ? Cause.rescuedBeside(instance: instance, node: node, from: old.node)
                : Cause.rescued(instance: instance, node: node, from: old.node)
            roster.emit(of: new, event)
            if let primary { startEmpty(new, from: old.node, after: primary) }
        }
    }
}

func volumesStay(of instance: InstanceID, on node: String) -> Cause {
    Cause.tiedToVolumes(instance: instance, node: node)
}

extension ComponentSpecification {
    /// Whether the component has routes or is updated start-first. It then counts as a service, even with `restart: never`.
    var isService: Bool { routes != nil || update?.order == .startFirst }

    /// Whether it is a service of Compose with a port or a health check. There, `restart: no` is the default and no choice.
    var isComposeServer: Bool {
        guard followsCompose, isJob != true else { return false }
        let exposed: [NetworkPort] = (container?.exposedPorts ?? []) + (container?.portsForRoutes ?? [])
        return health != nil || ports?.isEmpty == false || !exposed.isEmpty
    }
}

extension AssignedInstance {
    /// Whether the run serves as a server of Compose. A job may inherit a server's health check, but never passes it.
    var servesForCompose: Bool { component.isComposeServer && isServing }

    /// Says why a job is left to finish where it is; nil for any other run.
    var runsOnlyOnce: Cause? {
        if isScheduled { return Cause.runStays(of: self) }
        return assignment.run && component.restart.when == .never && !component.isService && !servesForCompose
            ? Cause.runsOnlyOnce(of: self) : nil
    }
}

extension Wanted {
    /// Returns a person's order to move this assignment, unless it is where the order wants it.
    func moveOrder(for assigned: AssignedInstance) -> MoveOrder? {
        guard let order = moves?["\(assigned.instance)"], order.token == assigned.token else { return nil }
        return order.node != assigned.node || order.seed != nil ? order : nil
    }
}

import CloudModel
import LaunchModel

/// Takes one machine through its states.
extension Round {
    mutating func advance(_ machine: inout PoolMachine, _ draft: inout Draft) {
        // A former leader's creation may still be on its way to the cloud.
        var known = memory.machines.removeValue(forKey: machine.name) ?? MachineMemory(createdBy: now + Limit.callGrace)
        defer { memory.machines[machine.name] = known }
        let node = cluster[machine.name]
        if known.state != machine.state {
            known.state = machine.state
            known.stateSince = now
            known.isRetired = false
            known.problem = nil
        }
        if known.isAlive != node.isAlive {
            known.isAlive = node.isAlive
            known.presenceSince = now
        }
        machine.reason = nil
        guard records.clouds[machine.cloud] != nil else {
            machine.reason = PoolReason(.noCloud, machine: machine.name, detail: machine.cloud)
            return
        }
        if node.isAlive, now - known.presenceSince >= Limit.verification, machine.state != .unclaimed {
            machine.isUnverified = nil
        }
        let survey = survey(machine, &known, isAlive: node.isAlive)
        identify(&machine, &known, node)
        if records.orders[machine.name]?.kind == .adopt { return adopt(&machine, node, &draft) }

        switch machine.state {
        case .requested: create(&machine, &known, survey, &draft)
        case .booting, .ready: watch(&machine, &known, node, survey, &draft)
        case .unclaimed: break
        case .draining: return drain(&machine, &known, node, survey)
        case .deleting: return finish(&machine, &known, survey, &draft)
        }
        guard !machine.isLeaving, !draft.removed.contains(machine.name) else { return }
        let isOrdered = isOrderedAway(machine)
        guard isOrdered || machine.failure != nil || machine.state == .unclaimed else { return }
        if let reason = hold(on: machine, isGone: survey.isGone && !node.isAlive) {
            machine.reason = reason
        } else {
            known.isAbandoned = true
            leave(&machine, isOrdered ? .ordered : .failed)
        }
    }

    func enter(_ state: PoolMachine.State, _ machine: inout PoolMachine) {
        machine.state = state
        machine.since = wall
    }

    func leave(_ machine: inout PoolMachine, _ why: PoolMachine.Leaving) {
        enter(.draining, &machine)
        machine.leaving = why
        machine.reason = nil
    }

    /// Gives up a machine that is only requested. Its record goes at once if no creation was ever called.
    func abandon(_ machine: inout PoolMachine, _ known: inout MachineMemory, _ draft: inout Draft) {
        known.isAbandoned = true
        if known.createdBy == nil, !known.wasTried {
            draft.removed.insert(machine.name)
            // It stays in the draft, and must not count there.
            machine.state = .deleting
        } else {
            leave(&machine, .surplus)
        }
    }

    private func adopt(_ machine: inout PoolMachine, _ node: ClusterFacts.Node, _ draft: inout Draft) {
        guard machine.state == .unclaimed else {
            draft.doneOrders.insert(machine.name)
            return
        }
        guard let pool = draft.pool, pool.cloud == machine.cloud else {
            machine.reason = PoolReason(.unclaimed, machine: machine.name)
            draft.doneOrders.insert(machine.name)
            return
        }
        // A cloud's list does not say what a machine was made from.
        machine.template = pool.template
        machine.reservation = node.record?.reservation
        enter(.booting, &machine)
        draft.doneOrders.insert(machine.name)
    }

    // MARK: Coming

    private mutating func create(
        _ machine: inout PoolMachine, _ known: inout MachineMemory, _ survey: Survey, _ draft: inout Draft
    ) {
        busyClouds.insert(machine.cloud)
        machine.reason = known.problem
        guard !known.isCalling else { return }
        // A cloud that honours tokens answers with the first machine for ever, even after its end.
        if !known.found.isEmpty || !known.goneIDs.isEmpty {
            machine.reason = nil
            return enter(.booting, &machine)
        }
        if machine.isUnverified == true {
            // The record comes from a restored snapshot, and its machine may have been created and deleted since. A name is
            // never used twice, so do not create the machine; give it up if the cloud does not have it.
            if survey.isGone { leave(&machine, .surplus) }
            return
        }
        guard !isOrderedAway(machine) else { return }
        if let error = known.refusal {
            if !known.isAbandoned { noteRefusal(error, of: machine, &draft) }
            abandon(&machine, &known, &draft)
            machine.leaving = .failed
            machine.failure = MachineFailure(machine: machine.name, kind: .refused, time: wall, error: error)
            return
        }
        if draft.pool == nil, records.revisions[CloudKeys.pool(draft.name)] != nil { return }
        guard let pool = draft.pool, !known.isAbandoned, !machine.isOutdated(in: pool),
            isStillWanted(machine, known, draft)
        else { return abandon(&machine, &known, &draft) }
        if let createdBy = known.createdBy {
            // The cloud may have it already, and not every cloud honours tokens.
            let delay = milliseconds(memory.clouds[machine.cloud]?.habits?.listingDelaySeconds ?? 0)
            guard survey.listedAt ?? .min >= createdBy + min(delay, Limit.longestDoubt) else { return }
        }
        guard now >= memory.pools[draft.name]?.pausedUntil ?? .min else { return }
        call(.create(machine, joinSeconds: pool.joinSeconds), machine, &known)
        known.isCreating = known.isCalling
        known.wasTried = known.wasTried || known.isCalling
    }

    /// Whether to go on creating a requested machine. If an earlier call may have created it, a pause or a drop in demand
    /// does not stop that, because finishing is quicker than proving that the machine does not exist.
    private func isStillWanted(_ machine: PoolMachine, _ known: MachineMemory, _ draft: Draft) -> Bool {
        guard let pool = draft.pool, draft.status.brakedAt != pool.generation else { return false }
        guard known.createdBy == nil, let refusals = memory.pools[draft.name] else { return true }
        if now < refusals.pausedUntil || refusals.fullUntil[zoneName(of: machine, draft)] != nil { return false }
        let isByDemand = machine.purpose.kind == .demand || machine.purpose.kind == .reserved
        return !isByDemand || forecast == nil || awaited.contains(machine.name)
    }

    /// Watches a machine that the cloud has made, until it joins, and then for ever.
    private mutating func watch(
        _ machine: inout PoolMachine, _ known: inout MachineMemory, _ node: ClusterFacts.Node, _ survey: Survey,
        _ draft: inout Draft
    ) {
        if node.isAlive {
            known.silentSince = nil
            known.console = nil
            machine.failure = nil
            guard machine.state == .booting else { return }
            guard known.isReleased else { return call(.release, machine, &known) }
            enter(.ready, &machine)
            draft.status.failures.removeAll { $0.kind == .neverJoined }
            return
        }
        guard machine.failure == nil else { return }
        busyClouds.insert(machine.cloud)
        let isBooting = machine.state == .booting && node.record == nil
        if draft.isCutOff { known.silentSince = nil } else if known.silentSince == nil { known.silentSince = now }
        // An older list says nothing about the reason for the node's absence.
        guard let listedAt = survey.listedAt, listedAt >= known.presenceSince else { return }
        let hasEnded = known.found.allSatisfy { $0.state != .starting && $0.state != .running }
        let kind: MachineFailure.Kind
        // An end with a fault is certain, so the next zone need not wait for the listing delay.
        if survey.isGone || (hasEnded && (!known.found.isEmpty || known.goneFault != nil)) {
            kind = isBooting ? .neverJoined : .died
        } else if isBooting {
            guard now - known.stateSince >= milliseconds(draft.pool?.joinSeconds ?? 900) else { return }
            kind = .neverJoined
        } else if let since = known.silentSince {
            guard now - since >= milliseconds(draft.pool?.lostSeconds ?? 300) else { return }
            kind = .lost
        } else {
            machine.reason = PoolReason(.networkCut, machine: machine.name)
            return
        }
        fail(&machine, &known, as: kind, &draft)
    }

    private mutating func fail(
        _ machine: inout PoolMachine, _ known: inout MachineMemory, as kind: MachineFailure.Kind, _ draft: inout Draft
    ) {
        let fault = known.found.lazy.compactMap(\.fault).first ?? known.goneFault
        var failure = MachineFailure(machine: machine.name, kind: kind, time: wall, error: fault)
        failure.created = machine.created
        // Some clouds accept every creation, and report a full zone or a quota as the machine's fault.
        if let fault, kind == .neverJoined, fault.kind == .capacity || fault.kind == .quota {
            noteRefusal(fault, of: machine, &draft)
            failure.kind = .refused
            machine.failure = failure
            return
        }
        if known.console == nil, let found = known.found.first { return call(.console(id: found.id), machine, &known) }
        failure.console = known.console?.isEmpty == false ? known.console : nil
        machine.failure = failure
        // A restored store does not know who has joined, and a removed pool needs no brake.
        guard machine.isUnverified != true, draft.pool != nil else { return }
        draft.status.failures.removeAll { $0.machine == failure.machine }
        draft.status.failures.append(failure)
    }

    // MARK: Going

    private mutating func drain(
        _ machine: inout PoolMachine, _ known: inout MachineMemory, _ node: ClusterFacts.Node, _ survey: Survey
    ) {
        let isOptional = machine.leaving == .idle || machine.leaving == .surplus
        var reason = hold(on: machine, isGone: survey.isGone && !node.isAlive)
        var returns = reason != nil && reason?.kind != .unverified
        if reason == nil, isNeededVoter(machine), !isOrderedAway(machine) || isSuccessorComing {
            reason = PoolReason(.neededVoter, machine: machine.name)
            returns = isOptional && seats?.isRepairing == false && leavingMember == machine.name
        }
        if let reason {
            machine.reason = reason
            guard returns, node.isAlive, !known.isCalling, !known.isRetired else { return }
            enter(.ready, &machine)
            machine.leaving = nil
            machine.failure = nil
        } else if let instance = node.instance {
            if now - known.stateSince >= Limit.slowDrain {
                machine.reason = PoolReason(.instancesStay, machine: machine.name, instance: instance)
            }
        } else if known.isRetired {
            enter(.deleting, &machine)
        } else if seats != nil {
            machine.reason = known.problem
            call(.retire(abandonsVolumes: !node.volumes.isEmpty), machine, &known)
        }
    }

    /// Whether a machine that may vote is on its way, so that an ordered deletion should wait for it.
    private var isSuccessorComing: Bool {
        guard let seats, !seats.isRepairing else { return true }
        return records.machines.values.contains { $0.counts && $0.template.mayVote && !seats.members.contains($0.name) }
    }

    private mutating func finish(
        _ machine: inout PoolMachine, _ known: inout MachineMemory, _ survey: Survey, _ draft: inout Draft
    ) {
        if let reason = hold(on: machine, isGone: survey.isGone) {
            machine.reason = reason
        } else if survey.isGone {
            draft.removed.insert(machine.name)
        } else {
            busyClouds.insert(machine.cloud)
            machine.reason = known.problem
            delete(known.found, of: machine, &known)
        }
    }
}

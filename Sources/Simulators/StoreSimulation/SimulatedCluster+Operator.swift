/// The operator's actions, from one look at the cluster to the next.
extension SimulatedCluster {
    func operatorTurn() {
        agenda.schedule(.operatorTurn, at: now + 50_000 + admin.random.below(300_000))
        guard !isRuined, !isBareQuorum else { return }
        shutDownRemovedMembers()
        setUpAddedMembers()
        makeSpace()
        admin.close(oracle.hasApplied)
        let alarms = oracle.alarms.count
        if alarms < admin.alarms { census.count(.spaceAlarmsDisarmed) }
        admin.alarms = alarms
        planRepairIfDue()
        guard let step = admin.steps.first else { return stopWaiting() }
        if isDone(step) {
            countChanges(step)
            admin.finishStep()
        } else if now >= admin.askAgainAt {
            ask(for: step)
        }
    }

    var operatorIsDone: Bool {
        admin.steps.isEmpty && damagedMembers.isEmpty && oracle.alarms.isEmpty && admin.departures.isEmpty
            && oracle.configuration.votersOutgoing.isEmpty
            && oracle.members.allSatisfy { place(of: $0.id) != nil }
            && ids.allSatisfy { !oracle.removedMembers.contains($0) }
    }

    // MARK: Changes of the members

    private func isDone(_ step: [MemberListChange]) -> Bool {
        let configuration = oracle.configuration
        guard configuration.votersOutgoing.isEmpty else { return false }
        return step.allSatisfy { change in
            switch change {
            case .add(let member): oracle.members.contains { $0.id == member.id }
            case .promote(let id): configuration.voters.contains(id)
            case .demote(let id): configuration.learners.contains(id)
            case .remove(let id): oracle.removedMembers.contains(id)
            case .update(let id, let urls): oracle.members.contains { $0.id == id && $0.peerURLs == urls }
            case .refusal: true
            }
        }
    }

    private func countChanges(_ step: [MemberListChange]) {
        if step.count > 1 { census.count(.jointChanges) }
        if admin.removesLeader { census.count(.leadersRemoved) }
        for change in step {
            switch change {
            case .add(let member):
                census.count(member.isLearner ? .learnersAdded : .votersAdded)
                if admin.replacements.contains(member.id) { census.count(.membersReplaced) }
            case .promote: census.count(.learnersPromoted)
            case .demote: census.count(.votersDemoted)
            case .remove: census.count(.membersRemoved)
            case .update, .refusal: break
            }
        }
    }

    private func ask(for step: [MemberListChange]) {
        let change = ConfChangeV2(changes: step.map(\.memberChange))
        let adds = step.contains { if case .add = $0 { true } else { false } }
        guard admin.timesAsked < 60, let after = try? oracle.configuration.applying(change), hasQuorum(after) else {
            return admin.giveUp()
        }
        admin.askAgainAt = now + 500_000 + admin.random.below(1_500_000)
        // A new member needs a machine.
        guard !adds || ids.contains(.none) else { return admin.departures.isEmpty ? admin.giveUp() : () }
        let running = lives.compactMap { $0 }
        if running.isEmpty { return }
        let life = admin.random.chance(perMille: 400) ? leader ?? running[0] : admin.random.pick(running)
        stopWaiting()
        admin.removesLeader = step.contains { $0 == .remove(leader?.id ?? .none) }
        let request = admin.newRequest()
        admin.asked(request, step)
        admin.awaited = (life.place, request)
        life.post(.membershipProposal(MembershipProposal(requestID: request, caller: trustedCaller, changes: step)))
    }

    /// As any client, the operator gives up at some time, and the member with it.
    private func stopWaiting() {
        guard let (place, request) = admin.awaited.take() else { return }
        lives[place]?.post(.withdrawn(request))
    }

    func answerOperator(_ request: RequestID, refusal: MembershipError?) {
        admin.close { $0 == request }
        guard let refusal else { return }
        census.count(.membershipChangesRefused)
        if refusal.isTransient { return }
        // An earlier request for this step may have succeeded and caused the refusal. So give up only if the step is not
        // done.
        if let step = admin.steps.first, !isDone(step) { admin.giveUp() }
    }

    // MARK: Plans

    /// One of the things that operators do, if nothing else is under way.
    func planMembershipChange(_ random: inout SimulationRandom) {
        let configuration = oracle.configuration
        guard admin.steps.isEmpty, configuration.votersOutgoing.isEmpty else { return }
        let voters = configuration.voters
        let victim = random.chance(perMille: 300) ? leader?.id ?? random.pick(voters) : random.pick(voters)
        if let removed = oracle.removedMembers.last, random.chance(perMille: 150) {
            // A mistake that has to be refused: no id is used twice.
            admin.steps = [[.add(Self.attributes(of: removed))]]
            return
        }
        if let learner = configuration.learners.first {
            admin.steps = [[random.chance(perMille: 500) ? .promote(learner) : .remove(learner)]]
            return
        }
        if random.chance(perMille: 80) {
            admin.steps = [[.update(victim, peerURLs: ["http://m\(victim)-\(now)"])]]
            return
        }
        let new = admin.newMember()
        let voter = MemberListChange.add(Self.attributes(of: new))
        let learner = Self.addLearner(new)
        let isSmall = voters.count < options.members
        switch random.below(isSmall ? 3 : voters.count > options.members ? 8 : 10) {
        case 0: admin.steps = [[voter]]
        case 1: admin.steps = [[learner], [.promote(new)]]
        case 2 where random.chance(perMille: 300):
            // The second learner is one too many.
            admin.steps = [[learner], [Self.addLearner(admin.newMember())]]
        case 2: admin.steps = [[learner], [.promote(new)], [.remove(victim)]]
        case 3: admin.steps = [[.remove(victim), voter]]
        case 4: admin.steps = [[.demote(victim), voter], [.remove(victim)]]
        case 5, 6: admin.steps = [[.remove(victim)]]
        case 7: admin.steps = [[.demote(victim)], [.promote(victim)]]
        default: admin.steps = [[voter]]
        }
        if voters.count > options.members, admin.steps == [[voter]] { admin.steps = [[.remove(victim)]] }
    }

    private static func addLearner(_ id: MemberID) -> MemberListChange {
        var member = attributes(of: id)
        member.isLearner = true
        return .add(member)
    }

    private var damagedMembers: [MemberID] {
        ids.indices.filter { staysDown[$0] && disks[$0].isDamaged && !oracle.removedMembers.contains(ids[$0]) }
            .map { ids[$0] }
    }

    /// A damaged member is removed, and another takes its place with an empty disk. Under its own id it would have forgotten
    /// how it voted.
    private func planRepairIfDue() {
        guard let damaged = damagedMembers.first else { return }
        let isPlanned = admin.steps.joined().contains(.remove(damaged))
        // A successor that is damaged too will never be ready for its promotion.
        let isHopeless = damagedMembers.contains { admin.steps.joined().contains(.promote($0)) }
        guard !isPlanned || isHopeless else { return }
        admin.giveUp()
        let new = admin.newMember()
        let voter = MemberListChange.add(Self.attributes(of: new))
        admin.replacements.append(new)
        if ids.contains(.none), oracle.configuration.learners.isEmpty, admin.random.chance(perMille: 400) {
            // Self-repair takes these steps.
            admin.steps = [[Self.addLearner(new)], [.promote(new)], [.remove(damaged)]]
            return
        }
        admin.steps =
            ids.contains(.none) && admin.random.chance(perMille: 300)
            ? [[.remove(damaged), voter]] : [[.remove(damaged)], [voter]]
    }

    // MARK: Machines

    private func shutDownRemovedMembers() {
        for place in ids.indices where oracle.removedMembers.contains(ids[place]) {
            if let departure = admin.departures.firstIndex(where: { $0.place == place }) {
                guard now >= admin.departures[departure].time, canDoWithout(ids[place]) else { continue }
                admin.departures.remove(at: departure)
                end(place, &admin.random)
                ids[place] = .none
                disks[place] = SimulatedDisk()
                staysDown[place] = false
            } else {
                // Most leave by themselves before they are shut down.
                admin.departures.append((place, now + admin.random.below(12 * swarm.electionTimeout)))
            }
        }
    }

    private func setUpAddedMembers() {
        for member in oracle.members where place(of: member.id) == nil {
            guard let place = ids.firstIndex(of: .none) else { return }
            ids[place] = member.id
            agenda.schedule(.start(place: place), at: now + admin.random.below(1_000_000))
        }
    }

    // MARK: Space

    /// The history is compacted, and when all have less than their quota, the alarms are disarmed.
    private func makeSpace() {
        // (While the state may be corrupt nothing can be compacted.)
        guard let alarm = oracle.alarms.last, admin.random.chance(perMille: 300),
            let life = leader ?? lives.compactMap({ $0 }).first
        else { return }
        let hasSpace =
            alarm.kind == .corrupt || swarm.quota == 0
            || lives.allSatisfy { $0.map { $0.apply.store.history.content.byteCount <= swarm.quota } ?? true }
        let command: StoreCommand =
            hasSpace
            ? .alarm(AlarmCommand(.deactivate, alarm))
            : .compact(CompactCommand(revision: min(oracle.revision, compactable)))
        history.circumstances.sent(command)
        let request = admin.newRequest()
        let proposal = Proposal(origin: life.id, requestID: request, caller: trustedCaller, command: .store(command))
        life.post(.proposal(ProposedEntry(requestID: request, payload: proposal.encoded())))
    }

    // MARK: Who can be done without

    /// The configurations whose majorities members may count, now or soon: a member that was cut off or is down has not
    /// applied the last change, and a requested change may be in some log.
    private var possibleConfigurations: [ConfState] {
        var found = [oracle.configuration]
        for member in oracle.members {
            guard let place = place(of: member.id) else { continue }
            let disk = disks[place]
            let known = lives[place]?.apply.applied ?? max(disk.state.applied, disk.log.hardState.commit)
            let configuration = oracle.configuration(at: known)
            // A member that is about to join knows no configuration.
            if known > .zero, !found.contains(configuration) { found.append(configuration) }
        }
        // Go through the open changes twice, because a change may fit only after a later one in the list.
        for (change, _) in admin.open + admin.open {
            // Skip a change that adds a removed member, because the cluster refuses to use an id again.
            if change.changes.contains(where: { $0.kind != .remove && oracle.removedMembers.contains($0.member) }) {
                continue
            }
            for configuration in found {
                guard let next = try? configuration.applying(change), !found.contains(next) else { continue }
                found.append(next)
            }
        }
        return found
    }

    /// Voters, now or soon, that have no machine yet.
    var votersToBeSetUp: [MemberID] {
        possibleConfigurations.flatMap { $0.voters }.filter { place(of: $0) == nil }
    }

    /// Whether a majority of sound members is left in whatever the configuration may be.
    func keepsQuorum(without lost: [MemberID]) -> Bool {
        possibleConfigurations.allSatisfy { hasQuorum($0, without: lost) }
    }

    /// Whether a removed member may go. Of two voters the last one needs the other's vote until it knows that it is alone.
    func canDoWithout(_ removed: MemberID) -> Bool { keepsQuorum(without: [removed]) }

    func mayHaveQuorum(without lost: [MemberID]) -> Bool {
        possibleConfigurations.contains { hasQuorum($0, without: lost) }
    }

    private func hasQuorum(_ configuration: ConfState, without lost: [MemberID] = []) -> Bool {
        let voters = JointQuorum(
            incoming: MajorityQuorum(configuration.voters), outgoing: MajorityQuorum(configuration.votersOutgoing))
        return voters.result { isSound($0) && !lost.contains($0) } == .won
    }

    private func isSound(_ member: MemberID) -> Bool {
        // A member that was just added is about to get a machine.
        guard let place = place(of: member) else { return !oracle.removedMembers.contains(member) }
        return !staysDown[place] && !disks[place].isDamaged
    }
}

import Certificates

/// Finds the next step from open to secure.
package struct SecuringPlanner: Sendable {
    package enum Step: Hashable, Sendable {
        case write(SecuringOrder)
        case advance(to: Stage)
        case updateMember(id: UInt64, peerURLs: [String])
        /// Replace all join URLs, and set ``SecuringOrder/hasFreshJoinURLs``.
        case replaceJoinURLs
        /// Seal all plain secrets, and set ``SecuringOrder/sealedRevision``.
        case seal
        /// The cluster gets past this by itself, or when a machine is back.
        case wait(SecuringBlocker)
        /// Only a person can remove these.
        case refuse([SecuringBlocker])
        case done
    }

    /// The machines that the person has agreed to.
    package let roles: [String: Machine.Role]
    package let leftOut: Set<String>
    private let workers: Set<String>

    /// Chooses the machines and their roles. An earlier run's choices hold, and the arguments add to them.
    package init(for survey: ClusterSurvey, workers: Set<String> = [], leavingOut: Set<String> = []) {
        let workers = workers.union(survey.order?.workers ?? [])
        self.workers = workers
        // A machine that is back takes part again.
        let running = survey.standbys.union(survey.members.map(\.name)).union(survey.nodes.filter(\.value.isAlive).keys)
        leftOut = leavingOut.union(survey.order?.leftOut.subtracting(running) ?? [])
        let names = survey.machines.subtracting(leftOut)
        roles = Dictionary(
            uniqueKeysWithValues: names.map { name in
                (name, workers.contains(name) ? .worker : survey.admitted[name]?.role ?? .voter)
            })
    }

    package func nextStep(_ survey: ClusterSurvey) -> Step {
        guard survey.stage != .secure else { return .done }
        let refusals = refusals(survey)
        guard refusals.isEmpty else { return .refuse(refusals) }
        var order = survey.order ?? SecuringOrder()
        order.workers = workers
        order.leftOut = leftOut
        guard order == survey.order else { return .write(order) }

        let silent = names(survey).filter { survey.progress[$0] == nil }
        guard silent.isEmpty else { return .wait(.silent(machines: silent)) }
        guard let stage = survey.stage else { return found(survey, order) }
        if let step = admit(survey, order) ?? give(.restart(stage), to: names(survey), survey, order) { return step }
        switch stage {
        case .admitted: return survey.hasCredentials ? .advance(to: .encrypted) : .wait(.noCredentials)
        case .encrypted: return close(survey)
        case .closed, .secure: return cleanUp(survey, order)
        }
    }

    /// Returns all that a person must change before the command can go on.
    package func refusals(_ survey: ClusterSurvey) -> [SecuringBlocker] {
        var found = refusalsOfMachines(survey)
        if survey.hasAlarm { found.append(.alarm) }
        if survey.stage == nil {
            if survey.hasLogins { found.append(.logins) }
            if survey.members.contains(where: { $0.peerURLs == $0.securePeerURLs }) { found.append(.peerTLS) }
        }
        guard survey.stage ?? .admitted < .closed else { return found }
        if survey.stage ?? .admitted < .encrypted {
            found += survey.missingPermissions.map(SecuringBlocker.missingPermission)
        }
        for (name, node) in survey.nodes.sorted(by: { $0.key < $1.key }) {
            let isAccountedFor = roles[name] != nil || survey.members.contains { $0.name == name }
            if isAccountedFor || node.instances.isEmpty { continue }
            if node.isAlive {
                found.append(survey.machines.contains(name) ? .isRunning(node: name) : .loneAgent(node: name))
            } else if !leftOut.contains(name) {
                found.append(.lostNode(name))
            }
        }
        return found
    }

    private func refusalsOfMachines(_ survey: ClusterSurvey) -> [SecuringBlocker] {
        let members = survey.members.map(\.name).filter { !$0.isEmpty }
        let known = survey.machines.union(survey.nodes.keys).union(survey.order?.workers ?? []).union(roles.keys)
        var found = workers.subtracting(known).sorted().map(SecuringBlocker.unknownMachine)
        for name in Set(members).sorted() {
            if members.count(where: { $0 == name }) > 1 { found.append(.duplicateName(name)) }
            if roles[name] == .worker || leftOut.contains(name) { found.append(.isMember(name)) }
        }
        let unlisted = survey.machines.subtracting(roles.keys).subtracting(leftOut)
        if !unlisted.isEmpty { found.append(.unlisted(machines: unlisted.sorted())) }
        for name in names(survey) {
            if let objection = survey.progress[name]?.objection { found.append(.objection(objection, machine: name)) }
        }
        // Anybody can write a record while the ports are open, and a voter's record brings the keyring.
        for (name, machine) in survey.admitted.sorted(by: { $0.key < $1.key }) {
            let isAsReported = survey.progress[name].map { $0.key.id == machine.id } ?? true
            let hasRole = roles[name].map { $0 == machine.role } ?? (survey.progress[name] != nil)
            if hasRole, isAsReported { continue }
            found.append(.stranger(name))
        }
        return found
    }

    /// Returns the machines in the order of their turns. Proxies go first, so that they dial TLS before members announce it.
    private func names(_ survey: ClusterSurvey) -> [String] {
        let members = Set(survey.members.map(\.name))
        let present = roles.keys.filter { name in
            members.contains(name) || survey.progress[name].map { !survey.revoked.contains($0.key.id) } ?? true
        }
        return present.sorted { (members.contains($0) ? 1 : 0, $0) < (members.contains($1) ? 1 : 0, $1) }
    }

    private func found(_ survey: ClusterSurvey, _ order: SecuringOrder) -> Step {
        // The founder may have its keyring already, and a second one must not be made.
        if let turn = order.turn, roles[turn.machine] != nil { return .wait(.turn(turn)) }
        guard let founder = survey.members.map(\.name).filter({ !$0.isEmpty }).min() else {
            return .wait(.membersChanging)
        }
        return give(Turn(founder, .found), survey, order)
    }

    private func admit(_ survey: ClusterSurvey, _ order: SecuringOrder) -> Step? {
        // Members go first, so that an admitted proxy meets only members that know its identity.
        let due = names(survey).reversed().filter { survey.progress[$0]?.stage == nil || survey.admitted[$0] == nil }
        if let turn = order.turn, turn.duty == .found, due.contains(turn.machine) { return .wait(.turn(turn)) }
        guard let name = due.first(where: { $0 == order.turn?.machine }) ?? due.first else { return nil }
        let sponsors = survey.members.filter { $0.answers && !due.contains($0.name) }.map(\.name)
        guard let sponsor = sponsors.min(), let role = roles[name] else { return .wait(.noSponsor) }
        // A worker's own labels do not count in a secure cluster, so it is admitted with those that it has.
        let labels = role == .worker ? survey.nodes[name]?.labels ?? [:] : [:]
        let terms = TicketTerms(role: role, labels: labels, isForOneUse: true)
        return give(Turn(name, .join(sponsor: sponsor, terms: terms)), survey, order)
    }

    /// Returns nil when all these machines have done the duty.
    private func give(_ duty: Turn.Duty, to machines: [String], _ survey: ClusterSurvey, _ order: SecuringOrder)
        -> Step?
    {
        let due = machines.filter { survey.progress[$0]?.hasDone(duty) != true }
        return (due.first { $0 == order.turn?.machine } ?? due.first).map { give(Turn($0, duty), survey, order) }
    }

    private func give(_ turn: Turn, _ survey: ClusterSurvey, _ order: SecuringOrder) -> Step {
        guard turn != order.turn else { return .wait(.turn(turn)) }
        if let last = order.turn, last.machine != turn.machine, names(survey).contains(last.machine),
            survey.progress[last.machine]?.hasDone(last.duty) != true
        {
            return .wait(.turn(last))
        }
        // Restart a machine only while all other members are well, so that two are never down at once.
        if let blocker = blockerOfMembers(survey, apartFrom: order.turn?.machine == turn.machine ? turn.machine : nil) {
            return .wait(blocker)
        }
        var next = order
        next.turn = turn
        return .write(next)
    }

    private func blockerOfMembers(_ survey: ClusterSurvey, apartFrom name: String? = nil) -> SecuringBlocker? {
        guard !survey.areMembersChanging else { return .membersChanging }
        let down = survey.members.filter { !$0.answers && $0.name != name }.map(\.name).sorted()
        return down.isEmpty ? nil : .membersDown(down)
    }

    private func close(_ survey: ClusterSurvey) -> Step {
        if let member = survey.members.first(where: { $0.peerURLs != $0.securePeerURLs }) {
            return blockerOfMembers(survey).map(Step.wait)
                ?? .updateMember(id: member.id, peerURLs: member.securePeerURLs)
        }
        // Old runs have no credentials, so they need the open ports until they are replaced.
        let runs = names(survey).flatMap { survey.nodes[$0]?.openRuns ?? [] }
        guard runs.isEmpty else { return .wait(.openRuns(runs.sorted())) }
        if let name = survey.engineWithoutCredentials { return .wait(.engineWithoutCredentials(name: name)) }
        return survey.hasCredentials ? .advance(to: .closed) : .wait(.noCredentials)
    }

    private func cleanUp(_ survey: ClusterSurvey, _ order: SecuringOrder) -> Step {
        guard order.hasFreshJoinURLs else { return .replaceJoinURLs }
        guard let revision = order.sealedRevision, survey.plainValues == 0 else { return .seal }
        let members = names(survey).filter { name in survey.members.contains { $0.name == name } }
        return give(.erase(revision: revision), to: members, survey, order)
            ?? blockerOfMembers(survey).map(Step.wait) ?? .advance(to: .secure)
    }
}

import CloudModel
import IngressModel
import LaunchModel
import PoolPlanning
import Scheduler

/// Finds the symptoms of nodes, the store, clouds and certificates. The assemblies must have been examined.
extension Examination {
    /// A node's incident lists this many assemblies of each organisation.
    static let mostAffected = 10

    mutating func examineCluster() {
        examineNodes()
        examinePaths()
        examineStore()
        examineOffsite()
        examinePools()
        examineCertificates()
    }

    private mutating func examineNodes() {
        // Include the machines that a pool has just recorded as dead. A pool may replace such a machine before the symptom
        // has lasted long enough to open an incident.
        let deaths = around.clouds.statuses.values.flatMap(\.failures).filter {
            ($0.kind == .died || $0.kind == .lost) && (0..<3 * unit).contains(age(of: $0.time))
        }.map(\.machine)
        for node in Set(view.nodes.keys).union(stranded.keys).union(deaths) where !isAlive(node) {
            var finding = Incident.Finding(.nodeLost, node, Cause.nodeDown(node: node, count: stranded[node] ?? 0))
            // Do not advise forgetting the node: that would not help the instances that wait for it. A node that is
            // forgotten already cannot be brought back.
            if stranded[node] != nil, affected[node] != nil {
                finding.steps =
                    (view.nodes[node] == nil ? [] : [NextStep(.restoreNode, node: node)]) + [NextStep(.explain)]
            }
            finding.affected = affected[node] ?? []
            add(Self.subject(ofNode: node), finding, deaths.contains(node) ? .immediate : patience(withLossOf: node))
            found[Self.subject(ofNode: node)]?.dependants = dependants[node] ?? []
            // An open incident about this node's ingress stays open, because the loss of the node has not fixed it.
            if view.nodes[node]?.value?.isDoor == true { add("door/\(node)", finding, .endless) }
        }
        for (node, stored) in view.nodes {
            guard let record = stored.value,
                let cause = record.fullDisk?.cause(on: node)
                    ?? record.fillingDisk.map({ Cause.diskFilling(node: node, $0) })
            else { continue }
            // A build or a pull fills a disk for a moment.
            let patience: Symptom.Patience = !isAlive(node) ? .endless : record.fullDisk == nil ? .slow : .brief
            add("disk/\(node)", Incident.Finding(.diskFilling, node, cause), patience)
        }
        for node in view.ingressNodes {
            guard var cause = view.doors[node]?.value?.problems?.first(where: { $0.kind == .doorFailed }) else {
                continue
            }
            // A worker has written the cause, so only its text is taken.
            cause = Cause.doorFailed(detail: cause.detail)
            cause.node = node
            let finding = Incident.Finding(.doorFailed, node, cause, steps: [NextStep(.readAgentLog, node: node)])
            add("door/\(node)", finding, node == maintainedNode ? .planned : .brief)
        }
    }

    func patience(withLossOf node: String) -> Symptom.Patience {
        let machine = around.clouds.machines[node]
        // Check for a failure before the drain. A pool also drains a failed machine, and that loss must not count as
        // planned.
        if machine?.failure != nil { return .brief }
        if node == maintainedNode { return .planned }
        guard view.drains.contains(node) || machine?.leaving != nil else { return .brief }
        return stranded[node] == nil ? .endless : .planned
    }

    private mutating func examineStore() {
        let store = around.store
        if store.quotaBytes > 0, store.usedBytes >= store.quotaBytes / 5 * 4 {
            let cause = Cause.storeNearQuota(used: store.usedBytes, capacity: store.quotaBytes)
            add("store/quota", Incident.Finding(.storeNearQuota, nil, cause), .brief)
        }
        let unfit = store.unfit
        let working = store.voters.count - unfit.count
        // A cluster that wants fewer than three voters has chosen to have none to spare.
        let lacksSpare = store.wantedVoters >= 3 && working <= store.voters.count / 2 + 1
        for voter in store.sick { addSickMember(voter, Cause.memberSick(node: voter), .brief) }
        for voter in store.cutOff { addSickMember(voter, Cause.memberCutOff(node: voter), .brief) }
        // A silent voter is sick if the agent of its machine is alive. Otherwise it is most likely dead.
        for voter in store.silent where isAlive(voter) || !lacksSpare && view.nodes[voter] == nil {
            addSickMember(voter, Cause.memberSilent(node: voter), isAlive(voter) ? .brief : .slow)
        }
        guard lacksSpare else { return }
        let cause = Cause.noSpareVoter(
            silent: unfit, count: working, total: max(store.voters.count, store.wantedVoters))
        let isExplained = unfit.contains {
            hasIncidentSoon(Self.subject(ofNode: $0)) || hasIncidentSoon("member/\($0)")
        }
        let isPlanned = maintainedNode != nil || unfit.contains(where: view.drains.contains)
        // Self-repair needs minutes to replace a voter.
        add(
            "store/voters", Incident.Finding(.noSpareVoter, nil, cause),
            isExplained ? .endless : isPlanned ? .planned : .slow)
    }

    private mutating func addSickMember(_ voter: String, _ cause: Cause, _ patience: Symptom.Patience) {
        let isOfLostNode = found[Self.subject(ofNode: voter)] != nil
        add(
            "member/\(voter)", Incident.Finding(.memberSick, voter, cause),
            isOfLostNode ? .endless : voter == maintainedNode ? .planned : patience)
    }

    private func hasIncidentSoon(_ subject: String) -> Bool { (found[subject]?.patience ?? .endless) <= .brief }

    private mutating func examineOffsite() {
        guard let status = around.offsite else { return }
        if let drill = status.drillVerdict, drill.outcome == .failed {
            let cause = Cause.drillFailed(of: nil, time: drill.endedAt, detail: drill.problem?.text)
            add("offsite/drill", Incident.Finding(.drillFailed, nil, cause), .immediate)
        }
        if let loss = status.loss {
            let cause = Cause.backupsLost(instance: nil, time: loss.newest)
            add(loss, under: "offsite/lost", Incident.Finding(.backupsLost, nil, cause))
        }
        if let failure = status.failure {
            let finding = Incident.Finding(.backupFailed, nil, Cause.offsiteFailed(node: status.node, detail: failure))
            return add("offsite", finding, maintainedNode == nil ? .brief : .planned)
        }
        guard let last = status.time else {
            return add(
                "offsite", Incident.Finding(.backupOverdue, nil, Cause.backupOverdue(instance: nil, time: now)),
                .planned)
        }
        let due = last.adding(seconds: Int64(Int32(clamping: status.everySeconds)))
        guard age(of: due) > Self.backupGraceUnits * unit else { return }
        add("offsite", Incident.Finding(.backupOverdue, nil, Cause.backupOverdue(instance: nil, time: due)), .slow)
    }

    private mutating func examinePools() {
        for (name, pool) in around.clouds.pools.inOrder {
            guard let reason = around.clouds.statuses[name]?.reason(of: pool) else { continue }
            if let error = reason.error, error.kind == .credentials || error.kind == .forbidden {
                let cause = Cause.cloudRefuses(name: pool.cloud, detail: error.description)
                add("cloud/\(pool.cloud)", Incident.Finding(.cloudCredentials, pool.cloud, cause), .brief)
            } else {
                let cause = Cause.poolBlocked(instance: nil, name: name, detail: reason.description)
                let isPassing = reason.kind == .zonesFull || reason.error?.isPassing == true
                add("pool/\(name)", Incident.Finding(.poolBlocked, name, cause), isPassing ? .slow : .brief)
            }
        }
    }

    private mutating func examineCertificates() {
        for (host, record) in around.hosts.hosts where record.unusedSince == nil {
            guard let (cause, patience) = certificateFault(of: host, record) else { continue }
            let organisation = record.organisation == PageGateway.owner ? nil : record.organisation
            let steps =
                cause.kind == .certificateExpiring && record.served?.source != .own
                ? [NextStep(.renewCertificate, name: host)] : cause.nextSteps
            let finding = Incident.Finding(.certificate, host, cause, steps: steps, organisation: organisation)
            add("certificate/\(record.organisation)/\(host)", finding, patience)
        }
    }

    private func certificateFault(of host: String, _ record: HostRecord) -> (Cause, Symptom.Patience)? {
        let problem = record.problem
        if let problem, [.certificateExpiring, .certificateExpired, .certificateMissing].contains(problem.kind) {
            return (problem, problem.kind == .certificateMissing ? .slow : .brief)
        }
        let failure = problem?.kind == .certificateFailed ? problem : nil
        guard let served = record.served, served.source == .acme else { return failure.map { ($0, .slow) } }
        // Report a late renewal only after a third of the time from `renewsAt` to the expiry has passed. Until then a retry
        // may succeed.
        guard age(of: served.renewsAt) > (served.notAfter.milliseconds - served.renewsAt.milliseconds) / 3 else {
            return nil
        }
        return (failure ?? Cause.certificateExpiring(name: host, time: served.notAfter), .slow)
    }
}

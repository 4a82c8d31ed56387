import EtcdClient
import LaunchModel
import PoolPlanning
import Scheduler

/// Finds the reasons of an ``Explanation`` in the store's records. It needs no engine, and reports only what they show.
struct Diagnosis {
    typealias Finding = Explanation.Finding

    /// A declared port of a running instance.
    struct Port: Sendable {
        var slot: Slot
        var name: String
        var host: String
        var number: Int
        /// Whether its run has just started.
        var isYoung: Bool

        func finding(_ failure: String) -> Finding {
            let address = Endpoints.Instance(instance: slot.instance, host: host, port: number).address
            let cause = Cause.portUnreachable(
                instance: slot.instance, node: slot.node, name: name, port: number, detail: "\(address) \(failure)")
            guard isYoung else { return Finding(.notReachable, cause) }
            return Finding(.waiting, Cause.notListeningYet(instance: slot.instance, node: slot.node, because: cause))
        }
    }

    /// Crashes are reported for this long, although the instance runs again.
    fileprivate static let recentMilliseconds: Int64 = 600_000
    /// A program gets this long to open its ports.
    private static let startMilliseconds: Int64 = 60_000
    private static let mostPaths = 10

    private let assembly: Assembly
    private let inventory: Inventory
    private let dryRun: DryRun
    private let remoteNode: String?
    private(set) var findings: [Finding] = []
    private(set) var ports: [Port] = []

    private var name: String { assembly.name }

    /// - Parameters:
    ///   - remoteNode: the inventory's ``Inventory/firstRemoteNode``, which takes a look at every node.
    ///   - ways: the broken network paths of the whole cluster.
    ///   - isKept: the findings are cached until a record changes, so a recent start does not excuse a broken path.
    init(
        _ assembly: Assembly, _ inventory: Inventory, _ dryRun: DryRun, _ forecast: MachineForecast,
        remoteNode: String?,
        ways: [PathFault], isKept: Bool = false
    ) {
        self.remoteNode = remoteNode
        self.assembly = assembly
        self.inventory = inventory
        self.dryRun = dryRun
        if assembly.wanted?.state ?? .running == .running, assembly.specification.complaint(named: name) == nil {
            examinePlacement()
            let instances = dryRun.view.assemblies[name]?.assignments.keys.sorted() ?? []
            for assigned in instances.flatMap(dryRun.assignedInstances) where !assigned.isCompleted {
                examine(assigned)
            }
            for (_, own) in (dryRun.view.assemblies[name]?.ownBackups ?? [:]).sorted(by: { $0.key < $1.key }) {
                if let cause = Cause.trouble(of: own, at: .now) { add(.failing, cause) }
            }
            examineNetwork(between: Set(instances.flatMap(dryRun.assignedInstances).map(\.node)))
            examine(ways, excusingStarts: !isKept)
        }
        examineRecord()
        examineLastRuns()
        findings = MachineOutlook(forecast.assemblies[name], in: inventory.cloud).amend(findings)
        findings += inventory.routeFindings(of: assembly) + inventory.engineFindings
    }

    private mutating func add(_ topic: Explanation.Topic, _ cause: Cause, steps: [NextStep]? = nil) {
        findings.append(Finding(topic, cause, steps: steps))
    }

    // MARK: The assembly

    private mutating func examineRecord() {
        let follow = [NextStep(.followEvents, assembly: name)]
        guard let record = assembly.record else {
            return add(.waiting, Cause.notSeenByEngine(name: name), steps: follow)
        }
        let explained = Set(findings.compactMap(\.instance))
        for (key, text) in (record.hindrances ?? [:]).sorted(by: { $0.key < $1.key }) {
            guard let instance = InstanceID(key), !explained.contains(instance),
                let blocker = Cause.of(text, stored: record.blockers?[key])
            else { continue }
            let isNamed = blocker.chain.contains { $0.instance == instance }
            let cause = isNamed ? blocker : Cause.blocked(instance: instance, because: blocker)
            let steps = cause.nextSteps
            findings.append(Finding(.waiting, cause, instance: instance, steps: steps.isEmpty ? follow : steps))
        }
        if findings.isEmpty, record.state != .running {
            let cause = Cause.inState(
                name: record.state.rawValue, names: [name], time: record.since,
                because: Cause.of(record.reason, stored: record.cause))
            let steps = assembly.isStopped ? [NextStep(.resume, assembly: name)] : cause.nextSteps + follow
            add(.state, cause, steps: steps)
        }
        if let note = assembly.specification.revision, note.cause == .failure {
            let cause = Cause.lastUpdateFailed(earlierRevision: note.restores ?? 1, because: note.failureCause)
            add(.rollout, cause, steps: [NextStep(.correctFile, assembly: name)])
        }
        if let rollout = Cause.of(record.rollout, stored: record.rolloutCause) {
            let cancel = assembly.canCancelUpdate ? [NextStep(.cancelUpdate, assembly: name)] : []
            add(.rollout, rollout, steps: follow + cancel)
        }
        for (policy, text) in (assembly.steering?.hindrances ?? [:]).sorted(by: { $0.key < $1.key }) {
            let cause = Cause.policyBlocked(policy: policy, name: assembly.steering?.told?[policy]?.last, detail: text)
            add(.policy, cause, steps: [NextStep(.inspectPolicy, assembly: name, name: policy)])
        }
    }

    /// Reports each scheduled job whose last run went wrong, until another has ended.
    private mutating func examineLastRuns() {
        for job in ScheduleList(assembly).items where !job.paused {
            guard let run = job.runs.last(where: { $0.endedAt != nil }),
                [.failed, .timedOut, .lost].contains(run.state),
                let cause = run.cause(for: InstanceID(assembly: name, component: job.component, index: 0))
            else { continue }
            add(.failing, cause, steps: cause.nextSteps + [NextStep(.wait)])
        }
    }

    // MARK: Its instances

    /// Asks the planner about the instances that have no live node.
    private mutating func examinePlacement() {
        let homeless = assembly.steered.withOpenRuns(of: assembly.record).instances.filter { instance in
            dryRun.assignedInstances(of: instance).allSatisfy { !isAlive($0.node) && !$0.hasEnded }
        }
        guard !homeless.isEmpty else { return }
        let planned = dryRun.findings(of: name)
        for instance in homeless {
            if let cause = planned.ruleRefusals[instance] {
                findings.append(Finding(.notPlaced, cause, instance: instance))
            }
            guard let refusal = planned.placementRefusals[instance] else { continue }
            let needs = assembly.steered.component(instance.component)?.requirements.resources
            let cause = Cause.notPlaced(
                instance: instance, needs: needs == Resources() ? nil : needs, because: refusal.cause)
            var finding = Finding(.notPlaced, cause, steps: planned.refusals[instance]?.nextSteps)
            finding.nodes = refusal.obstacles.mapValues(\.fact)
            finding.obstacles = refusal.obstacles
            findings.append(finding)
        }
    }

    private func isAlive(_ node: String) -> Bool { inventory.presences[node] != nil }

    private mutating func examineNetwork(between nodes: Set<String>) {
        let opensAllPorts = nodes.count > 1 && assembly.specification.components.contains { $0.networks != nil }
        for node in nodes.sorted() {
            if isPrivate(node), let cause = inventory.networkCause(of: node) {
                add(.notReachable, cause)
            } else if opensAllPorts, isAlive(node), let report = inventory.nodes[node]?.value.addresses,
                let cause = report.cause(on: node, towards: { nodes.contains($0) && isAlive($0) })
            {
                add(.notReachable, cause)
            }
        }
    }

    private mutating func examine(_ ways: [PathFault], excusingStarts: Bool) {
        // A private network that does not answer has a finding already. Its path fault is added only if it names an
        // obstacle.
        let own = ways.filter { [name, dryRun] in
            $0.concerns(name, in: dryRun.view) && ($0.hop != .overlay || $0.obstacle != nil)
        }
        for fault in own.prefix(Self.mostPaths) {
            let way = fault.result.way
            if excusingStarts, fault.isOfInstance,
                let run = way.instance.flatMap(dryRun.assignedInstances)?.first(where: { $0.token == way.token }),
                isYoung(run)
            {
                add(.waiting, Cause.notListeningYet(instance: run.instance, node: run.node, because: fault.cause))
            } else {
                add(.notReachable, fault.cause)
            }
        }
    }

    /// Whether a run may still be opening its ports. One with a health check has shown that it is ready.
    private func isYoung(_ assigned: AssignedInstance) -> Bool {
        guard assigned.component.health == nil, let report = assigned.latest else { return false }
        return Timestamp.now.milliseconds - (report.startedAt ?? report.since).milliseconds < Self.startMilliseconds
    }

    private func isPrivate(_ node: String) -> Bool {
        inventory.nodes[node]?.value.network?.settings.privateNetwork == .on
    }

    private mutating func examine(_ assigned: AssignedInstance) {
        let component = assigned.component
        guard isAlive(assigned.node) || assigned.latest?.isFinal == true else {
            let blocker = assembly.record?.blockers?["\(assigned.instance)"]
            let rebuild = blocker?.first(.waitsToRebuild) ?? blocker?.first(.awaitsSuccessor)
            let isTied = assigned.hasOnlyCopy(in: dryRun.view)
            let cause = rebuild ?? (isTied ? Cause.waitsForVolumes(of: assigned) : Cause.cutOff(of: assigned))
            let steps = dryRun.view.assemblies[assembly.name]?.steps(toRecover: assigned, cause, isAlive: isAlive)
            return add(.notReachable, cause, steps: steps ?? cause.nextSteps)
        }
        let backups = inventory.backupStatus(of: assigned.instance, component, on: assigned.node)
        for cause in inventory.laterWrites(beside: assigned) { add(.state, cause) }
        if let failure = backups?.trouble {
            add(.failing, Cause.backupFailed(of: assigned, name: failure.step, detail: failure.detail))
        }
        guard assigned.assignment.run else {
            let missing = component.prerequisites.filter { !isUp($0) }
            guard !missing.isEmpty else { return }
            let cause = Cause.waitsForComponent(of: assigned, names: missing)
            return add(.waiting, cause, steps: [NextStep(.followEvents, assembly: name)])
        }
        // Nothing waits for a scheduled run, so only its trouble is a finding.
        if assigned.isScheduled, assigned.latest?.state != .waiting, assigned.latest?.failures == nil { return }
        guard let report = assigned.latest else { return add(.waiting, Cause.notReported(of: assigned)) }
        if let fault = report.ownFault { add(.failing, Cause.reportsFault(of: assigned, detail: fault)) }
        for port in report.foreignPorts ?? [] { add(.notReachable, Cause.foreignListener(of: assigned, port: port)) }
        if let job = assigned.unfinishedJob {
            add(.waiting, job, steps: [NextStep(.wait), NextStep(.readLogs, instance: assigned.instance)])
        } else if report.state == .running {
            examineCrashes(assigned, report)
            examineAddress(assigned, report)
        } else if let answer = report.unhealthy {
            let cause = Cause.failsCheck(
                of: assigned, count: component.health?.threshold, milliseconds: component.health?.intervalMilliseconds,
                detail: answer)
            if report.foreignPorts == nil { add(.notHealthy, cause) }
        } else if report.wasOnlyInterrupted, report.state == .failed {
            let cause = Cause.hasFailed(of: assigned, count: report.restarts, detail: report.reason)
            add(.failing, cause, steps: [NextStep(.start, assembly: name)])
        } else if report.state == .failed || report.state == .waiting || report.failures ?? 0 > 0,
            !report.wasOnlyInterrupted
        {
            let detail = report.reason ?? report.lastEnd?.text
            if report.awaitsFirstStart {
                // The agent's reason names the obstacle. A log, if there is one, is of an earlier revision.
                let cause = Cause.starting(of: assigned, time: report.since, detail: detail, because: nil)
                return add(.failing, cause, steps: [NextStep(.update, assembly: name)])
            }
            let cause =
                report.state == .failed
                ? Cause.hasFailed(of: assigned, count: report.restarts, detail: detail)
                : Cause.failing(of: assigned, count: report.restarts, detail: detail)
            addEnd(cause, report)
        } else {
            let usual =
                component.health == nil
                ? Cause.notUpLongEnough(milliseconds: component.readyAfterMilliseconds) : Cause.checkPending
            let cause = Cause.starting(
                of: assigned, time: report.since, detail: report.reason, because: report.reason == nil ? usual : nil)
            let logs = report.pid == nil ? [] : [NextStep(.readLogs, instance: assigned.instance)]
            add(.waiting, cause, steps: [NextStep(.wait)] + logs)
        }
    }

    /// A run that dies soon after each start looks healthy between two crashes.
    private mutating func examineCrashes(_ assigned: AssignedInstance, _ report: Report) {
        guard !report.wasOnlyInterrupted else { return }
        let horizon = Timestamp(milliseconds: Timestamp.now.milliseconds - Self.recentMilliseconds)
        var times = report.crashes?.since(horizon).map(\.time) ?? []
        var count = times.count
        // An agent of release 0.2 reports only the last end, and a full list may have dropped some.
        if let end = report.lastEnd, end.time >= horizon, report.failures ?? 0 > 0 {
            if report.crashes == nil { times = [end.time] }
            if report.crashes == nil || count == Report.Crashes.mostKept { count = max(count, report.failures ?? 0) }
        }
        guard let last = times.last else { return }
        addEnd(Cause.recentCrashes(of: assigned, count: count, time: last, detail: report.lastEnd?.text), report)
    }

    /// Adds a finding about a run that has ended, with the end of its log.
    private mutating func addEnd(_ cause: Cause, _ report: Report) {
        var cause = cause
        if !report.hasLog { cause.lastLines = [] }
        var finding = Finding(.failing, cause)
        finding.lastLines = report.lastEnd?.lastLines
        findings.append(finding)
    }

    private func isUp(_ component: String) -> Bool {
        (0..<(assembly.steered.component(component)?.count ?? 0)).allSatisfy { index in
            dryRun.assignedInstances(of: InstanceID(assembly: name, component: component, index: index)).contains(
                where: \.isUp)
        }
    }

    private mutating func examineAddress(_ assigned: AssignedInstance, _ report: Report) {
        guard let host = inventory.nodes[assigned.node]?.value.address else { return }
        if isLoopback(host), let other = remoteNode {
            let cause = Cause.loopbackAddress(
                instance: assigned.instance, node: assigned.node, name: host, names: [other])
            return add(.notReachable, cause)
        }
        let slot = Slot(instance: assigned.instance, node: assigned.node)
        // A probe is a TCP connection, and exposed ports are open only to other components.
        let udp = assigned.component.ports?.filter { $0.isUDP == true }.map(\.name) ?? []
        // In a private network, only nodes reach a port whose number the agent has chosen.
        let closed =
            isPrivate(assigned.node)
            ? assigned.component.ports?.filter { ($0.number ?? $0.lowest) == nil }.map(\.name) ?? [] : []
        let probed = (report.ports ?? [:]).filter { NetworkPort($0.key) == nil && !(udp + closed).contains($0.key) }
        for (name, number) in probed.sorted(by: { $0.key < $1.key }) where (1...65_535).contains(number) {
            if report.foreignPorts?.contains(number) == true { continue }
            ports.append(Port(slot: slot, name: name, host: host, number: number, isYoung: isYoung(assigned)))
        }
    }
}

extension Report {
    /// Whether the agent still tries to start the program, which has not crashed in this revision.
    fileprivate var awaitsFirstStart: Bool {
        guard state != .failed, pid == nil else { return false }
        guard let lastEnd else { return true }
        let wasNotExecuted = startedAt == nil && lastEnd.code == nil && lastEnd.signal == nil
        let isEndOfEarlierRevision = crashes == nil && restarts == 0
        return wasNotExecuted || isEndOfEarlierRevision
    }
}

private func isLoopback(_ host: String) -> Bool { EtcdEndpoint(host: host, port: 0).isLoopback }

extension Inventory {
    /// The first node that could not reach another node's loopback address.
    var firstRemoteNode: String? { nodes.lazy.filter { !isLoopback($0.value.value.address) }.map(\.key).min() }

    /// The findings about the engine and its brake, which hold for all assemblies.
    public var engineFindings: [Explanation.Finding] {
        guard engineLeader != nil else { return [.init(.engine, Cause.noEngine)] }
        let brake = engineStatus?.value.brake.map { brake in
            let reason = Cause.of(brake.reason, stored: brake.cause)
            let cause = Cause.brakeHolds(names: brake.nodes, time: brake.since, because: reason)
            return Explanation.Finding(.brake, cause, steps: [NextStep(.restoreNode), NextStep(.forgetNode)])
        }
        return brake.map { [$0] } ?? []
    }
}

extension Report {
    /// Whether its one recent end was a loss of the run, as in a power cut. The program and its file are not at fault then.
    fileprivate var wasOnlyInterrupted: Bool {
        guard failures ?? 0 <= 1, let last = crashes?.latest.last, last.time == lastEnd?.time else { return false }
        let horizon = Timestamp(milliseconds: last.time.milliseconds - Diagnosis.recentMilliseconds)
        return last.code == nil && last.signal == nil && last.upMilliseconds != nil
            && crashes?.since(horizon).count == 1
    }
}

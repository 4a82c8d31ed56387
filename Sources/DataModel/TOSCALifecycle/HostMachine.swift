import LaunchRecords
import TOSCAModel

/// Decides what one run of a host's runner does. The caller asks ``next()``, saves ``journal``, publishes ``record``,
/// and performs the action.
public struct HostMachine: Sendable {
    /// A script with its inputs evaluated.
    public struct Call: Hashable, Sendable {
        /// `create of web`, `add_target of front.backend for web.1`.
        public var title: String
        public var node: String
        public var script: Script
        public var variables: [String: String] = [:]
        /// The inputs of a playbook, which keep their types.
        public var values: [String: Term] = [:]
        /// Whether the processes that it leaves are the node's service.
        public var isStart = false
    }

    public enum Action: Hashable, Sendable {
        /// Run the script, and report with ``finish(_:)``.
        case run(Call)
        /// End the processes that the node's scripts have left.
        case endProcesses(node: String)
        /// Wait for a change. The text says for what; nil if nothing is missing.
        case wait(String?)
        /// Wait for a change, but call ``stopWaiting(for:)`` after ``StopPatience/peerSeconds``.
        case waitForSources(node: String)
        case exit(Ending)
    }

    public enum Result: Hashable, Sendable {
        /// `typed` names the exported texts that are JSON.
        case succeeded(exported: [String: String], typed: Set<String> = [], leftProcesses: Bool)
        /// The text continues the call's title: `ended with exit code 3`.
        case failed(String)
    }

    public enum Ending: Hashable, Sendable {
        case stopped
        /// Another run follows at once, so the peers keep their links.
        case serviceDied(String)
        /// Another run may succeed.
        case startFailed(String)
        /// Another run would have to repeat a step, which only a person may decide.
        case stepFailed(String)
    }

    /// The reason for the script that is running.
    enum Purpose: Sendable {
        case step(HostPlan.Step)
        case link(index: Int, isNew: Bool)
        /// `stop`, `delete` or the removal of a link. Their failure holds nothing up.
        case undo
        case task(id: String)
    }

    public internal(set) var journal: Journal
    /// The last failure that did not end the run.
    public internal(set) var problem: String?
    /// The title of the script whose failure ends the run.
    public private(set) var failedScript: String?
    /// Whether every node has started and has its first links. It stays true while a node is configured again.
    public private(set) var isReady = false

    let plan: HostPlan
    let identity: HostRecord
    let directory: String
    /// nil until the store has answered.
    var peers: Peers?
    var running: (call: Call, purpose: Purpose)?
    /// The link whose removal is running. It has left the journal, but the other end must still wait for it.
    var unlinking: Journal.Link?
    var passed: Set<String> = []
    /// In the order of their starts.
    var started: [String] = []
    var withdrawn: Set<String> = []
    var ending: Ending?
    var workflow = WorkflowState()
    private let hostsRead: Set<String>
    private var impatient: Set<String> = []
    /// The nodes whose processes are to end next.
    var stopped: [String] = []

    static let cutOff = "was cut off, and may have done a part of its work"

    /// With an empty plan, the machine deletes every node of the journal.
    ///
    /// - Parameter attempt: a text that changes when a person wants failed steps tried again.
    public init(plan: HostPlan, journal: Journal, identity: HostRecord, directory: String, attempt: String) {
        (self.plan, self.journal, self.identity, self.directory) = (plan, journal, identity, directory)
        hostsRead = plan.hostsRead.subtracting([identity.instance.component])
        let names = Set(plan.steps.filter { $0.script != nil }.map(\.name))
        self.journal.entries = journal.entries.filter { names.contains($0.key) }
        self.journal.format = max(journal.format, plan.format)
        self.journal.workflow?.cutOff()
        if attempt != journal.attempt {
            (self.journal.attempt, self.journal.wasReady) = (attempt, false)
            self.journal.entries = self.journal.entries.filter { $0.value.failure == nil }
            self.journal.links.removeAll { $0.failure != nil }
        }
        if let failure = self.journal.links.compactMap(\.failure).first, !plan.steps.isEmpty { linkFailed(failure) }
    }

    /// The record for the other hosts.
    public var record: HostRecord {
        var record = identity
        record.values.merge(journal.values) { own, _ in own }
        for step in plan.steps where step.kind == .create {
            record.values[HostRecord.Key.state(step.node)] = .init(state(of: step.node))
            record.values[HostRecord.Key.id(step.node)] = .init("\(step.node)_\(identity.instance.index)")
        }
        (record.passed, record.withdrawn, record.isReady) = (passed, withdrawn, isReady && ending == nil)
        record.attempt = plan.activities == nil ? nil : journal.attempt
        for end in plan.ends where end.keepsLinks { record.links[end.name] = [] }
        for (index, link) in journal.links.enumerated() {
            if case .link(index, isNew: true)? = running?.purpose { continue }
            record.links[link.end.name, default: []].append(link.peer.id)
        }
        if let link = unlinking { record.links[link.end.name, default: []].append(link.peer.id) }
        return record
    }

    private func state(of node: String) -> String {
        if started.contains(node) { return "started" }
        if stopped.contains(node) { return "stopping" }
        if case .step(let step)? = running?.purpose, step.node == node {
            return step.kind == .create ? "creating" : step.kind == .start ? "starting" : "configuring"
        }
        let next = plan.steps.first { $0.node == node && !passed.contains($0.name) }
        return next?.kind == .create ? "initial" : next?.kind == .configure ? "created" : "configured"
    }

    // MARK: Events

    /// Takes the records of all instances of the assembly.
    public mutating func see(_ records: [HostRecord]) {
        let peers = Peers(records)
        self.peers = peers
        for host in hostsRead {
            guard let first = peers.first(of: host, preferring: journal.chosen[host]?.id) else { continue }
            journal.chosen[host] = first.withoutProgress
        }
    }

    /// Takes all that the store holds for the assembly's runners.
    public mutating func see(shared records: [SharedRecord]) {
        var hosts: [HostRecord] = []
        (workflow.order, workflow.progress) = (nil, [])
        for record in records {
            switch record {
            case .host(let host): hosts.append(host)
            case .order(let order): workflow.order = order
            case .progress(let progress): workflow.progress.append(progress)
            }
        }
        see(hosts)
    }

    /// Stops all nodes, the last one first.
    public mutating func stop() {
        guard ending == nil else { return }
        ending = .stopped
        withdrawn.formUnion(started)
    }

    /// Stops a node although other hosts are still linked to it.
    public mutating func stopWaiting(for node: String) { impatient.insert(node) }

    /// Ends the run, because the processes of a started node have ended by themselves.
    public mutating func serviceDied(of node: String, _ how: String) {
        guard ending == nil, started.contains(node), !withdrawn.contains(node), !paused.contains(node) else {
            return
        }
        ending = .serviceDied("the service of \(node) \(how)")
        // Its `stop` does not run: it would signal a pid that may be another process's by now.
        markStopped(node)
        for step in plan.steps where step.node == node && step.kind == .start {
            journal.entries[step.name]?.hasService = true
        }
    }

    /// Takes the result of the script that ``next()`` has asked for.
    public mutating func finish(_ result: Result) {
        guard let (call, purpose) = running else { return }
        (running, unlinking) = (nil, nil)
        var failure: String?
        var outputs: [String: String] = [:]
        var typed: Set<String> = []
        switch result {
        case .failed(let text): failure = "\(call.title) \(text)"
        case .succeeded(let exported, let typedNames, let leftProcesses):
            outputs = call.script.outputs.compactMapValues { exported[$0] }
            typed = Set(call.script.outputs.filter { typedNames.contains($0.value) }.keys)
            store(outputs, typed: typed)
            if call.isStart, leftProcesses { workflow.serving.insert(call.node) }
            if !leftProcesses, journal.entries[call.title]?.hasService == true {
                failure = "\(call.title) left no service running"
            }
        }
        let wasEnding = ending != nil
        defer { if !wasEnding, ending != nil { failedScript = call.title } }
        switch purpose {
        case .undo: problem = failure ?? problem
        case .task(let id): finishTask(id, failure: failure)
        case .link(let index, _):
            let kept = (journal.links[index].typed ?? []).subtracting(outputs.keys).union(typed)
            journal.links[index].typed = kept.isEmpty ? nil : kept
            journal.links[index].failure = failure
            journal.links[index].values.merge(outputs) { _, new in new }
            if let failure { linkFailed(failure) }
        case .step(let step):
            journal.entries[step.name]?.failure = failure
            guard let failure else { return pass(step) }
            ending = ending ?? (step.kind == .start ? .startFailed(failure) : .stepFailed(failure))
        }
    }

    /// A host that serves is not taken down for one link.
    private mutating func linkFailed(_ failure: String) {
        if journal.wasReady { problem = failure } else { ending = ending ?? .stepFailed(failure) }
    }

    // MARK: Decisions

    /// Returns the next action. No script may be running.
    public mutating func next() -> Action {
        while true { if let action = advance() { return action } }
    }

    /// Makes one transition; nil if it needs no action.
    private mutating func advance() -> Action? {
        if let node = stopped.popLast() { return .endProcesses(node: node) }
        followWorkflow()
        if let node = started.last(where: { ending != nil || withdrawn.contains($0) }) { return stop(node) }
        if let ending { return .exit(ending) }
        if let index = journal.links.lastIndex(where: isObsolete) { return unlink(index) }
        let nodes = Set(plan.steps.map(\.node))
        if let index = journal.created.lastIndex(where: { !nodes.contains($0.node) }) {
            let gone = journal.created.remove(at: index)
            return begin("delete of \(gone.node)", gone.delete, on: gone.node, for: .undo)
        }
        guard !plan.steps.isEmpty else {
            journal = Journal()
            return .exit(.stopped)
        }
        if passed.count == plan.steps.count, let index = plan.steps.firstIndex(where: isOutdated) {
            // Later nodes may be hosted on this one, so they stop too.
            withdrawn.formUnion(plan.steps[index...].map(\.node))
            passed.subtract(plan.steps[index...].map(\.name))
            return nil
        }
        if let index = journal.links.firstIndex(where: hasChanged) { return follow(index) }
        if let link = missingLink { return add(link) }
        if let step = plan.steps.first(where: { !passed.contains($0.name) }) { return perform(step) }
        if !journal.wasReady, let awaited = awaitedLink { return .wait(awaited) }
        (isReady, journal.wasReady) = (true, true)
        if let task = dueTask { return perform(task) }
        return .wait(nil)
    }

    private mutating func perform(_ step: HostPlan.Step) -> Action? {
        let entry = journal.entries[step.name].flatMap { step.script?.acts(like: $0.script) == true ? $0 : nil }
        if step.kind != .start, let failure = entry?.failure {
            ending = .stepFailed(failure)
            return nil
        }
        let isDone = step.kind != .start && entry != nil && !isOutdated(step)
        // Wait for other hosts' steps only until this host has been ready once. A service that has died restarts without
        // that wait, because the store may be unreachable.
        if !isDone, !journal.wasReady, let awaited = awaitedStep(before: step) { return .wait(awaited) }
        if !isDone, let missing = step.script.flatMap({ missingValue(for: $0) }) {
            return .wait("\(missing), for \(step.name)")
        }
        if step.kind == .create {
            let index = journal.created.firstIndex { $0.node == step.node } ?? journal.created.count
            if index == journal.created.count { journal.created.append(.init(node: step.node)) }
            journal.created[index].delete = plan.deletes[step.node]
        }
        guard !isDone, let script = step.script else {
            pass(step)
            return nil
        }
        // The later steps of the node build on this one.
        for later in plan.steps.drop(while: { $0.name != step.name }) where later.node == step.node {
            journal.entries[later.name] = nil
        }
        journal.entries[step.name] = Journal.Entry(
            script: script, failure: "\(step.name) \(Self.cutOff)",
            facts: step.kind == .create ? [:] : facts(of: script), hasService: entry?.hasService ?? false)
        return begin(step.name, script, on: step.node, for: .step(step))
    }

    private mutating func pass(_ step: HostPlan.Step) {
        passed.insert(step.name)
        guard step.kind == .start else { return }
        started.append(step.node)
        setState(nil, of: step.node)
        impatient.remove(step.node)
        if ending == .stopped { withdrawn.insert(step.node) } else { withdrawn.remove(step.node) }
    }

    private func awaitedStep(before step: HostPlan.Step) -> String? {
        for (host, names) in step.awaits.sorted(by: { $0.key < $1.key }) {
            let peer = peers?.first(of: host, preferring: journal.chosen[host]?.id)
            if let name = names.first(where: { peer?.hasPassed($0) != true }) { return "\(name) on \(host)" }
        }
        return nil
    }

    /// Whether a value that the step has read has changed since, and the hosts that the step waits for are ready.
    private func isOutdated(_ step: HostPlan.Step) -> Bool {
        guard let entry = journal.entries[step.name], !entry.facts.isEmpty else { return false }
        return facts(of: entry.script).contains { entry.facts[$0.key] ?? $0.value != $0.value }
            && plan.steps.allSatisfy { $0.node != step.node || awaitedStep(before: $0) == nil }
    }

    private mutating func stop(_ node: String) -> Action? {
        if withdrawn.contains(node) {
            if let index = journal.links.lastIndex(where: isObsolete) { return unlink(index) }
            if !impatient.contains(node), isStillUsed(node) { return .waitForSources(node: node) }
            if let index = journal.links.lastIndex(where: { $0.end.node == node }) { return unlink(index) }
        }
        let script = paused.contains(node) ? nil : plan.stops[node]
        markStopped(node)
        return begin("stop of \(node)", script, on: node, for: .undo)
    }

    private mutating func markStopped(_ node: String) {
        started.removeAll { $0 == node }
        stopped.append(node)
        workflow.paused.remove(node)
        workflow.serving.remove(node)
        setState(nil, of: node)
        passed.subtract(plan.steps.filter { $0.node == node && $0.kind == .start }.map(\.name))
    }

    /// Evaluates a script's inputs and asks for its run. Returns nil if there is no script, or if it has failed already.
    mutating func begin(
        _ title: String, _ script: Script?, on node: String, for purpose: Purpose, link: Journal.Link? = nil
    )
        -> Action?
    {
        guard let script else { return nil }
        var call = Call(title: title, node: node, script: script)
        if case .step(let step) = purpose { call.isStart = step.kind == .start }
        if case .task(let id) = purpose { call.isStart = plan.activities?[id]?.kind == .start }
        running = (call, purpose)
        do {
            let inputs = try inputs(of: script, link: link)
            if script.playbook == nil { call.variables = inputs.mapValues(\.text) } else { call.values = inputs }
        } catch {
            finish(.failed("did not run: \(error)"))
            return nil
        }
        call.variables["MEGAM_PEER"] = link?.peer.shortName
        return .run(call)
    }
}

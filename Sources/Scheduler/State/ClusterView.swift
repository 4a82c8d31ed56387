import CloudModel
import LaunchModel
import SecretRedaction

/// The engine's copy of the keys under `/megam/`.
///
/// It is filled by a read at one revision, by a watch from the next revision on, and by the engine's own commits as
/// soon as they are acknowledged. A change is ignored unless its revision is newer than the key's, so it does no harm
/// that the watch delivers those commits again.
public struct ClusterView: Sendable {
    public private(set) var nodes: [String: StoreEntry<NodeRecord>] = [:]
    /// The nodes whose agents are registered.
    public private(set) var alive: [String: StoreEntry<NodePresence>] = [:]
    public private(set) var assemblies: [String: AssemblyView] = [:]
    public private(set) var status: StoreEntry<EngineStatus>?
    /// The view contains all changes up to this revision.
    public private(set) var revision: Int64
    package private(set) var drains: Set<String> = []
    /// The drained nodes whose instances take their volumes along.
    package private(set) var drainsWithData: Set<String> = []
    package private(set) var rollout: StoreEntry<RollingMaintenance>?
    package private(set) var trials: [TrialID: StoreEntry<Trial>] = [:]
    /// The specifications that are being rehearsed.
    private(set) var trialRevisions: [TrialID: StoreEntry<AssemblySpecification>] = [:]
    package private(set) var gitSources: [GitSourceID: StoreEntry<GitSource>] = [:]
    package private(set) var gitStatuses: [GitSourceID: StoreEntry<GitStatus>] = [:]
    package private(set) var gitNudges: [GitSourceID: StoreEntry<GitNudge>] = [:]
    private(set) var offsite: StoreEntry<OffsiteStatus>?
    /// The nodes' own reports on their ingress, by node. ``ingressNodes`` says which of them count.
    package private(set) var doors: [String: StoreEntry<IngressStatus>] = [:]
    /// A dry run has no such reports, and waits for no ingress node.
    var hasIngressReports = true
    /// A dry run lacks the other assemblies and their secrets, and takes every binding to them as met.
    var hasPartners = true
    /// The stored secrets that are named like a binding to another assembly.
    private(set) var bindingSecrets: [SecretID: StoreEntry<SecretRecord>] = [:]
    /// By assembly.
    private(set) var hiddenSecrets: [String: StoreEntry<FormerSecrets>] = [:]
    /// The machines of pools that were asked for and have not joined yet.
    private(set) var comingMachines: Set<String> = []
    /// By organisation.
    package private(set) var rules: [String: StoreEntry<OrganisationRules>] = [:]
    /// By organisation. A view that is made for a dry run has none.
    private(set) var registries: [String: StoreEntry<RegistryLogins>] = [:]
    /// They come from other keys, by a watch of their own.
    package var admissions: Admissions {
        get { admitted }
        set {
            if newValue != admitted { changes.concernAll = true }
            admitted = newValue
        }
    }
    private var admitted = Admissions()
    /// The nodes whose agents can run the ingress.
    private(set) var possibleIngressNodes: Set<String> = []
    /// The instances that each node reports as live.
    package private(set) var liveRuns: [String: Set<InstanceID>] = [:]
    /// The requests to drain that have not ended, by node and id.
    package private(set) var drainRequests: [String: [String: StoreEntry<Request>]] = [:]
    /// The mod revisions of the requests that have ended, by id.
    package private(set) var endedRequests: [String: Int64] = [:]
    private var openRequests: [String: StoreEntry<Request>] = [:]

    /// The parts of the view that have changed since the planner last asked.
    package struct Changes: Sendable {
        package var assemblies: Set<String> = []
        package var nodes: Set<String> = []
        /// An ingress node or an organisation's rules have changed, or the view is new, which concerns every assembly.
        package var concernAll = true
    }
    private var changes = Changes()

    /// The latest of the engine's own commits that were acknowledged.
    private var committed: Int64 = 0
    /// The engine's commits up to this revision may be missing until the watch delivers them.
    private var forgotten: Int64 = 0

    /// The revision that last wrote each key, until the watch has passed it.
    private var revisions: [String: Int64] = [:]

    /// An empty store at a revision.
    public init(revision: Int64 = 0) { self.revision = revision }

    /// Makes a view of records that were read already, for a ``DryRun``.
    package init(
        revision: Int64, nodes: [String: StoreEntry<NodeRecord>], alive: [String: StoreEntry<NodePresence>],
        drains: Set<String>, assemblies: [String: AssemblyView], rules: [String: StoreEntry<OrganisationRules>] = [:]
    ) {
        self.rules = rules
        hasIngressReports = false
        hasPartners = false
        self.revision = revision
        self.nodes = nodes
        possibleIngressNodes = Set(nodes.filter { $0.value.value?.has(.doors) == true }.keys)
        self.alive = alive
        self.drains = drains
        self.assemblies = assemblies
    }

    /// Returns an assembly with only those records of workers that count.
    package func checkedAssembly(_ name: String) -> AssemblyView? { assemblies[name]?.checked(by: admissions) }

    /// Makes the next planner look at everything, as it does with a fresh read.
    mutating func markAllChanged() { changes.concernAll = true }

    /// Whether the view contains all of the engine's commits. If not, the watch will deliver the rest.
    public var isWhole: Bool { revision >= forgotten }

    /// Replaces the view by a fresh read. The read may lack the engine's latest commits, and the view is then not whole
    /// until the watch delivers them.
    public mutating func begin(with read: ClusterView) {
        let committed = committed
        let admissions = admissions
        self = read
        self.admissions = admissions
        self.committed = committed
        forgotten = committed
    }

    /// A change of a key.
    public enum Change: Sendable, Hashable {
        case put([UInt8], createRevision: Int64)
        case delete
    }

    /// Applies one change.
    public mutating func apply(_ key: String, _ change: Change, at modRevision: Int64) {
        guard modRevision > (revisions[key] ?? 0), let parsed = StoreKey(key) else { return }
        revisions[key] = modRevision
        let exists = change != .delete
        func stored<Value>() -> StoreEntry<Value>? {
            guard case .put(let json, let createRevision) = change else { return nil }
            return StoreEntry(json: json, createRevision: createRevision, modRevision: modRevision)
        }
        switch parsed {
        case .preflight(let node, let instance):
            changeAssembly(instance.assembly) { $0.preflights.set(instance, node, to: stored()) }
        case .formerAssignment(let node, let instance):
            changeAssembly(instance.assembly) { $0.formerAssignments.set(instance, node, to: stored()) }
        case .ownership(let name): changeAssembly(name) { $0.ownership = stored() }
        case .routes(let name): changeAssembly(name) { $0.routes = stored() }
        case .door(let node): changeIngressNode(node, to: stored())
        case .rules(let organisation):
            rules[organisation] = stored()
            changes.concernAll = true
        case .registries(let organisation):
            registries[organisation] = stored()
            changes.concernAll = true
        case .cloud(.machine, let name):
            let machine: StoreEntry<PoolMachine>? = stored()
            let isComing = [.requested, .booting].contains(machine?.value?.state)
            let wasEmpty = comingMachines.isEmpty
            if isComing { comingMachines.insert(name) } else { comingMachines.remove(name) }
            if comingMachines.isEmpty != wasEmpty { changes.concernAll = true }
        case .engineStatus: status = stored()
        case .node(let node):
            changeNode(node) { $0.nodes[node] = stored() }
        case .alive(let node):
            changeNode(node) { $0.alive[node] = stored() }
        case .drain(let node):
            let drain: StoreEntry<Drain>? = stored()
            if drain?.value?.withData == true { drainsWithData.insert(node) } else { drainsWithData.remove(node) }
            changeNode(node) { if exists { $0.drains.insert(node) } else { $0.drains.remove(node) } }
        case .other(.rollout): rollout = stored()
        case .other(.offsite): offsite = stored()
        case .other(.trial): if let id = TrialID(key: key) { trials[id] = stored() }
        case .other(.trialRevision): if let id = TrialID(key: key) { trialRevisions[id] = stored() }
        case .other(.drill): changeDrill(at: key, to: stored())
        case .other(.gitSource): if let id = GitSourceID(key: key) { gitSources[id] = stored() }
        case .other(.gitStatus): if let id = GitSourceID(key: key) { gitStatuses[id] = stored() }
        case .other(.gitNudge): if let id = GitSourceID(key: key) { gitNudges[id] = stored() }
        case .other(.secret):
            guard let id = SecretID(recordKey: key), ForeignComponent(id.name) != nil else { break }
            bindingSecrets[id] = stored()
            changes.assemblies.insert(id.assembly)
        case .other(.formerSecrets):
            guard let name = SecretIndex.assembly(ofKey: key) else { break }
            hiddenSecrets[name] = stored()
            // A megam of release 0.4 drops the shared values when it replaces a secret.
            changes.assemblies.insert(name)
        case .assignment(let node, let instance):
            changeAssembly(instance.assembly) { $0.assignments.set(instance, node, to: stored()) }
        case .kept(let node, let directory):
            changeAssembly(directory.instance.assembly) { $0.keepers.set(node, directory, isPresent: exists) }
        case .report(let node, let instance):
            let report: StoreEntry<Report>? = stored()
            liveRuns.set(node, instance, isPresent: report?.value?.state.isLive == true)
            changeAssembly(instance.assembly) { $0.reports.set(instance, node, to: report) }
        case .volume(let node, let id): changeAssembly(id.instance.assembly) { $0.volumes.set(id, node, to: stored()) }
        case .deletion(let node, let subject):
            guard let name = subject.assemblyOfVolumes else { break }
            changeAssembly(name) { $0.volumeOrders.set(subject, node, to: exists ? modRevision : nil) }
        case .specification(let name): changeAssembly(name) { ($0.specification, $0.supplied) = (stored(), [:]) }
        case .revision(let name, let number): changeAssembly(name) { $0.history.apply(change, to: number) }
        case .wanted(let name): changeAssembly(name) { $0.wanted = stored() }
        case .state(let name): changeAssembly(name) { $0.record = stored() }
        case .steering(let name): changeAssembly(name) { $0.steering = stored() }
        case .event(let name, let sequence):
            changeAssembly(name) { if exists { $0.events.insert(sequence) } else { $0.events.remove(sequence) } }
            if TrialID(ofAssembly: name) != nil { keepLastLines(of: stored(), sequence, in: name) }
        case .request(let id): changeRequest(id, to: stored())
        case .engineCandidate, .cluster, .refusal, .adoption, .hosts, .cloud, .other: break
        }
    }

    /// Applies a change of the authority's records.
    package mutating func apply(_ change: Admissions.Change) {
        switch change {
        case .all(let all): admissions = all
        case .role(let node, let role): changeNode(node) { $0.admitted.roles?[node] = role }
        }
    }

    /// Records that the watch has delivered all changes up to `revision`.
    public mutating func advance(to revision: Int64) {
        self.revision = max(self.revision, revision)
        revisions = revisions.filter { $0.value > revision }
    }

    /// Hands in the answer to a read that the planner asked for; nil if the key does not exist.
    public mutating func supply(_ json: [UInt8]?, for read: RevisionRead) {
        guard assemblies[read.assembly]?.specification?.modRevision == read.specification else { return }
        changeAssembly(read.assembly) {
            $0.supplied[read.number] = StoreEntry(json: json ?? [], createRevision: 0, modRevision: 0)
        }
    }

    /// Returns the changes since the last call.
    package mutating func collectChanges() -> Changes {
        defer { changes = Changes(concernAll: false) }
        return changes
    }

    /// Applies an acknowledged transaction of the engine, unless the watch has delivered it already.
    public mutating func apply(_ step: Step, at modRevision: Int64) {
        committed = max(committed, modRevision)
        guard modRevision > revision else { return }
        for put in step.puts {
            apply(put.key, .put(put.value, createRevision: createRevision(put.key) ?? modRevision), at: modRevision)
        }
        for span in step.deletes {
            for key in keys(in: span) { apply(key, .delete, at: modRevision) }
        }
    }

    /// Any assembly may be waiting for an ingress node.
    private mutating func changeNode(_ node: String, _ change: (inout ClusterView) -> Void) {
        change(&self)
        changes.nodes.insert(node)
        if possibleIngressNodes.remove(node) != nil { changes.concernAll = true }
        guard nodes[node]?.value?.has(.doors) == true else { return }
        possibleIngressNodes.insert(node)
        changes.concernAll = true
    }

    private mutating func changeAssembly(_ name: String, _ change: (inout AssemblyView) -> Void) {
        var assembly = assemblies[name] ?? AssemblyView()
        // Remove the dictionary's reference, so that the change does not copy the assembly.
        assemblies[name] = nil
        change(&assembly)
        if !assembly.isEmpty { assemblies[name] = assembly }
        changes.assemblies.insert(name)
    }

    /// No placement depends on a drill's result, so this marks nothing as changed.
    private mutating func changeDrill(at key: String, to status: StoreEntry<DrillStatus>?) {
        guard let name = KeyKind.match(key)?.names.first else { return }
        assemblies[name, default: AssemblyView()].drill = status
        if assemblies[name]?.isEmpty == true { assemblies[name] = nil }
    }

    private mutating func keepLastLines(of stored: StoreEntry<AssemblyEvent>?, _ sequence: Int, in name: String) {
        guard let event = stored?.value, let instance = event.cause?.instance, let lines = event.cause?.lastLines,
            !lines.isEmpty, sequence >= assemblies[name]?.loggedEnds[instance]?.sequence ?? 0
        else { return }
        assemblies[name]?.loggedEnds[instance] = LoggedEnd(sequence: sequence, time: event.time, lines: lines)
    }

    /// Stores an ingress node's report, and marks only the assemblies that may be waiting for it. Either their routes are
    /// newer than the node's old or new report, or the node has just finished its requests to one of their runs.
    private mutating func changeIngressNode(_ node: String, to status: StoreEntry<IngressStatus>?) {
        let lowest = min(doors[node]?.value?.revision ?? 0, status?.value?.revision ?? 0)
        let finished = Set(doors[node]?.value?.busyTokens ?? []).subtracting(status?.value?.busyTokens ?? [])
        doors[node] = status
        for (name, assembly) in assemblies {
            guard let routes = assembly.routes else { continue }
            let hasFinished =
                !finished.isEmpty
                && assembly.assignments.values.contains { $0.values.contains { finished.contains($0.createRevision) } }
            if routes.modRevision > lowest || hasFinished { changes.assemblies.insert(name) }
        }
    }

    /// An unreadable request is left alone, because a newer release may have written it.
    private mutating func changeRequest(_ id: String, to stored: StoreEntry<Request>?) {
        func file(_ entry: StoreEntry<Request>?, under request: Request) {
            openRequests[id] = entry
            if request.action == .drain {
                drainRequests.set(request.subject, id, to: entry)
            } else {
                changeAssembly(request.subject) { $0.requests[id] = entry }
            }
        }
        if let old = openRequests[id]?.value { file(nil, under: old) }
        endedRequests[id] = stored?.value?.state.isFinal == true ? stored?.modRevision : nil
        if let request = stored?.value, !request.state.isFinal { file(stored, under: request) }
    }

    // MARK: Keys

    /// Returns nil if the key does not exist or the view does not keep its revision, as for events, which are written
    /// once.
    private func createRevision(_ key: String) -> Int64? {
        switch StoreKey(key) {
        case .engineStatus: status?.createRevision
        case .node(let node): nodes[node]?.createRevision
        case .alive(let node): alive[node]?.createRevision
        case .assignment(let node, let instance):
            assemblies[instance.assembly]?.assignments[instance]?[node]?.createRevision
        case .report(let node, let instance): assemblies[instance.assembly]?.reports[instance]?[node]?.createRevision
        case .specification(let name): assemblies[name]?.specification?.createRevision
        case .wanted(let name): assemblies[name]?.wanted?.createRevision
        case .state(let name): assemblies[name]?.record?.createRevision
        case .steering(let name): assemblies[name]?.steering?.createRevision
        case .request(let id): openRequests[id]?.createRevision
        case .ownership(let name): assemblies[name]?.ownership?.createRevision
        case .other(.trial): TrialID(key: key).flatMap { trials[$0]?.createRevision }
        case .other(.drill): KeyKind.match(key)?.names.first.flatMap { assemblies[$0]?.drill?.createRevision }
        default: nil
        }
    }

    private func keys(in span: Step.Span) -> [String] {
        switch span {
        case .key(let key): return [key]
        case .application, .bindings: return []
        case .events(let name, let range):
            return (assemblies[name]?.events ?? []).filter(range.contains).map { Keys.event(name, $0) }
        case .assembly(let name):
            guard let assembly = assemblies[name] else { return [] }
            return [Keys.specification(name), Keys.wanted(name), Keys.state(name)].filter { createRevision($0) != nil }
                + assembly.events.map { Keys.event(name, $0) }
        }
    }
}

extension Deletion.Subject {
    /// The assembly whose volumes the order is about; nil for an order about directories.
    fileprivate var assemblyOfVolumes: String? {
        switch self {
        case .volume(let id): id.instance.assembly
        case .volumes(let assembly): assembly
        case .assembly, .directory, .retired: nil
        }
    }
}

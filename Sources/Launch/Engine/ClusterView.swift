import LaunchModel

/// A key from the store: its revisions, and its value or the reason why that cannot be read.
public struct Stored<Value: Record>: Sendable, Hashable {
    public var value: Value?
    /// Why there is no value.
    public var complaint: String?
    public var createRevision: Int64
    public var modRevision: Int64

    init(json: [UInt8], createRevision: Int64, modRevision: Int64) {
        self.createRevision = createRevision
        self.modRevision = modRevision
        do { value = try Value(json: json) } catch { complaint = error.description }
    }
}

/// All keys that concern one assembly.
public struct AssemblyView: Sendable, Hashable {
    public var specification: Stored<AssemblySpecification>?
    public var wanted: Stored<Wanted>?
    public var record: Stored<AssemblyRecord>?
    /// Sequence numbers of the events that are kept.
    public var events: Set<Int> = []
    /// The assignments, by instance and node.
    public var assignments: [InstanceID: [String: Stored<Assignment>]] = [:]
    public var reports: [InstanceID: [String: Stored<Report>]] = [:]
    /// The directories of this assembly that each node keeps.
    public var keepers: [String: Set<KeptDirectory.ID>] = [:]

    /// Returns a node's report on an instance; nil unless it is about the current assignment.
    func report(of instance: InstanceID, on node: String) -> Report? {
        guard let stored = reports[instance]?[node]?.value,
            stored.token == assignments[instance]?[node]?.createRevision
        else { return nil }
        return stored
    }

    var isEmpty: Bool {
        specification == nil && wanted == nil && record == nil && events.isEmpty && assignments.isEmpty
            && reports.isEmpty && keepers.isEmpty
    }
}

/// The engine's copy of the keys under `/megam/`.
///
/// It is filled by a read at one revision, by a watch from the next revision on, and by the engine's own commits as
/// soon as they are acknowledged. A change is ignored unless its revision is newer than the key's, so it does no harm
/// that the watch delivers those commits again.
public struct ClusterView: Sendable {
    public private(set) var nodes: [String: Stored<NodeRecord>] = [:]
    /// The nodes whose agents are registered.
    public private(set) var alive: [String: Stored<NodePresence>] = [:]
    public private(set) var assemblies: [String: AssemblyView] = [:]
    public private(set) var status: Stored<EngineStatus>?
    /// The view contains all changes up to this revision.
    public private(set) var revision: Int64

    /// The latest of the engine's own commits that were acknowledged.
    private var committed: Int64 = 0
    /// The engine's commits up to this revision may be missing until the watch delivers them.
    private var forgotten: Int64 = 0

    /// The revision that last wrote each key. A deleted key stays here until the watch has passed its deletion.
    private var revisions: [String: Int64] = [:]
    private var buried: [String] = []

    /// An empty store at a revision.
    public init(revision: Int64 = 0) { self.revision = revision }

    /// Whether the view contains all of the engine's commits. If not, the watch will deliver the rest.
    public var isWhole: Bool { revision >= forgotten }

    /// Replaces the view by a fresh read. The read may lack the engine's latest commits, and the view is then not whole
    /// until the watch delivers them.
    public mutating func begin(with read: ClusterView) {
        let committed = committed
        self = read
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
        guard modRevision > (revisions[key] ?? 0), let parsed = ParsedKey(key: Array(key.utf8)) else { return }
        revisions[key] = modRevision
        if change == .delete { buried.append(key) }
        switch parsed {
        case .engineCandidate, .cluster, .refusal, .adoption, .deletion: break
        case .revision, .steering, .volume, .drain, .request: break
        case .engineStatus: status = Self.stored(change, modRevision)
        case .node(let node): nodes[node] = Self.stored(change, modRevision)
        case .alive(let node): alive[node] = Self.stored(change, modRevision)
        case .assignment(let node, let instance):
            changeAssembly(instance.assembly) {
                $0.assignments[instance, default: [:]][node] = Self.stored(change, modRevision)
                if $0.assignments[instance]?.isEmpty == true { $0.assignments[instance] = nil }
            }
        case .kept(let node, let directory):
            changeAssembly(directory.instance.assembly) {
                if change == .delete {
                    $0.keepers[node]?.remove(directory)
                } else {
                    $0.keepers[node, default: []].insert(directory)
                }
                if $0.keepers[node]?.isEmpty == true { $0.keepers[node] = nil }
            }
        case .report(let node, let instance):
            changeAssembly(instance.assembly) {
                $0.reports[instance, default: [:]][node] = Self.stored(change, modRevision)
                if $0.reports[instance]?.isEmpty == true { $0.reports[instance] = nil }
            }
        case .specification(let name): changeAssembly(name) { $0.specification = Self.stored(change, modRevision) }
        case .wanted(let name): changeAssembly(name) { $0.wanted = Self.stored(change, modRevision) }
        case .state(let name): changeAssembly(name) { $0.record = Self.stored(change, modRevision) }
        case .event(let name, let sequence):
            changeAssembly(name) {
                if change == .delete { $0.events.remove(sequence) } else { $0.events.insert(sequence) }
            }
        }
    }

    /// Records that the watch has delivered all changes up to `revision`.
    public mutating func advance(to revision: Int64) {
        self.revision = max(self.revision, revision)
        let told = buried.filter { (revisions[$0] ?? 0) <= self.revision }
        guard !told.isEmpty else { return }
        // A deleted key may have been written again since.
        for key in told where !holds(key) { revisions[key] = nil }
        buried.removeAll { (revisions[$0] ?? 0) <= self.revision }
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

    private mutating func changeAssembly(_ name: String, _ change: (inout AssemblyView) -> Void) {
        var assembly = assemblies[name] ?? AssemblyView()
        // Remove the dictionary's reference, so that the change does not copy the assembly.
        assemblies[name] = nil
        change(&assembly)
        if !assembly.isEmpty { assemblies[name] = assembly }
    }

    private static func stored<Value>(_ change: Change, _ modRevision: Int64) -> Stored<Value>? {
        guard case .put(let json, let createRevision) = change else { return nil }
        return Stored(json: json, createRevision: createRevision, modRevision: modRevision)
    }

    // MARK: Keys

    private func holds(_ key: String) -> Bool {
        guard let parsed = ParsedKey(key: Array(key.utf8)) else { return false }
        if case .event(let name, let sequence) = parsed { return assemblies[name]?.events.contains(sequence) ?? false }
        if case .kept(let node, let directory) = parsed {
            return assemblies[directory.instance.assembly]?.keepers[node]?.contains(directory) ?? false
        }
        return createRevision(key) != nil
    }

    /// Returns nil if the key does not exist or the view does not keep its revision, as for events, which are written
    /// once.
    private func createRevision(_ key: String) -> Int64? {
        switch ParsedKey(key: Array(key.utf8)) {
        case .engineStatus: status?.createRevision
        case .node(let node): nodes[node]?.createRevision
        case .alive(let node): alive[node]?.createRevision
        case .assignment(let node, let instance):
            assemblies[instance.assembly]?.assignments[instance]?[node]?.createRevision
        case .report(let node, let instance): assemblies[instance.assembly]?.reports[instance]?[node]?.createRevision
        case .specification(let name): assemblies[name]?.specification?.createRevision
        case .wanted(let name): assemblies[name]?.wanted?.createRevision
        case .state(let name): assemblies[name]?.record?.createRevision
        case .engineCandidate, .event, .cluster, .refusal, .adoption, .deletion, .kept, nil: nil
        case .revision, .steering, .volume, .drain, .request: nil
        }
    }

    private func keys(in span: Step.Span) -> [String] {
        switch span {
        case .key(let key): return [key]
        case .events(let name, let range):
            return (assemblies[name]?.events ?? []).filter(range.contains).map { Keys.event(name, $0) }
        case .assembly(let name):
            guard let assembly = assemblies[name] else { return [] }
            return [Keys.specification(name), Keys.wanted(name), Keys.state(name)].filter { createRevision($0) != nil }
                + assembly.events.map { Keys.event(name, $0) }
        }
    }
}

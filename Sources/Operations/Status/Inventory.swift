import EtcdClient
import IngressModel
import LaunchModel
import PoolPlanning
import Scheduler

/// Where an instance is, or was.
public struct Slot: Codable, Hashable, Comparable, Sendable {
    public var instance: InstanceID
    public var node: String

    public init(instance: InstanceID, node: String) {
        self.instance = instance
        self.node = node
    }

    public static func < (a: Self, b: Self) -> Bool { (a.instance, a.node) < (b.instance, b.node) }
}

/// The records that were read from the store, grouped by kind.
public struct Inventory: Sendable {
    public var revision: Int64 = 0
    public var specifications: [String: Stored<AssemblySpecification>] = [:]
    /// By assembly, where one is recorded.
    public var organisations: [String: String] = [:]
    /// By the name of a trial copy.
    public var marks: [String: TrialMark] = [:]
    public var wanted: [String: Stored<Wanted>] = [:]
    public var states: [String: Stored<AssemblyRecord>] = [:]
    public var steerings: [String: Stored<Steering>] = [:]
    public var revisions: [String: [Int: Stored<AssemblySpecification>]] = [:]
    public var requests: [String: Stored<Request>] = [:]
    public var events: [String: [Int: AssemblyEvent]] = [:]
    public var nodes: [String: Stored<NodeRecord>] = [:]
    public var presences: [String: NodePresence] = [:]
    public var assignments: [Slot: Stored<Assignment>] = [:]
    /// The newest of each component, by assembly. Its instances share it.
    private var components: [String: [String: Boxed<ComponentSpecification>]] = [:]
    public var reports: [Slot: Report] = [:]
    public var engineStatus: Stored<EngineStatus>?
    private var engineCandidates: [[UInt8]: KeyValue] = [:]
    /// The oldest key of the engines' election, which is the leader's.
    public var engineLeader: KeyValue? { engineCandidates.values.min { $0.createRevision < $1.createRevision } }
    /// The names of the engines that lead or stand by.
    package var engines: Set<String> { Set(engineCandidates.values.map(\.valueText)) }
    public var cluster: ClusterIdentity?
    /// By node.
    public var refusals: [String: NodeRefusal] = [:]
    public var kept: [String: [KeptDirectory.ID: KeptDirectory]] = [:]
    public var volumes: [String: [VolumeRecord.ID: VolumeRecord]] = [:]
    public var drains: [String: Drain] = [:]
    public var deletions: [String: Set<Deletion.Subject>] = [:]
    /// By organisation.
    public var rules: [String: Stored<OrganisationRules>] = [:]
    package var cloud = CloudView()
    package var hosts = HostState()
    /// The ingress nodes' reports, by node.
    package var doors: [String: IngressStatus] = [:]
    var formerAssignments: [Slot: FormerAssignment] = [:]
    /// The revisions that created the reports, volumes and kept directories, by key.
    var createRevisions: [String: Int64] = [:]
    /// ``checked(by:tokens:)`` sets these two. The keys are those of volumes and directories that do not count.
    package internal(set) var admissions = Admissions()
    var foreignKeys: Set<String> = []
    /// A sentence for each value that cannot be read.
    public var complaints: [String] = []

    public init() {}

    /// Decodes keys and adds their records. Keys that are not the platform's are ignored.
    public mutating func add(_ kvs: [KeyValue]) {
        for kv in kvs {
            do throws(RecordError) { try add(kv) } catch { complaints.append("\(kv.keyText): \(error)") }
        }
    }

    private mutating func add(_ kv: KeyValue) throws(RecordError) {
        let parsed = StoreKey(key: kv.key)
        switch parsed {
        case .report, .volume, .kept: createRevisions[kv.keyText] = kv.createRevision
        default: break
        }
        switch parsed {
        case .specification(let name): specifications[name] = try stored(kv)
        case .wanted(let name): wanted[name] = try stored(kv)
        case .state(let name): states[name] = try stored(kv)
        case .event(let name, let sequence): events[name, default: [:]][sequence] = try AssemblyEvent(json: kv.value)
        case .node(let node): nodes[node] = try stored(kv)
        case .alive(let node): presences[node] = try NodePresence(json: kv.value)
        case .assignment(let node, let instance):
            var assignment = try Assignment(json: kv.value)
            // Everything that people see is made from an inventory.
            assignment.registryLogin = nil
            shareComponent(of: &assignment)
            assignments[Slot(instance: instance, node: node)] = Stored(
                value: assignment, createRevision: kv.createRevision, modRevision: kv.modRevision)
        case .report(let node, let instance):
            reports[Slot(instance: instance, node: node)] = try Report(json: kv.value)
        case .engineStatus: engineStatus = try stored(kv)
        case .cluster: cluster = try ClusterIdentity(json: kv.value)
        case .refusal(let node): refusals[node] = try NodeRefusal(json: kv.value)
        case .kept(let node, let id): kept[node, default: [:]][id] = try KeptDirectory(json: kv.value)
        case .deletion(let node, let subject): deletions[node, default: []].insert(subject)
        case .revision(let name, let number): revisions[name, default: [:]][number] = try stored(kv)
        case .steering(let name): steerings[name] = try stored(kv)
        case .volume(let node, let id): volumes[node, default: [:]][id] = try VolumeRecord(json: kv.value)
        case .drain(let node): drains[node] = try Drain(json: kv.value)
        case .request(let id): requests[id] = try stored(kv)
        case .engineCandidate: engineCandidates[kv.key] = kv
        case .ownership(let name):
            let ownership = try Ownership(json: kv.value)
            organisations[name] = ownership.organisation
            marks[name] = ownership.trial
        case .rules(let name): rules[name] = try stored(kv)
        case .formerAssignment(let node, let instance):
            formerAssignments[Slot(instance: instance, node: node)] = try FormerAssignment(json: kv.value)
        case .door(let node): doors[node] = try IngressStatus(json: kv.value)
        case .hosts: hosts.apply(kv.keyText, kv.value, at: kv.modRevision)
        case .cloud: if let complaint = cloud.apply(kv.keyText, kv.value, at: kv.modRevision) { throw complaint }
        case .adoption, .preflight, .routes, .registries, .other, nil: break
        }
    }

    private mutating func shareComponent(of assignment: inout Assignment) {
        let instance = assignment.instance
        if let known = components[instance.assembly]?[instance.component], known == assignment.$component {
            assignment.$component = known
        } else {
            components[instance.assembly, default: [:]][instance.component] = assignment.$component
        }
    }

    /// Takes a key's record out.
    public mutating func remove(_ key: [UInt8]) {
        let text = String(decoding: key, as: UTF8.self)
        createRevisions[text] = nil
        switch StoreKey(key: key) {
        case .specification(let name): (specifications[name], components[name]) = (nil, nil)
        case .wanted(let name): wanted[name] = nil
        case .state(let name): states[name] = nil
        case .event(let name, let sequence): events.remove(sequence, under: name)
        case .node(let node): nodes[node] = nil
        case .alive(let node): presences[node] = nil
        case .assignment(let node, let instance): assignments[Slot(instance: instance, node: node)] = nil
        case .report(let node, let instance): reports[Slot(instance: instance, node: node)] = nil
        case .engineStatus: engineStatus = nil
        case .cluster: cluster = nil
        case .refusal(let node): refusals[node] = nil
        case .kept(let node, let id): kept.remove(id, under: node)
        case .deletion(let node, let subject): deletions[node]?.remove(subject)
        case .revision(let name, let number): revisions.remove(number, under: name)
        case .steering(let name): steerings[name] = nil
        case .volume(let node, let id): volumes.remove(id, under: node)
        case .drain(let node): drains[node] = nil
        case .request(let id): requests[id] = nil
        case .engineCandidate: engineCandidates[key] = nil
        case .ownership(let name):
            organisations[name] = nil
            marks[name] = nil
        case .rules(let name): rules[name] = nil
        case .formerAssignment(let node, let instance): formerAssignments[Slot(instance: instance, node: node)] = nil
        case .door(let node): doors[node] = nil
        case .hosts: hosts.apply(text, nil, at: revision)
        case .cloud: cloud.apply(text, nil, at: revision)
        case .adoption, .preflight, .routes, .registries, .other, nil: break
        }
    }

    private func stored<Value: Record>(_ kv: KeyValue) throws(RecordError) -> Stored<Value> {
        try Stored(json: kv.value, createRevision: kv.createRevision, modRevision: kv.modRevision)
    }

    /// The places of an assembly's instances: what is assigned, and what is reported and not assigned any more.
    public func slots(of assembly: String) -> [Slot] {
        let isOwn = { (slot: Slot) in slot.instance.assembly == assembly }
        return Set(assignments.keys.filter(isOwn) + reports.keys.filter(isOwn)).sorted()
    }

    /// The places on live nodes that an update or a scale-down of this launch has left. They still have their logs.
    public func retiredSlots(of assembly: Assembly) -> [Slot] {
        kept.filter { presences[$0.key] != nil }.flatMap { node, directories in
            directories.filter { id, directory in
                id.instance.assembly == assembly.name && id.token > assembly.launch
                    && (directory.until != nil || deletions[node]?.contains(.retired(id)) == true
                        || assembly.specification.component(id.instance.component)?.schedule != nil)
            }.map { Slot(instance: $0.key.instance, node: node) }
        }
    }

    /// Throws unless the node has a record.
    public func requireNode(_ name: String) throws(OperationError) {
        guard nodes[name] == nil else { return }
        throw .missing(
            "there is no node", name, as: .node, among: nodes.keys.sorted(), otherwise: "megam nodes lists them")
    }
}

extension Dictionary {
    /// Removes an entry of an inner dictionary, and that dictionary with its last entry.
    fileprivate mutating func remove<Inner, Entry>(_ inner: Inner, under key: Key) where Value == [Inner: Entry] {
        self[key]?[inner] = nil
        if self[key]?.isEmpty == true { self[key] = nil }
    }
}

import LaunchModel

/// All keys that concern one assembly.
public struct AssemblyView: Sendable, Hashable {
    public var specification: StoreEntry<AssemblySpecification>?
    public var wanted: StoreEntry<Wanted>?
    public var record: StoreEntry<AssemblyRecord>?
    public var steering: StoreEntry<Steering>?
    package var ownership: StoreEntry<Ownership>?
    package var routes: StoreEntry<PublishedRoutes>?
    package var drill: StoreEntry<DrillStatus>?
    /// For a trial copy, each instance's last log lines from its newest event that has any. The report has them too, but a
    /// rollback replaces the report.
    var loggedEnds: [InstanceID: LoggedEnd] = [:]
    /// Sequence numbers of the events that are kept.
    public var events: Set<Int> = []
    /// The assignments, by instance and node.
    public var assignments: [InstanceID: [String: StoreEntry<Assignment>]] = [:]
    public var reports: [InstanceID: [String: StoreEntry<Report>]] = [:]
    /// In a secure cluster, the instances that nodes have had, by instance and node.
    package var formerAssignments: [InstanceID: [String: StoreEntry<FormerAssignment>]] = [:]
    /// The preflights, by instance and node.
    var preflights: [InstanceID: [String: StoreEntry<Preflight>]] = [:]
    /// The directories of this assembly that each node keeps.
    public var keepers: [String: Set<KeptDirectory.ID>] = [:]
    /// The volumes, by their ids and nodes.
    package var volumes: [VolumeRecord.ID: [String: StoreEntry<VolumeRecord>]] = [:]
    /// The revisions of the pending orders to delete volumes, by subject and node.
    var volumeOrders: [Deletion.Subject: [String: Int64]] = [:]
    /// The requests that have not ended, by id.
    package var requests: [String: StoreEntry<Request>] = [:]
    package var history = History()
    /// The old revisions that were read for the present specification, by number.
    package var supplied: [Int: StoreEntry<AssemblySpecification>] = [:]

    package init() {}

    /// An unreadable record must not give the permissions of `default`, and no organisation has the empty name.
    package var organisation: String { ownership.map { $0.value?.organisation ?? "" } ?? Ownership.standard }

    /// The policy manager's decisions; nil unless they are about this launch.
    public var currentSteering: Steering? {
        steering?.value?.launch == specification?.createRevision ? steering?.value : nil
    }

    /// The record; nil unless it is about this launch.
    package var currentRecord: AssemblyRecord? {
        record?.value?.launch == specification?.createRevision ? record?.value : nil
    }

    /// Returns a node's report on an instance; nil unless it is about the current assignment.
    public func report(of instance: InstanceID, on node: String) -> Report? {
        guard let stored = reports[instance]?[node]?.value,
            stored.token == assignments[instance]?[node]?.createRevision
        else { return nil }
        return stored
    }

    /// Returns where an instance's newest data is.
    func newestVolume(of instance: InstanceID, _ component: ComponentSpecification) -> (token: Int64, node: String)? {
        volumes(of: instance, component).max { $0 < $1 }
    }

    /// Returns where an instance has data. Volumes that a person has ordered to be deleted do not count.
    package func volumes(of instance: InstanceID, _ component: ComponentSpecification) -> [(token: Int64, node: String)]
    {
        component.volumeIDs(of: instance).flatMap(places)
    }

    /// The same for one volume.
    package func places(of id: VolumeRecord.ID) -> [(token: Int64, node: String)] {
        let orders = [volumeOrders[.volume(id)], volumeOrders[.volumes(assembly: id.instance.assembly)]]
        return (volumes[id] ?? [:]).compactMap { node, stored in
            let token = stored.value?.token ?? 0
            return orders.allSatisfy { $0?[node] ?? .min <= token } ? (token, node) : nil
        }
    }

    /// The nodes that any of the keys name.
    var namedNodes: Set<String> {
        var nodes = Set(keepers.keys).union(record?.value?.formerNodes ?? [])
        func add<Key, Value>(_ records: [Key: [String: Value]]) {
            for byNode in records.values { nodes.formUnion(byNode.keys) }
        }
        add(assignments)
        add(reports)
        add(formerAssignments)
        add(preflights)
        add(volumes)
        add(volumeOrders)
        nodes.formUnion(wanted?.value?.moves?.values.compactMap(\.node) ?? [])
        return nodes
    }

    var isEmpty: Bool {
        specification == nil && wanted == nil && record == nil && steering == nil && events.isEmpty
            && assignments.isEmpty && reports.isEmpty && keepers.isEmpty && volumes.isEmpty && volumeOrders.isEmpty
            && requests.isEmpty && preflights.isEmpty && history.notes.isEmpty && ownership == nil
            && formerAssignments.isEmpty && routes == nil && drill == nil
    }
}

/// The last lines of a failed run, as an event has them.
struct LoggedEnd: Sendable, Hashable {
    var sequence: Int
    var time: Timestamp
    var lines: [String]
}

extension Dictionary {
    /// Sets or removes a value of an inner dictionary, and drops that dictionary when it is empty.
    package mutating func set<Inner, Leaf>(_ key: Key, _ inner: Inner, to leaf: Leaf?) where Value == [Inner: Leaf] {
        self[key, default: [:]][inner] = leaf
        if self[key]?.isEmpty == true { self[key] = nil }
    }

    /// Adds or removes a member of an inner set, and drops that set when it is empty.
    package mutating func set<Member>(_ key: Key, _ member: Member, isPresent: Bool) where Value == Set<Member> {
        if isPresent { self[key, default: []].insert(member) } else { self[key]?.remove(member) }
        if self[key]?.isEmpty == true { self[key] = nil }
    }
}

extension Dictionary where Key: Comparable {
    /// The elements in the order of their keys, so that no decision depends on hashing.
    package var inOrder: [Element] { sorted { $0.key < $1.key } }
}

extension Report.State {
    /// Whether the instance has a process, or will soon have one again.
    package var isLive: Bool { self == .starting || self == .running || self == .waiting }
}

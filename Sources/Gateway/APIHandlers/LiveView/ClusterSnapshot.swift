import CloudModel
import Deployments
import EtcdClient
import Incidents
import IngressModel
import LaunchModel
import Operations
import Scheduler
import SecretRedaction

/// The platform's records at one revision, with the results that were already computed from them.
public struct ClusterSnapshot: Sendable {
    /// An assembly that is in the store, even if its specification cannot be read.
    public struct Entry: Sendable {
        public let launch: Int64
        /// For results that depend on anything about the assembly.
        public fileprivate(set) var memo = Memo()
        /// For results that depend only on its revisions.
        public fileprivate(set) var revisionsMemo = Memo()
    }

    private static let mostDeparted = 1_000

    public internal(set) var revision: Int64 = 0
    /// The records as they are stored.
    package private(set) var records = Inventory()
    /// The instances that are assigned to each node.
    private var tenants: [String: Set<InstanceID>] = [:]
    /// The assemblies whose records give a reason, or list former nodes.
    private var unsettled: Set<String> = []
    private var admissions = Admissions()
    /// The records, without a worker's claims to labels or instances that it was not given.
    public var inventory: Inventory { admissions.isEnforced ? memo.value { records.checked(by: admissions) } : records }
    /// It does not compute ``inventory``, so the gateway can ask each second.
    public var hasClouds: Bool { !records.cloud.clouds.isEmpty }
    /// Whether organisations are isolated from each other.
    public var isSecure: Bool { admissions.isEnforced }
    /// By the assembly's name.
    public private(set) var entries: [String: Entry] = [:]
    /// For results that depend on any record.
    public private(set) var memo = Memo(capacity: 1_024)
    /// The secrets of the last destroyed launch of each name. Requests, events and queues outlast a launch.
    private(set) var departed: [String: (launch: Int64, secrets: Set<String>)] = [:]
    private(set) var storedSecrets = SecretIndex()
    private(set) var incidents = IncidentView()
    private(set) var drills = DrillResults()
    private(set) var offsite: OffsiteStatus?
    private(set) var activityBook = ActivityIndex()
    /// For results that depend only on `activityBook`, on revisions and on secrets.
    private(set) var activityMemo = Memo(capacity: 1_024)
    /// Counts the replacements of that memo.
    private(set) var activityRevision = 0

    /// Returns the records that say where an assembly's instances are and were. A stream can hold them cheaply.
    public func places(of name: String) -> Inventory {
        entries[name]?.memo.value {
            var places = Inventory()
            places.specifications[name] = inventory.specifications[name]
            places.assignments = inventory.assignments.filter { $0.key.instance.assembly == name }
            places.reports = inventory.reports.filter { $0.key.instance.assembly == name }
            places.kept = inventory.kept.mapValues { $0.filter { $0.key.instance.assembly == name } }.filter {
                !$0.value.isEmpty
            }
            let former = inventory.states[name]?.value.formerNodes ?? []
            for node in Set(places.slots(of: name).map(\.node) + former).union(places.kept.keys) {
                places.nodes[node] = inventory.nodes[node]
                places.presences[node] = inventory.presences[node]
                places.deletions[node] = inventory.deletions[node]
            }
            return places
        } ?? Inventory()
    }

    /// Takes over what the authority has recorded, which may change any result.
    mutating func adopt(_ admissions: Admissions) {
        guard admissions != self.admissions else { return }
        self.admissions = admissions
        forgetResults(of: Array(entries.keys))
    }

    mutating func apply(_ change: Admissions.Change) {
        switch change {
        case .all(let all): adopt(all)
        case .role(let node, let role):
            guard admissions.roles?[node] != role else { return }
            // A voter's records count for any assembly.
            let concernsAll = role == .voter || admissions.roles?[node] == .voter
            admissions.roles?[node] = role
            forgetResults(of: concernsAll ? Array(entries.keys) : assemblies(concernedByNode: node))
        }
    }

    private mutating func forgetActivities() {
        activityMemo = Memo(capacity: 1_024)
        activityRevision += 1
    }

    private mutating func forgetResults(of names: [String]) {
        for name in names { entries[name]?.memo = Memo() }
        memo = Memo(capacity: 1_024)
    }

    /// Applies a put, or a deletion for nil, and returns why the value cannot be read.
    mutating func apply(_ kv: KeyValue?, at key: [UInt8]) -> String? {
        guard let parsed = StoreKey(key: key) else { return nil }
        if case .other(let kind) = parsed {
            let text = String(decoding: key, as: UTF8.self)
            applySecret(kv, at: text)
            incidents.apply(text, kv?.value, created: kv?.createRevision ?? 0, modified: kv?.modRevision ?? 0)
            if kind == .drill || kind == .trial { drills.apply(text, kv?.value) }
            if activityBook.apply(text, kv?.value) { forgetActivities() }
            if kind == .offsite { offsite = kv.flatMap { try? OffsiteStatus(json: $0.value) } }
        }
        guard parsed.isShown else { return nil }
        switch parsed {
        case .revision(let name, let number) where kv == nil:
            keepSecrets(of: records.revisions[name]?[number]?.value, name)
        case .specification(let name) where kv?.createRevision != entries[name]?.launch:
            keepSecrets(of: records.specifications[name]?.value, name)
            entries[name] = kv.map { Entry(launch: $0.createRevision) }
        default: break
        }
        let (formerPaths, formerlySettled) = (ways(in: parsed), settledRevision(in: parsed))
        records.remove(key)
        if let kv { records.add([kv]) }
        // A damaged record must not hand the assembly to `default`. No organisation has the empty name.
        if case .ownership(let owned) = parsed, kv != nil, records.organisations[owned] == nil {
            records.organisations[owned] = ""
        }
        switch parsed {
        case .specification(let name), .revision(let name, _), .ownership(let name):
            entries[name]?.revisionsMemo = Memo()
            forgetActivities()
        case .assignment(let node, let instance): tenants.set(node, instance, isPresent: kv != nil)
        case .state(let name):
            let record = records.states[name]?.value
            let isSettled = record?.reason == nil && record?.hindrances == nil && record?.formerNodes?.isEmpty != false
            if isSettled { unsettled.remove(name) } else { unsettled.insert(name) }
        default: break
        }
        if settledRevision(in: parsed) != formerlySettled { forgetActivities() }
        // A broken network path may concern the assemblies of any node.
        let concernsAll = ways(in: parsed) != formerPaths || (formerPaths != nil && parsed.isPresence)
        forgetResults(of: concernsAll ? Array(entries.keys) : assemblies(concernedBy: parsed))
        return records.complaints.popLast()
    }

    private func settledRevision(in key: StoreKey) -> Int? {
        if case .state(let name) = key { records.states[name]?.value.settledRevision } else { nil }
    }

    /// Returns the report on broken network paths of the node that a key is about.
    private func ways(in key: StoreKey) -> PathReport? {
        switch key {
        case .node(let node), .alive(let node): records.nodes[node]?.value.ways
        default: nil
        }
    }

    private mutating func applySecret(_ kv: KeyValue?, at key: String) {
        guard let name = SecretIndex.assembly(ofKey: key) else { return }
        // A destroy deletes the stored secrets before the specification, so remember them now, to redact the records that
        // outlast the launch.
        if kv == nil { keepSecrets(of: records.specifications[name]?.value, name) }
        storedSecrets.apply(kv?.value, at: key)
        entries[name]?.revisionsMemo = Memo()
        entries[name]?.memo = Memo()
        memo = Memo(capacity: 1_024)
        forgetActivities()
    }

    private func assemblies(concernedBy key: StoreKey) -> [String] {
        switch key {
        case .specification(let name), .revision(let name, _), .wanted(let name), .state(let name),
            .event(let name, _), .steering(let name), .ownership(let name):
            [name]
        case .assignment(_, let instance), .report(_, let instance), .formerAssignment(_, let instance):
            [instance.assembly]
        case .volume(_, let id): [id.instance.assembly]
        case .kept(_, let id): [id.instance.assembly]
        case .node(let node), .alive(let node), .drain(let node): assemblies(concernedByNode: node)
        case .engineCandidate, .engineStatus, .rules: Array(entries.keys)
        // An ingress node's ports and the public address are part of every address. The web UI's name decides which
        // certificates the workers lack.
        case .door, .hosts(.entrance, _), .hosts(.domain, _), .hosts(.gateway, _): assemblies(withRoute: { _ in true })
        case .hosts(.host, let host): assemblies(withRoute: { $0.host == host })
        // The reasons why an assembly cannot be placed depend on the pools, so a change of a cloud concerns such assemblies.
        case .cloud:
            records.states.filter { $0.value.value.state != .running || $0.value.value.hindrances != nil }.map(\.key)
        case .cluster, .deletion, .refusal, .adoption, .request, .hosts, .preflight, .routes, .registries, .other: []
        }
    }

    private func assemblies(withRoute matches: (RouteSpecification) -> Bool) -> [String] {
        records.specifications.filter { $0.value.value.routes.contains(where: matches) }.map(\.key)
    }

    private func assemblies(concernedByNode node: String) -> [String] {
        let present = tenants[node]?.map(\.assembly) ?? []
        let former = records.kept[node]?.keys.map(\.instance.assembly) ?? []
        // The reasons why an assembly cannot be placed name every node, so a change of any node concerns such assemblies.
        let others = unsettled.filter { name in
            let record = records.states[name]?.value
            return record?.reason != nil || record?.hindrances != nil || record?.formerNodes?.contains(node) == true
        }
        return present + former + others
    }

    private mutating func keepSecrets(of specification: AssemblySpecification?, _ name: String) {
        guard let specification, let launch = entries[name]?.launch ?? departed[name]?.launch else { return }
        if departed[name]?.launch != launch {
            if departed.count >= Self.mostDeparted, let oldest = departed.min(by: { $0.value.launch < $1.value.launch })
            {
                departed[oldest.key] = nil
            }
            departed[name] = (launch, [])
        }
        let stored = storedSecrets.values(of: name)
        departed[name]?.secrets.formUnion(SecretInputs.values(of: [specification]).union(stored))
    }
}

extension StoreKey {
    fileprivate var isPresence: Bool { if case .alive = self { true } else { false } }

    /// Whether a snapshot keeps the key's record. It keeps no private key.
    fileprivate var isShown: Bool {
        switch self {
        case .hosts(let kind, _): [.claim, .host, .entrance, .domain, .gateway].contains(kind)
        case .preflight, .routes, .registries, .other: false
        case .engineCandidate, .engineStatus, .cluster, .node, .alive, .assignment, .deletion, .refusal, .adoption,
            .kept, .report, .specification, .wanted, .state, .event, .revision, .steering, .volume, .drain, .request,
            .formerAssignment, .ownership, .door, .rules, .cloud:
            true
        }
    }
}

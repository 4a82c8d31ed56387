import EtcdClient
import LaunchModel
import Operations
import SecretHiding
import StoredSecrets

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
    public private(set) var inventory = Inventory()
    /// By the assembly's name.
    public private(set) var entries: [String: Entry] = [:]
    /// For results that depend on any record.
    public private(set) var memo = Memo(capacity: 1_024)
    /// The secrets of the last destroyed launch of each name. Requests, events and queues outlast a launch.
    private(set) var departed: [String: (launch: Int64, secrets: Set<String>)] = [:]
    private(set) var storedSecrets = SecretIndex()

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

    /// Applies a put, or a deletion for nil, and returns why the value cannot be read.
    mutating func apply(_ kv: KeyValue?, at key: [UInt8]) -> String? {
        let parsed = ParsedKey(key: key)
        if parsed == nil { applySecret(kv, at: String(decoding: key, as: UTF8.self)) }
        let owned = parsed == nil ? Ownership.assembly(ofKey: String(decoding: key, as: UTF8.self)) : nil
        guard parsed != nil || owned != nil else { return nil }
        switch parsed {
        case .revision(let name, let number) where kv == nil:
            keepSecrets(of: inventory.revisions[name]?[number]?.value, name)
        case .specification(let name) where kv?.createRevision != entries[name]?.launch:
            keepSecrets(of: inventory.specifications[name]?.value, name)
            entries[name] = kv.map { Entry(launch: $0.createRevision) }
        default: break
        }
        inventory.remove(key)
        if let kv { inventory.add([kv]) }
        // A damaged record must not hand the assembly to `default`. No organisation has the empty name.
        if let owned, kv != nil, inventory.organisations[owned] == nil { inventory.organisations[owned] = "" }
        switch parsed {
        case .specification(let name), .revision(let name, _): entries[name]?.revisionsMemo = Memo()
        default: break
        }
        for name in owned.map({ [$0] }) ?? assemblies(concernedBy: parsed) { entries[name]?.memo = Memo() }
        memo = Memo(capacity: 1_024)
        return inventory.complaints.popLast()
    }

    private mutating func applySecret(_ kv: KeyValue?, at key: String) {
        guard let name = SecretIndex.assembly(ofKey: key) else { return }
        // A destroy deletes these keys before the specification.
        if kv == nil { keepSecrets(of: inventory.specifications[name]?.value, name) }
        storedSecrets.apply(kv?.value, at: key)
        entries[name]?.revisionsMemo = Memo()
        entries[name]?.memo = Memo()
        memo = Memo(capacity: 1_024)
    }

    private func assemblies(concernedBy key: ParsedKey?) -> [String] {
        switch key {
        case .specification(let name), .revision(let name, _), .wanted(let name), .state(let name),
            .event(let name, _), .steering(let name):
            [name]
        case .assignment(_, let instance), .report(_, let instance): [instance.assembly]
        case .volume(_, let id): [id.instance.assembly]
        case .kept(_, let id): [id.instance.assembly]
        case .node(let node), .alive(let node), .drain(let node): assemblies(concernedByNode: node)
        case .engineCandidate, .engineStatus: Array(entries.keys)
        case .cluster, .deletion, .refusal, .adoption, .request, nil: []
        }
    }

    private func assemblies(concernedByNode node: String) -> [String] {
        let present = inventory.assignments.keys.filter { $0.node == node }.map(\.instance.assembly)
        let former = inventory.kept[node]?.keys.map(\.instance.assembly) ?? []
        // The reasons of an assembly that lacks a place name every node.
        let others = inventory.states.mapValues(\.value).filter { _, record in
            record.reason != nil || record.hindrances != nil || record.formerNodes?.contains(node) == true
        }
        return present + former + others.keys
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

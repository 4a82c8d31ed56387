import LaunchModel
import StateMachine

@testable import Scheduler

/// The members' store without Raft, and a copy of its keys as a watch tells them. Leases have names, and end on command.
struct StandaloneStore {
    struct Entry: Hashable {
        var value: [UInt8]
        var createRevision: Int64
        var modRevision: Int64
        var lease: String?
    }

    /// Reading JSON is most of a simulation's time, so each value is read once.
    private final class DecodedValues { var byKey: [String: [Int64: any Record]] = [:] }

    private var store = expecting { try Store(history: MemoryHistory()) }
    /// The name of each lease. Its id is its position plus 1.
    private var leaseNames: [String] = []
    private let decoded = DecodedValues()
    private(set) var entries: [String: Entry] = [:]
    private(set) var id = "1"
    /// An engine reads them when it is elected.
    var admissions = Admissions()
    /// The keys of the assignments, parsed.
    private(set) var assigned: [String: (node: String, instance: InstanceID)] = [:]
    private(set) var history: [(revision: Int64, key: String, change: ClusterView.Change)] = []

    var revision: Int64 { store.revision }

    // MARK: Reading

    func keys(_ prefix: String) -> [String] { entries.keys.filter { $0.utf8.starts(with: prefix.utf8) }.sorted() }

    func value<Value: Record>(_ key: String, _: Value.Type = Value.self) -> Value? {
        guard let entry = entries[key] else { return nil }
        if let known = decoded.byKey[key]?[entry.modRevision] { return known as? Value }
        let value = try? Value(json: entry.value)
        decoded.byKey[key, default: [:]][entry.modRevision] = value
        return value
    }

    /// Everything at this moment.
    func readAll() -> ClusterView {
        var view = ClusterView()
        view.admissions = admissions
        for (key, entry) in entries {
            view.apply(key, .put(entry.value, createRevision: entry.createRevision), at: entry.modRevision)
        }
        view.advance(to: revision)
        return view
    }

    // MARK: Writing

    /// - Returns: the revision it made; nil: its compares failed.
    mutating func commit(_ step: Step, lease: String? = nil) -> Int64? {
        let leaseID = lease.map { grant($0) } ?? 0
        let puts = step.puts.map { Operation.put(PutCommand(key: Array($0.key.utf8), value: $0.value, lease: leaseID)) }
        let transaction = TransactionCommand(
            compares: step.compares.map { Compare(key: Array($0.key.utf8), .modRevision($0.modRevision)) },
            success: puts + step.deletes.flatMap(Self.deletions))
        guard case .transaction(let result) = apply(.transaction(transaction)), result.succeeded else { return nil }
        return revision
    }

    @discardableResult
    mutating func put(_ key: String, _ value: some Record, lease: String? = nil) -> Int64 {
        put([(key, value.json)], lease: lease)
    }

    @discardableResult
    mutating func put(_ pairs: [(String, [UInt8])], lease: String? = nil) -> Int64 {
        var step = Step(.status)
        step.puts = pairs.map { .init(key: $0.0, value: $0.1) }
        return commit(step, lease: lease) ?? revision
    }

    mutating func delete(_ keys: [String]) {
        var step = Step(.status)
        step.deletes = keys.map { .key($0) }
        _ = commit(step)
    }

    mutating func endLease(_ name: String) {
        guard let position = leaseNames.firstIndex(of: name) else { return }
        apply(.leaseRevoke(LeaseRevokeCommand(id: Int64(position + 1))))
        leaseNames[position] = ""
    }

    /// Goes back to a snapshot under a new id. Its leases have run out, and revisions go on.
    mutating func restore(_ snapshot: StandaloneStore) {
        let (formerRevision, formerHistory) = (revision, history)
        (store, leaseNames, entries, assigned) = (
            snapshot.store, snapshot.leaseNames, snapshot.entries, snapshot.assigned
        )
        for name in leaseNames where !name.isEmpty { endLease(name) }
        while revision < formerRevision { put([("padding", [])]) }
        delete(["padding"])
        history = formerHistory
        id += "1"
    }

    private mutating func grant(_ name: String) -> Int64 {
        if let position = leaseNames.firstIndex(of: name) { return Int64(position + 1) }
        leaseNames.append(name)
        apply(.leaseGrant(LeaseGrantCommand(id: Int64(leaseNames.count), ttl: 10)))
        return Int64(leaseNames.count)
    }

    private static func deletions(of span: Step.Span) -> [Operation] {
        func range(_ first: String, upTo end: [UInt8]) -> Operation {
            .deleteRange(DeleteRangeCommand(key: Array(first.utf8), rangeEnd: end))
        }
        func prefix(_ text: String) -> Operation { range(text, upTo: text.utf8 + [.max]) }
        return switch span {
        case .key(let key): [range(key, upTo: [])]
        case .assembly(let name): [prefix(Keys.assembly(name))]
        case .application(let name): [prefix(Keys.application(name)), prefix(Keys.secretRecords(name))]
        case .bindings(let name): [prefix(Keys.bindings(name))]
        case .events(let name, let numbers):
            [range(Keys.event(name, numbers.lowerBound), upTo: Array(Keys.event(name, numbers.upperBound).utf8))]
        }
    }

    @discardableResult
    private mutating func apply(_ command: StoreCommand) -> CommandResult {
        let result = expecting {
            if let error = command.validate(maxTxnOps: 128) { throw error }
            return try store.apply(command).get()
        }
        for event in store.takeEvents() { follow(event) }
        return result
    }

    private mutating func follow(_ event: StoreEvent) {
        let key = String(decoding: event.key, as: UTF8.self)
        guard !event.isDelete else {
            (entries[key], assigned[key]) = (nil, nil)
            return history.append((revision, key, .delete))
        }
        let record = expecting { try KeyValueRecord(decoding: event.record) }
        entries[key] = Entry(
            value: record.value, createRevision: record.createRevision, modRevision: record.modRevision,
            lease: record.lease == 0 ? nil : leaseNames[Int(record.lease) - 1])
        if record.version == 1, key.hasPrefix(Keys.agents), case .assignment(let node, let instance) = StoreKey(key) {
            assigned[key] = (node, instance)
        }
        history.append((revision, key, .put(record.value, createRevision: record.createRevision)))
    }
}

/// Ends the test if the store refuses a command.
private func expecting<Value>(_ work: () throws -> Value) -> Value {
    do { return try work() } catch { preconditionFailure("the store has refused a command: \(error)") }
}

import EtcdClient
import LaunchModel

/// The state and the events of one launch of an assembly: all of them, or those that are new.
public struct AssemblyProgress: Codable, Sendable {
    /// An event with its number.
    public struct Entry: Codable, Sendable {
        public var sequence: Int
        /// The store's revision that wrote it.
        public var position: Int64
        public var event: AssemblyEvent
    }

    /// The store's revision that created the specification.
    public var launch: Int64
    /// The store's revision up to which this tells.
    public var position: Int64
    public var record: AssemblyRecord?
    /// The oldest first. After a compaction, a follower gets earlier events again.
    public var events: [Entry] = []
    public var isGone: Bool

    /// Takes the state and the events among the assembly's keys.
    init(launch: Int64, position: Int64, keys: [KeyValue], isGone: Bool) {
        (self.launch, self.position, self.isGone) = (launch, position, isGone)
        for kv in keys {
            switch StoreKey(key: kv.key) {
            case .state: if let new = try? AssemblyRecord(json: kv.value), new.launch == launch { record = new }
            case .event(_, let sequence):
                guard let event = try? AssemblyEvent(json: kv.value) else { continue }
                events.append(Entry(sequence: sequence, position: kv.createRevision, event: event))
            default: break
            }
        }
        events.sort { $0.sequence < $1.sequence }
    }
}

extension LaunchStore {
    /// Reads the present state and all stored events.
    public func progress(of name: String) async throws -> AssemblyProgress {
        let (inventory, keys) = try await inventoryAndKeys([
            .key(Keys.specification(name)), .key(Keys.state(name)), .prefix(Keys.events(name)),
        ])
        guard let launch = inventory.specifications[name]?.createRevision else { throw try await notFound(name) }
        return AssemblyProgress(launch: launch, position: inventory.revision, keys: keys, isGone: false)
    }

    /// Tells the progress after a position until `isDone` or the end of the launch, and nothing of a later launch.
    public func followProgress(
        of name: String, launch: Int64, after position: Int64, until isDone: (AssemblyProgress) async throws -> Bool
    ) async throws {
        let specification = Keys.specification(name)
        try await changes(of: .prefix(Keys.assembly(name)), after: position) { change in
            let (keys, isGone): ([KeyValue], Bool)
            switch change {
            case .events(let events):
                let own = events.prefix { $0.kind != .delete || $0.kv.keyText != specification }
                keys = own.filter { $0.kind == .put && !$0.kv.repeatsEvent }.map(\.kv)
                isGone = own.count < events.count
            case .everything(let kvs, _):
                isGone = !kvs.contains { $0.keyText == specification && $0.createRevision == launch }
                keys = isGone ? [] : kvs
            }
            let progress = AssemblyProgress(launch: launch, position: change.revision, keys: keys, isGone: isGone)
            return try await isDone(progress) || isGone
        }
    }
}

extension KeyValue {
    /// The engine writes an event once. A rotation of the sealing key writes it again.
    fileprivate var repeatsEvent: Bool { if case .event = StoreKey(key: key) { version > 1 } else { false } }
}

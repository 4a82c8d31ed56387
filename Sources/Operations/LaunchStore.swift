import EtcdClient
import LaunchModel

/// Reads and writes the store on behalf of one person.
public struct LaunchStore: Sendable {
    public let client: EtcdClient
    /// Binds the calls to one launch of an assembly, and perhaps to one revision.
    public var expectation: Expectation?
    /// Returns current records of all nodes, agents and engines, for a program that follows them anyway. Without it,
    /// the checks of a launch read every node's record.
    package var followedRecords: (@Sendable () async throws -> Inventory)?
    /// A deployment is stored or superseded only while these hold, such as an engine's leadership.
    package var conditions: [Transaction.Compare] = []
    package let caller: String?
    /// nil rather than false, so that records leave the field out.
    package let verified: Bool?
    let warn: @Sendable (String) -> Void

    /// - Parameters:
    ///   - caller: the person that revisions, requests and orders name.
    ///   - isVerified: the caller has logged in.
    ///   - warn: gets a sentence for each record that cannot be read.
    public init(
        client: EtcdClient, caller: String? = nil, isVerified: Bool = false,
        warn: @escaping @Sendable (String) -> Void = { _ in }
    ) {
        self.client = client
        self.caller = caller
        verified = isVerified ? true : nil
        self.warn = warn
    }

    // MARK: Reading

    /// Reads ranges as of one revision. Unreadable records are left out, with a warning.
    public func inventory(_ ranges: [KeyRange]) async throws -> Inventory { try await inventoryAndKeys(ranges).0 }

    /// Also returns the keys as they are stored.
    package func inventoryAndKeys(_ ranges: [KeyRange]) async throws -> (Inventory, [KeyValue]) {
        let result = try await client.commit(Transaction().then(ranges.map { .get($0) }))
        var inventory = Inventory()
        inventory.revision = result.header.revision
        let keys = ranges.indices.flatMap { result.get($0)?.kvs ?? [] }
        inventory.add(keys)
        for complaint in inventory.complaints { warn(complaint) }
        if let expectation, let found = inventory.specifications[expectation.name] {
            try expectation.check(launch: found.createRevision, revision: found.value.revisionNumber)
        }
        // A dry run must know which instances count against a quota.
        if inventory.rules.values.contains(where: { $0.value.quota != Quota() }) {
            try await addOwnerships(to: &inventory)
        }
        return (try await checked(inventory, readFrom: ranges), keys)
    }

    /// The names of all assemblies, in order.
    public func names() async throws -> [String] {
        var options = GetOptions()
        options.keysOnly = true
        let keys = try await client.get(.prefix(Keys.assemblies), options: options).kvs
        return keys.compactMap { kv in
            if case .specification(let name) = StoreKey(key: kv.key) { name } else { nil }
        }
    }

    /// Returns the error for an assembly that is missing or cannot be read.
    public func notFound(_ name: String) async throws -> OperationError {
        let names = try await names()
        // A caller who is bound to one assembly may have no right to know the others.
        if expectation != nil, !names.contains(name) {
            return OperationError(.notFound, "\(name) is gone", cause: .init(.notFound, .assembly, name))
        }
        return Self.notFound(name, among: names)
    }

    /// Returns the error for an assembly that is missing or cannot be read. `names` are the assemblies that it may suggest.
    public static func notFound(_ name: String, among names: [String]) -> OperationError {
        if names.contains(name) {
            return OperationError(
                .refused, "the specification of \(name) cannot be read; megam destroy \(name) removes the assembly",
                cause: .init(.unreadable, .assembly, name))
        }
        let some = "there are \(names.prefix(8).joined(separator: ", "))\(names.count > 8 ? " …" : "")"
        return .missing(
            "there is no assembly", name, as: .assembly, among: names,
            otherwise: names.isEmpty ? "there is none at all" : some)
    }

    // MARK: Watching

    /// A change in a watched range.
    public enum Change: Sendable {
        case events([WatchEvent])
        /// The watch has missed changes because of a compaction. This has all present keys of the range.
        case everything([KeyValue], revision: Int64)
    }

    /// Passes each change of a range after a revision to `isDone`, until that returns true. It outlasts outages of the
    /// store.
    public func changes(
        of range: KeyRange, after revision: Int64, until isDone: (Change) async throws -> Bool
    ) async throws {
        var isFirst = true
        var isInCaller = false
        func tell(_ change: Change) async throws {
            isInCaller = true
            if try await isDone(change) { throw StoreFollower.Signal.stop }
            isInCaller = false
        }
        try await StoreFollower(client, of: "the changes", logger: nil, longestPause: .seconds(1)).run { read in
            if exchange(&isFirst, with: false) {
                read.resume(after: revision)
            } else {
                let all = try await read.keys(in: range)
                try await tell(.everything(all, revision: read.revision))
            }
            return [range]
        } events: { events in
            try await tell(.events(events))
        } failure: { error in
            if isInCaller || (error as? EtcdError)?.isOutage != true { throw error }
        }
    }
}

extension LaunchStore.Change {
    /// The store's revision up to which this change reaches.
    public var revision: Int64 {
        switch self {
        case .events(let events): events.last?.kv.modRevision ?? 0
        case .everything(_, let revision): revision
        }
    }
}

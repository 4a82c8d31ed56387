import AgentAPI
import EtcdClient
import Foundation
import GRPC
import LaunchModel
import Retry
import Synchronization
import Waiting

/// Follows an assembly's lines wherever its instances go, until the assembly is gone.
///
/// Each place of an instance has a follower, which asks the place's agent again, from where it was, for as long as the
/// instance is assigned there. The store tells which places there are.
struct LogFollow: Sendable {
    /// The source of the assembly's places.
    enum Origin {
        case store(LaunchStore)
        /// Returns records from memory, so it can be asked often.
        case copy(@Sendable () async -> Inventory)

        func record(of node: String) async -> NodeRecord? {
            switch self {
            case .copy(let latest): await latest().nodes[node]?.value
            case .store(let store):
                try? await store.client.get(.key(Keys.node(node)), timeout: .seconds(2)).first.map {
                    try NodeRecord(json: $0.value)
                }
            }
        }
    }

    let origin: Origin
    let agents: AgentLogs
    let assembly: String
    /// The revision that created the specification.
    let launch: Int64
    /// Selects the instances whose lines are wanted.
    let wants: @Sendable (InstanceID) -> Bool
    let progress: LogProgress
    let receive: LogReader.Receiver

    private enum Signal: Sendable {
        case assigned(Slot)
        /// A follower has ended at this position of its log.
        case ended(Slot, LogPosition)
        case gone
        /// The agents have had their time to send the last lines.
        case over
        case failed(any Error)
    }

    /// Places to which something is assigned.
    private final class Assigned: Sendable {
        private let slots: Mutex<Set<Slot>>
        init(_ slots: Set<Slot>) { self.slots = Mutex(slots) }
        func contains(_ slot: Slot) -> Bool { slots.withLock { $0.contains(slot) } }
        func insert(_ slot: Slot) { slots.withLock { _ = $0.insert(slot) } }
        func remove(_ slot: Slot) { slots.withLock { _ = $0.remove(slot) } }
        func replace(by new: Set<Slot>) { slots.withLock { $0 = new } }
    }

    /// - Parameters:
    ///   - inventory: of the agents' keys.
    ///   - ends: where the lines told so far end.
    func run(from inventory: Inventory, _ ends: [Slot: LogMerge.End]) async throws {
        let assigned = Assigned(Set(inventory.assignments.keys.filter { wants($0.instance) }))
        let (signals, channel) = AsyncStream.makeStream(of: Signal.self)
        try await withThrowingTaskGroup(of: Void.self) { group in
            defer { group.cancelAll() }
            /// Starts a child task, and sends its result or its error to the channel.
            func add(_ part: @escaping @Sendable () async throws -> Signal) {
                group.addTask {
                    do { channel.yield(try await part()) } catch { channel.yield(.failed(error)) }
                }
            }
            switch origin {
            case .copy(let latest):
                add {
                    try await pollAssignments(latest, after: inventory, assigned) { channel.yield(.assigned($0)) }
                    return .gone
                }
            case .store(let store):
                add {
                    try await watchAssembly(in: store, after: inventory.revision)
                    return .gone
                }
                add {
                    try await watchAssignments(in: store, after: inventory.revision, assigned) {
                        channel.yield(.assigned($0))
                    }
                    return .over
                }
            }
            var ends = ends
            var followers: Set<Slot> = []
            var isGone = false
            func follow(_ slot: Slot) {
                guard followers.insert(slot).inserted else { return }
                add { [end = ends[slot]] in
                    .ended(slot, try await self.follow(slot, after: end) { assigned.contains(slot) })
                }
            }
            for slot in ends.keys { follow(slot) }
            for await signal in signals {
                switch signal {
                case .assigned(let slot):
                    if followers.contains(slot) || isGone { break }
                    try await receive(.notice("\(slot.instance) is on \(slot.node) now"))
                    follow(slot)
                case .ended(let slot, let position):
                    followers.remove(slot)
                    ends[slot] = LogMerge.End(position: position)
                    // The instance was assigned to this node again while its follower was ending.
                    if assigned.contains(slot), !isGone { follow(slot) }
                case .gone:
                    isGone = true
                    add {
                        try await Task.sleep(for: .seconds(3))
                        return .over
                    }
                case .over: return
                case .failed(let error): throw error
                }
                if isGone, followers.isEmpty { return }
            }
        }
    }

    /// Returns when the assembly is gone.
    private func pollAssignments(
        _ latest: @Sendable () async -> Inventory, after first: Inventory, _ assigned: Assigned, tell: (Slot) -> Void
    ) async throws {
        defer { assigned.replace(by: []) }
        var known = first.newestTokens(where: wants)
        try await poll(every: .seconds(1)) {
            let inventory = await latest()
            guard inventory.specifications[assembly]?.createRevision == launch else { return true }
            let slots = Set(inventory.assignments.keys.filter { wants($0.instance) })
            // A short run may come and go between two looks, and then only its directory shows it.
            let tokens = inventory.newestTokens(where: wants)
            let ran = tokens.filter { $0.value > known[$0.key] ?? launch }.keys
            known.merge(tokens, uniquingKeysWith: max)
            let new = slots.filter { !assigned.contains($0) }.union(ran)
            assigned.replace(by: slots)
            for slot in new { tell(slot) }
            return false
        }
    }

    /// Returns when the assembly is gone.
    private func watchAssembly(in store: LaunchStore, after revision: Int64) async throws {
        try await store.changes(of: .key(Keys.specification(assembly)), after: revision) { change in
            switch change {
            case .events(let events): events.contains { $0.kind == .delete }
            case .everything(let kvs, _): kvs.first?.createRevision != launch
            }
        }
    }

    private func watchAssignments(
        in store: LaunchStore, after revision: Int64, _ assigned: Assigned, tell: @Sendable (Slot) -> Void
    ) async throws {
        try await store.changes(of: .prefix(Keys.agents), after: revision) { change in
            switch change {
            case .events(let events):
                for event in events {
                    guard let slot = slot(event.kv) else { continue }
                    if event.kind == .put { assigned.insert(slot) } else { assigned.remove(slot) }
                    if event.kind == .put { tell(slot) }
                }
            case .everything(let kvs, _):
                let slots = kvs.compactMap(slot)
                assigned.replace(by: Set(slots))
                for slot in slots { tell(slot) }
            }
            return false
        }
    }

    private func slot(_ kv: KeyValue) -> Slot? {
        guard case .assignment(let node, let instance) = StoreKey(key: kv.key), wants(instance) else { return nil }
        return Slot(instance: instance, node: node)
    }

    /// Tells one place's lines until nothing is assigned there and its agent has no more, or is out of reach.
    ///
    /// - Returns: the end of the last lines.
    private func follow(
        _ slot: Slot, after end: LogMerge.End?, isAssigned: @Sendable () -> Bool
    ) async throws -> LogPosition {
        var position = end?.position ?? progress[slot] ?? LogPosition()
        /// Whether the reader has been told that the agent is unreachable.
        var isOut = end?.isAgentAway ?? false
        var backOff = BackOff(first: .milliseconds(200), longest: .seconds(5))
        var address: String?
        while true {
            do {
                // The agent may come back at another address. While the store is unreachable, the old one is as good as
                // any.
                address = await origin.record(of: slot.node)?.agentAddress ?? address
                guard let address else { throw RPCError(.unavailable, "the node has no record") }
                let stream = try await agents.ask(
                    slot.node, at: address, slot.instance, cursor: position.cursor, follow: true, unfinished: true)
                while let response = try await stream.next() {
                    if isOut { try await receive(.notice("the agent of \(slot.node) answers again")) }
                    isOut = false
                    backOff.reset()
                    let lines = position.newLines(in: response)
                    if lines.isEmpty { continue }
                    position = LogPosition(cursor: response.cursor)
                    try await receive(.lines(LogBatch(slot, lines, position)))
                }
            } catch let error as RPCError {
                try Task.checkCancellation()
                // NOT_FOUND: it has not been started yet.
                if error.code != .notFound, isAssigned(), !isOut {
                    try await receive(
                        .notice(
                            "the agent of \(slot.node) cannot be asked for \(slot.instance): \(error.message); waiting for it"
                        ))
                    isOut = true
                }
            }
            guard isAssigned() else { return position }
            try await backOff.sleep()
        }
    }
}

extension Inventory {
    /// Returns the token of the last assignment that each place has, or has kept the directory of.
    fileprivate func newestTokens(where wants: (InstanceID) -> Bool) -> [Slot: Int64] {
        var tokens = assignments.filter { wants($0.key.instance) }.mapValues(\.createRevision)
        for (node, directories) in kept {
            for id in directories.keys where wants(id.instance) {
                let slot = Slot(instance: id.instance, node: node)
                tokens[slot] = max(tokens[slot] ?? 0, id.token)
            }
        }
        return tokens
    }
}

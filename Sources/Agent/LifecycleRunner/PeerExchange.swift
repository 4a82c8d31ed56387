import CGuard
import EtcdClient
import Glibc
import LaunchModel
import LocalNode
import Retry
import Synchronization
import TOSCALifecycle
import Waiting

/// Keeps a runner's record in the store, and follows the records of the others. No call waits long for the store.
///
/// It goes to the store itself, which works while the agent restarts. If the store demands TLS or a login, it goes through
/// the agent, because a component gets none of the agent's credentials.
final class PeerExchange: Sendable {
    private struct State {
        var own: HostRecord
        /// nil if the store has it.
        var progress: WorkflowProgress?
        /// The records by key, for each prefix that has been read.
        var seen: [String: [String: [SharedRecord]]] = [:]
        var keepsRecord = true
        var isStoredAsReady = false
        /// nil once the records go through the agent.
        var client: EtcdClient?
    }

    /// An eventfd that is readable when the records or ``isStoredAsReady`` have changed.
    let news = cguard_event()
    private let relay: AgentRelay?
    private let state: Mutex<State>
    private let prefixes: [String]
    private let changes = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
    private let closed = MonotonicSemaphore()

    init(_ own: HostRecord, containers: [String], in surroundings: Surroundings) throws {
        guard news >= 0 else { throw AgentError(cannot: "create", "an eventfd") }
        relay = AgentRelay(
            events: surroundings.variables["MEGAM_EVENTS"], authorities: surroundings.variables["MEGAM_STORE_CACERT"])
        let plain = surroundings.endpoints.filter { $0.hasPrefix("http://") }
        state = Mutex(State(own: own, client: plain.isEmpty && relay != nil ? nil : try EtcdClient(endpoints: plain)))
        let assembly = own.instance.assembly
        prefixes = [LifecycleLayout.records(assembly)] + (containers.isEmpty ? [] : [Keys.bindings(assembly)])
        Task.detached { await self.keepPublished(at: LifecycleLayout.records(assembly) + own.id) }
        Task.detached { await self.followAll { SharedRecord.read($0, launch: own.launch, containers: containers) } }
        changes.continuation.yield()
    }

    func publish(_ record: HostRecord, _ progress: WorkflowProgress?) {
        state.withLock {
            if $0.own != record || (progress != nil && $0.progress != progress) { changes.continuation.yield() }
            ($0.own, $0.progress) = (record, progress)
        }
    }

    /// Whether the store has taken a record of this run in which the host is ready.
    var isStoredAsReady: Bool { state.withLock { $0.isStoredAsReady } }

    /// Returns all records, if they have changed since the last call.
    func takeRecords() -> [SharedRecord]? {
        var count: UInt64 = 0
        guard read(news, &count, 8) > 0 else { return nil }
        return state.withLock { $0.seen.count == prefixes.count ? $0.seen.values.flatMap { $0.values.joined() } : nil }
    }

    /// Writes or deletes the record a last time. If the store does not answer soon, the lease deletes it.
    func close(keepsRecord: Bool) {
        state.withLock { $0.keepsRecord = keepsRecord }
        changes.continuation.finish()
        closed.wait(atMost: .seconds(3))
    }

    private var client: EtcdClient? { state.withLock { $0.client } }

    /// Switches to the agent if the store does not let the runner in, and returns whether it has.
    private func leaveStore(after error: any Error) async -> Bool {
        guard relay != nil, (error as? EtcdError)?.isAccessRefused == true else { return false }
        await state.withLock { $0.client.take() }?.close()
        return true
    }

    private func keepPublished(at key: String) async {
        var keeper: LeaseKeeper?
        var hasComplained = false
        for await _ in changes.stream {
            do {
                let (own, progress) = state.withLock { ($0.own, $0.progress) }
                if let client {
                    if keeper == nil || keeper?.loss != nil { keeper = try await keepLease(client) }
                    _ = try await client.put(key, own.json, lease: keeper?.lease)
                } else {
                    try await relay?.keep(own)
                }
                if own.isReady, !isStoredAsReady {
                    state.withLock { $0.isStoredAsReady = true }
                    announce()
                }
                // The progress is written after the record, so that a step on another host finds the outputs of the step
                // before it.
                if let progress { try await keep(progress, of: own.instance.assembly) }
                hasComplained = false
            } catch {
                if await !leaveStore(after: error) {
                    if !hasComplained { say("cannot write \(key), and keeps trying: \(error)") }
                    hasComplained = true
                    try? await Task.sleep(for: .seconds(1))
                }
                changes.continuation.yield()
            }
        }
        let (own, keepsRecord) = state.withLock { ($0.own, $0.keepsRecord) }
        if !keepsRecord {
            if client == nil { try? await relay?.delete(own) } else { try? await keeper?.revoke() }
        }
        closed.signal()
    }

    /// A destroy deletes the order, and no progress may outlast it.
    private func keep(_ progress: WorkflowProgress, of assembly: String) async throws {
        guard let client else {
            try await relay?.keep(progress)
            return
        }
        _ = try await client.commit(
            Transaction.if(.exists(LifecycleLayout.order(assembly)))
                .then(.put(LifecycleLayout.progress(assembly) + progress.host, progress.json)))
    }

    private func keepLease(_ client: EtcdClient) async throws -> LeaseKeeper {
        let keeper = try await client.keepLease(timeToLive: RelayedRecords.leaseTime)
        Task.detached {
            _ = try? await keeper.waitUntilLost()
            self.changes.continuation.yield()
        }
        return keeper
    }

    /// Follows the records in the store for as long as it lets the runner in, and then through the agent.
    private func followAll(_ decode: @escaping @Sendable ([UInt8]) -> [SharedRecord]) async {
        await withDiscardingTaskGroup { group in
            for prefix in prefixes {
                group.addTask { await self.follow(prefix, decode) }
            }
        }
        guard let relay else { return }
        // The agent keeps nothing, so the runner renews its record by writing it again.
        Task.detached {
            repeat {
                self.changes.continuation.yield()
            } while (try? await Task.sleep(for: RelayedRecords.leaseTime / 5)) != nil
        }
        var revision: Int64 = 0
        let pauses = BackOff(first: .milliseconds(500), longest: .seconds(1))
        while let read = try? await pauses.retry({ try await relay.read(after: revision) }) {
            revision = read.revision
            // The answer has the records of all prefixes.
            var seen = Dictionary(uniqueKeysWithValues: prefixes.map { ($0, [String: [SharedRecord]]()) })
            seen[prefixes[0]] = ["": read.values.flatMap { decode(Array($0.utf8)) }]
            state.withLock { $0.seen = seen }
            announce()
        }
    }

    /// Returns when the records go through the agent.
    private func follow(_ prefix: String, _ decode: ([UInt8]) -> [SharedRecord]) async {
        guard let client else { return }
        var records: [String: [SharedRecord]] = [:]
        try? await StoreFollower(client, of: prefix, logger: nil, longestPause: .seconds(1)).run { read in
            let stored = try await read.keys(in: .prefix(prefix))
            records = Dictionary(stored.map { ($0.keyText, decode($0.value)) }) { first, _ in first }
            deliver(records, of: prefix)
            return [.prefix(prefix)]
        } events: { events in
            for event in events { records[event.kv.keyText] = event.kind == .put ? decode(event.kv.value) : nil }
            deliver(records, of: prefix)
        } failure: { error in
            if await leaveStore(after: error) || self.client == nil { throw StoreFollower.Signal.stop }
        }
    }

    private func deliver(_ records: [String: [SharedRecord]], of prefix: String) {
        state.withLock { $0.seen[prefix] = records }
        announce()
    }

    private func announce() {
        var one: UInt64 = 1
        _ = write(news, &one, 8)
    }
}

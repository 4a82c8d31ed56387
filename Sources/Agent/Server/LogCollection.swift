import AgentAPI
import AgentCore
import Dispatch
import GRPC
import LaunchModel
import LocalNode
import NIOCore
import Synchronization
import Waiting

/// Hands the lines of all instances to the analytics, and delays the deletion of lines that it has not stored yet.
/// Without a connected analytics it does no work and delays nothing.
final class LogCollection: AgentService {
    /// The longest delay of a deletion.
    private static let patience: DispatchTimeInterval = .seconds(5)
    private static let mostUncollectedRuns = 20
    private static let scanInterval: Duration = .milliseconds(250)

    private struct State {
        var call: RPCCall?
        /// The run in which the stored lines of each instance end.
        var stored: [InstanceID: RunKey] = [:]
        var deletions: [Int: (instance: InstanceID, proceed: @Sendable () -> Void)] = [:]
        var lastDeletion = 0
    }

    let methods = [RPCMethod(path: AgentMethod.collect, clientStreaming: true, serverStreaming: true)]
    private let context: NodeContext
    private let queue = DispatchQueue(label: "agent.collection")
    private let state = Mutex(State())

    init(_ context: NodeContext) { self.context = context }

    func makeService(firstMethod: Int) -> (any RPCLoopService)? { CollectionService(self) }

    /// Calls `proceed` when the analytics has stored the instance's last line, or after ``patience`` at the latest.
    func whenCollected(_ instance: InstanceID, _ proceed: @escaping @Sendable () -> Void) {
        let id: Int? = state.withLock {
            guard $0.call != nil else { return nil }
            $0.lastDeletion += 1
            $0.deletions[$0.lastDeletion] = (instance, proceed)
            return $0.lastDeletion
        }
        guard let id else { return proceed() }
        DispatchQueue.global().asyncAfter(deadline: .now() + Self.patience) { self.allowDeletion(id) }
    }

    /// Returns how many of an instance's newest runs should stay for the analytics.
    func uncollectedRuns(of instance: InstanceID) -> Int {
        let (isCollecting, stored) = state.withLock { ($0.call != nil, $0.stored[instance]) }
        guard isCollecting else { return 0 }
        return min(Self.mostUncollectedRuns, context.data.runs(of: instance).count { $0 >= stored ?? $0 })
    }

    /// Ends the call. The next agent carries out the deletions that wait.
    func close() {
        let call = state.withLock {
            $0.deletions = [:]
            return $0.call.take()
        }
        call?.end(.unavailable, "the agent stops")
    }

    func run() async {
        await waitForCancellation()
        // The agent's server would wait for the open call before it stops.
        close()
    }

    private func allowDeletion(_ id: Int) { state.withLock { $0.deletions.removeValue(forKey: id) }?.proceed() }

    fileprivate func answer(_ call: RPCCall, _ request: Megam_CollectRequest, receipts: AsyncStream<Void>) async throws
    {
        let (node, data) = (context.configuration.nodeName, context.data)
        guard request.node == node else { return call.end(.failedPrecondition, "its address now belongs to \(node)") }
        guard let cluster = try await queue.result(of: { try data.readCluster() }), cluster.id == request.cluster else {
            return call.end(.failedPrecondition, "it works for another cluster")
        }
        state.withLock { exchange(&$0.call, with: call) }?.end(.aborted, "another analytics collects the lines now")
        defer { state.withLock { if $0.call == call { ($0.call, $0.stored) = (nil, [:]) } } }
        let scanner = LogScanner(data, cluster: cluster, places: request.places, logger: context.logger)
        markStored(request.places, gone: [])
        var scan = LogScanner.Scan(hasMore: true)
        var receipts = receipts.makeAsyncIterator()
        while true {
            let message: [UInt8] = try scan.response.serializedBytes()
            let unsent = try await call.eventLoop.submit {
                defer { call.send { $0.writeBytes(message) } }
                return call.bufferedBytes
            }.get()
            guard unsent < 8 << 20 else {
                return call.end(.resourceExhausted, "read each response before the next request")
            }
            guard await receipts.next() != nil else { return call.end(.ok, "") }
            markStored(scan.response.batches.map(\.end), gone: scan.response.gone)
            repeat {
                if !scan.hasMore { try await Task.sleep(for: Self.scanInterval) }
                guard let waiting = state.withLock({ $0.call == call ? $0.deletions.mapValues(\.instance) : nil })
                else { return }
                scan = try await queue.result { scanner.scan(urgent: Set(waiting.values)) }
                for (id, instance) in waiting where !scan.unfinished.contains(instance) { allowDeletion(id) }
            } while scan.response.batches.isEmpty && scan.response.gone.isEmpty
        }
    }

    private func markStored(_ places: [Megam_LogPlace], gone: [String]) {
        state.withLock { state in
            for (instance, cursor) in places.compactMap(\.parsed) {
                state.stored[instance] = RunKey(instance, token: cursor.token, attempt: cursor.attempt)
            }
            for instance in gone.compactMap({ InstanceID($0) }) { state.stored[instance] = nil }
        }
    }
}

/// Receives the calls of one event loop.
private final class CollectionService: RPCLoopService {
    private let collection: LogCollection
    private var calls: [RPCCall: (task: Task<Void, Never>, receipts: AsyncStream<Void>.Continuation)] = [:]

    init(_ collection: LogCollection) { self.collection = collection }

    func handle(_ batch: [RPCEvent]) {
        for event in batch {
            switch event {
            case .message(let call, let bytes):
                if let open = calls[call] { open.receipts.yield() } else { begin(call, bytes) }
            case .requestEnd(let call): call.finish(code: .ok, message: "")
            case .cancelled: break
            }
        }
        for call in calls.keys where !call.isOpen { calls.removeValue(forKey: call)?.task.cancel() }
    }

    func handleHTTP(_ request: HTTPExchange) { request.respond(status: 404, headers: [], body: ByteBuffer()) }

    private func begin(_ call: RPCCall, _ bytes: ByteBuffer) {
        guard let request = try? Megam_CollectRequest(serializedBytes: Array(bytes.readableBytesView)) else {
            return call.finish(code: .invalidArgument, message: "the request cannot be decoded")
        }
        let (stream, receipts) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
        let task = Task { [collection] in
            do { try await collection.answer(call, request, receipts: stream) } catch {
                call.end(.unavailable, "\(error)")
            }
        }
        calls[call] = (task, receipts)
    }
}

extension RPCCall {
    fileprivate func end(_ code: GRPCStatus.Code, _ message: String) {
        eventLoop.execute { self.finish(code: code, message: message) }
    }
}

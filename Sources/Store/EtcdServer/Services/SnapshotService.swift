import EtcdAPI
import GRPC
import NIOCore
import Replica
import Snapshots
import Storage
import Synchronization
import Waiting

/// `etcdserverpb.Maintenance/Snapshot`. Each call has a thread that reads a view of the state, and makes the next part
/// when the client has taken the last.
final class SnapshotService: APIService {
    static var methods: [ServiceMethod<SnapshotService>] {
        [
            .init(
                "/etcdserverpb.Maintenance/Snapshot", snapshot, .serverStream, needs: .right(.snapshot),
                json: (["maintenance/snapshot"], Etcdserverpb_SnapshotRequest.self, Etcdserverpb_SnapshotResponse.self))
        ]
    }

    /// The limit for the whole member.
    private static let maximumStreams = 8

    private let calls: PendingCalls
    /// A call stays here until its thread has ended.
    private var streams: [RPCCall: (stream: SnapshotStream, thread: WorkerThread)] = [:]
    private var isStopped = false
    private var metrics: SnapshotMetrics { calls.member.metrics.snapshots }

    init(_ calls: PendingCalls) { self.calls = calls }

    private func snapshot(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        _ = try decode(Etcdserverpb_SnapshotRequest.self, message)
        guard !isStopped else { throw .serverStopped }
        // A client on a WebSocket can send its request again. Ignore that, so that a call streams only one snapshot.
        guard streams[call] == nil else { return }
        guard metrics.streams.add(1, ordering: .relaxed).newValue <= Self.maximumStreams else {
            metrics.streams.subtract(1, ordering: .relaxed)
            throw .tooManyRequests
        }
        let service = NIOLoopBound(self, eventLoop: call.eventLoop)
        let caller = calls.access.lastingCaller(of: call).ofRunningStream
        let stream = SnapshotStream(call) { service.value.endIfForbidden(call, caller) }
        let (member, header) = (calls.member, calls.header(revision: 0))
        let thread = WorkerThread(name: "snapshot") { @Sendable in
            WorkerThread.lowerOwnPriority()
            let status = stream.sendSnapshot(of: member, header)
            service.eventLoop.execute { service.value.finish(call, status) }
        }
        streams[call] = (stream, thread)
    }

    /// Judges the caller before each part, because the view may be newer than the state that admitted the call.
    private func endIfForbidden(_ call: RPCCall, _ caller: Caller) {
        calls.access.refresh()
        if let error = calls.access.refusal(of: .snapshot, by: caller) { end(call, GRPCStatus(error)) }
    }

    private func finish(_ call: RPCCall, _ status: GRPCStatus) {
        guard let entry = streams.removeValue(forKey: call) else { return }
        entry.thread.detach()
        metrics.streams.subtract(1, ordering: .relaxed)
        call.finish(status)
    }

    func end(_ call: RPCCall, _ status: GRPCStatus?) {
        streams[call]?.stream.cancel()
        if let status { call.finish(status) }
    }

    /// Waits for the threads, because the state's files cannot close before they release their views.
    func endAll(_ status: GRPCStatus) {
        isStopped = true
        for call in streams.keys { end(call, status) }
        for entry in exchange(&streams, with: [:]).values { entry.thread.join() }
    }
}

/// Carries the parts of one snapshot from its thread to its call, at the client's pace.
private final class SnapshotStream: Sendable {
    /// A view keeps compacted records on the disk, so a client that reads nothing for so long loses its call.
    private static let longestStallSeconds = 120

    private let call: RPCCall
    private let eventLoop: any EventLoop
    private let drained = MonotonicSemaphore()
    private let isCancelled = Atomic(false)
    /// Runs on the call's loop, and may end the call.
    private let beforeEachPart: @Sendable () -> Void

    init(_ call: RPCCall, beforeEachPart: @escaping @Sendable () -> Void) {
        self.call = call
        self.beforeEachPart = beforeEachPart
        eventLoop = call.eventLoop
        drained.signal()
    }

    func cancel() {
        isCancelled.store(true, ordering: .relaxed)
        drained.signal()
    }

    /// Returns the status with which the call ends. The view is released by then.
    func sendSnapshot(of member: MemberPort, _ header: ResponseHeader) -> GRPCStatus {
        do {
            let start = ContinuousClock.now
            let source = try member.snapshotSource()
            var header = header
            header.revision = source.revision
            try source.write(checkCancellation: checkCancellation) { try send($0, remainingBytes: $1, header) }
            member.metrics.snapshots.sent.observe(.now - start)
            return .ok
        } catch {
            return error as? GRPCStatus ?? GRPCStatus(error is SnapshotError ? .unavailable : .internal, "\(error)")
        }
    }

    private func checkCancellation() throws {
        if isCancelled.load(ordering: .relaxed) { throw CancellationError() }
    }

    private func send(_ part: [UInt8], remainingBytes: Int, _ header: ResponseHeader) throws {
        // SnapshotResponse { header 1, remaining_bytes 2, blob 3, version 4 }
        let message = BulkMessage { buffer in
            if remainingBytes > 0 { buffer.writeVarintField(2, UInt64(remainingBytes)) }
            buffer.writeBytesField(3, part)
            buffer.writeBytesField(4, Array(VersionText.snapshot.utf8))
        }
        guard drained.wait(atMost: .seconds(Self.longestStallSeconds)) else {
            throw GRPCStatus(.aborted, "the client took no part of the snapshot for \(Self.longestStallSeconds) s")
        }
        eventLoop.execute { [call, drained, beforeEachPart] in
            beforeEachPart()
            call.send(message) { header.write(into: &$0) }
            call.whenDrained { drained.signal() }
        }
    }
}

import EtcdAPI
import GRPC
import NIOCore
import Replica

/// A client's `Watch` call, with any number of watches.
struct WatchStream {
    /// Identifies the stream to the apply stage, because the call may be gone when the answer comes.
    var number: UInt64
    /// The watches, by the id that the client knows.
    var watches: [Int64: Watch] = [:]
    var nextID: Int64 = 0
    /// True while the watches are paused because the client reads too slowly.
    var isPaused = false

    enum Watch {
        /// The apply stage has not answered yet.
        case beingCreated(token: UInt64)
        case open(WatchID)
        /// Ended by a compaction. As in etcd its id is taken until the client cancels it.
        case compacted
    }

    /// Takes the id that the client wants, or for 0 the next free one.
    /// - Returns: nil if the stream already has a watch with that id.
    mutating func claim(_ wanted: Int64, token: UInt64) -> Int64? {
        var id = wanted
        if id == 0 {
            while watches[nextID] != nil { nextID += 1 }
            id = nextID
            nextID += 1
        }
        guard watches[id] == nil else { return nil }
        watches[id] = .beingCreated(token: token)
        return id
    }

    var open: [WatchID] {
        watches.values.compactMap { watch in
            if case .open(let id) = watch { id } else { nil }
        }
    }
}

/// The call and the client's id to which a watch's events go.
struct WatchOwner {
    var call: RPCCall
    var watchID: Int64
    /// Whether events that exceed the message limit are split over several messages.
    var fragments = false
    /// True if the client cancelled the watch before its creation was answered.
    var isCancelled = false
}

/// `etcdserverpb.Watch`.
///
/// As in etcd, a stream goes on after its client has sent the last request; the client ends it by cancelling.
final class WatchService: APIService {
    static var methods: [ServiceMethod<WatchService>] {
        [
            .init(
                "/etcdserverpb.Watch/Watch", watch, .bidirectional, needs: .rightsOfRequest,
                json: (["watch"], Etcdserverpb_WatchRequest.self, Etcdserverpb_WatchResponse.self))
        ]
    }

    private let calls: PendingCalls
    private let metrics: Metrics
    private var watchStreams: [RPCCall: WatchStream] = [:]
    /// The streams' calls, by `WatchStream.number`.
    private var watchCalls: [UInt64: RPCCall] = [:]
    private var watchOwners: [WatchID: WatchOwner] = [:]
    /// The watches that the apply stage has not created yet, by token.
    private var watchCreations: [UInt64: WatchOwner] = [:]

    init(_ calls: PendingCalls) {
        self.calls = calls
        metrics = calls.member.metrics
    }

    /// The watch id in refused creations and in answers to progress requests.
    private static let noWatch: Int64 = -1
    /// Bytes that may wait for a stream's client; past it the stream's watches pause.
    static let largestBacklog = 8 << 20
    /// The limit for all streams of the loop together. Each stream gets an equal share.
    private static let largestBacklogOfAll = 256 << 20

    private func watch(_ message: ByteBuffer, _ call: RPCCall) throws(GRPCStatus) {
        let request = try decode(Etcdserverpb_WatchRequest.self, message)
        if watchStreams[call] == nil {
            // A late message of an ended stream must not start a new stream.
            guard call.isOpen else { return }
            let number = calls.nextWatchNumber()
            watchStreams[call] = WatchStream(number: number)
            watchCalls[number] = call
            metrics.watchStreams.add(1, ordering: .relaxed)
        }
        switch request.requestUnion {
        case .createRequest(let create): try createWatch(create, call)
        case .cancelRequest(let cancel): cancelWatch(cancel.watchID, call)
        case .progressRequest:
            guard let stream = watchStreams[call] else { return }
            calls.member.watch(.progress(WatchPlace(loop: calls.loop, stream: stream.number)))
        case nil: break
        }
    }

    private func createWatch(_ request: Etcdserverpb_WatchCreateRequest, _ call: RPCCall) throws(GRPCStatus) {
        guard let number = watchStreams[call]?.number else { return }
        let place = WatchPlace(loop: calls.loop, stream: number)
        func refuse(_ reason: String) { calls.member.watch(.refuse(place, reason: reason)) }
        let watch = WatchRequest(
            key: Array(request.key), rangeEnd: Array(request.rangeEnd), startRevision: request.startRevision,
            noPut: request.filters.contains(.noput), noDelete: request.filters.contains(.nodelete),
            previousKV: request.prevKv, progressNotify: request.progressNotify,
            caller: calls.access.lastingCaller(of: call))
        // Check in etcd's order. A refused request uses up no id.
        if request.startRevision < 0 { return refuse(StoreError.compacted.message) }
        try calls.access.check(.watch(watch.range), by: watch.caller)
        if watch.range.isEmpty { return refuse("mvcc: \(StoreError.emptyWatchRange.message)") }
        let token = calls.nextWatchNumber()
        // Change the stream in place, because a copy would copy all its watches.
        guard let id = watchStreams[call]?.claim(request.watchID, token: token) else {
            return refuse("mvcc: duplicate watch ID provided on the WatchStream")
        }
        weighWatches(of: call)
        watchCreations[token] = WatchOwner(call: call, watchID: id, fragments: request.fragment)
        calls.member.watch(.create(place, token: token, watch))
    }

    /// As in etcd, a refused watch leaves its stream open.
    func refuse(_ call: RPCCall, _ status: GRPCStatus) {
        guard let number = watchStreams[call]?.number else { return end(call, status) }
        calls.member.watch(.refuse(WatchPlace(loop: calls.loop, stream: number), reason: status.cancelReason))
    }

    /// An estimate of the bytes that a watch takes here and in the store, without its key.
    private static let watchBytes = 1024

    private func weighWatches(of call: RPCCall) {
        call.weigh(bytes: Self.watchBytes * (watchStreams[call]?.watches.count ?? 0))
    }

    private func refuseWatch(_ call: RPCCall, reason: String, revision: Int64) {
        let header = calls.header(revision: revision)
        call.send { buffer in
            header.write(into: &buffer)
            buffer.writeVarintField(2, UInt64(bitPattern: Self.noWatch))
            buffer.writeVarintField(3, 1)
            buffer.writeVarintField(4, 1)
            buffer.writeBytesField(6, Array(reason.utf8))
        }
    }

    private func cancelWatch(_ id: Int64, _ call: RPCCall) {
        defer { weighWatches(of: call) }
        switch watchStreams[call]?.watches.removeValue(forKey: id) {
        case .open(let watch): endWatch(watch, of: WatchOwner(call: call, watchID: id))
        case .beingCreated(let token): watchCreations[token]?.isCancelled = true
        case .compacted: confirmCancellation(of: WatchOwner(call: call, watchID: id))
        case nil: break
        }
    }

    private func endWatch(_ watch: WatchID, of owner: WatchOwner) {
        watchOwners[watch] = nil
        metrics.watchers.subtract(1, ordering: .relaxed)
        calls.member.watch(.cancel([watch]))
        confirmCancellation(of: owner)
    }

    private func confirmCancellation(of owner: WatchOwner) {
        let header = calls.header(revision: calls.member.status.revision)
        owner.call.send { buffer in
            header.write(into: &buffer)
            buffer.writeVarintField(2, UInt64(bitPattern: owner.watchID))
            buffer.writeVarintField(4, 1)
        }
    }

    func hasStream(_ call: RPCCall) -> Bool { watchStreams[call] != nil }

    func endAll(_ status: GRPCStatus) { for call in watchStreams.keys { end(call, status) } }

    func turnStreamsAway() { endAll(.memberSick) }

    func sweep(now: Int64, isLeaderless: Bool) {
        guard isLeaderless else { return }
        for call in watchStreams.keys where call.requiresLeader { end(call, .noLeader) }
    }

    func end(_ call: RPCCall, _ status: GRPCStatus?) {
        guard let stream = watchStreams.removeValue(forKey: call) else {
            if let status { call.finish(status) }
            return
        }
        watchCalls[stream.number] = nil
        let watches = stream.open
        for watch in watches { watchOwners[watch] = nil }
        metrics.watchStreams.subtract(1, ordering: .relaxed)
        metrics.watchers.subtract(watches.count, ordering: .relaxed)
        if !watches.isEmpty { calls.member.watch(.cancel(watches)) }
        if let status { call.finish(status) }
    }

    // MARK: From the apply stage

    func deliver(_ outputs: [WatchOutput]) { for output in outputs { deliver(output) } }

    private func deliver(_ output: WatchOutput) {
        switch output {
        case .created(let token, let outcome, let revision): watchCreated(token, outcome, revision)
        case .refused(let stream, let reason, let revision):
            if let call = watchCalls[stream] { refuseWatch(call, reason: reason, revision: revision) }
        case .delivery(let delivery): deliver(delivery)
        case .ended(let ended, let revision): reportRevocation(ended, revision)
        case .quiet(let watch, let revision):
            guard let owner = watchOwners[watch] else { return }
            let header = calls.header(revision: revision)
            owner.call.send { buffer in
                header.write(into: &buffer)
                buffer.writeVarintField(2, UInt64(bitPattern: owner.watchID))
            }
        case .progress(let stream, let revision):
            guard let call = watchCalls[stream] else { return }
            let header = calls.header(revision: revision)
            call.send { buffer in
                header.write(into: &buffer)
                buffer.writeVarintField(2, UInt64(bitPattern: Self.noWatch))
            }
        }
    }

    private func reportRevocation(_ ended: EndedWatch, _ revision: Int64) {
        guard let owner = watchOwners.removeValue(forKey: ended.watch) else { return }
        watchStreams[owner.call]?.watches[owner.watchID] = nil
        weighWatches(of: owner.call)
        metrics.watchers.subtract(1, ordering: .relaxed)
        let header = calls.header(revision: revision)
        owner.call.send { buffer in
            header.write(into: &buffer)
            buffer.writeVarintField(2, UInt64(bitPattern: owner.watchID))
            buffer.writeVarintField(4, 1)
            buffer.writeBytesField(6, Array(GRPCStatus(ended.reason).cancelReason.utf8))
        }
    }

    private func watchCreated(_ token: UInt64, _ outcome: Result<WatchID, StoreError>, _ revision: Int64) {
        guard let owner = watchCreations.removeValue(forKey: token) else { return }
        guard watchStreams[owner.call] != nil else {
            // The client went away meanwhile.
            if case .success(let watch) = outcome { calls.member.watch(.cancel([watch])) }
            return
        }
        switch outcome {
        case .failure(let error):
            if !owner.isCancelled { watchStreams[owner.call]?.watches[owner.watchID] = nil }
            let reason = if case .auth = error { GRPCStatus(error).cancelReason } else { "mvcc: \(error.message)" }
            refuseWatch(owner.call, reason: reason, revision: revision)
        case .success(let watch):
            watchOwners[watch] = owner
            metrics.watchers.add(1, ordering: .relaxed)
            let header = calls.header(revision: revision)
            owner.call.send { buffer in
                header.write(into: &buffer)
                buffer.writeVarintField(2, UInt64(bitPattern: owner.watchID))
                buffer.writeVarintField(3, 1)
            }
            if owner.isCancelled {
                endWatch(watch, of: owner)
                return
            }
            watchStreams[owner.call]?.watches[owner.watchID] = .open(watch)
            if watchStreams[owner.call]?.isPaused == true { calls.member.watch(.pause([watch])) }
        }
    }

    // MARK: Slow clients

    /// A client that does not read must not fill the memory: its watches wait in the history until it has read.
    private func pauseIfBehind(_ call: RPCCall) {
        let share = Self.largestBacklogOfAll / max(1, watchStreams.count)
        let allowed = min(max(share, 64 << 10), Self.largestBacklog)
        guard call.bufferedBytes > allowed, let stream = watchStreams[call], !stream.isPaused else { return }
        watchStreams[call]?.isPaused = true
        calls.member.watch(.pause(stream.open))
        call.whenDrained { [unowned self] in resume(call) }
    }

    private func resume(_ call: RPCCall) {
        guard let stream = watchStreams[call] else { return }
        watchStreams[call]?.isPaused = false
        calls.member.watch(.resume(stream.open))
    }

    // MARK: Events

    private func deliver(_ delivery: WatchDelivery) {
        guard let owner = watchOwners[delivery.watch] else { return }
        let header = calls.header(revision: delivery.revision)
        switch delivery.content {
        case .events(let events):
            metrics.eventsDelivered.add(UInt64(events.count), ordering: .relaxed)
            send(events[...], to: owner, header)
            pauseIfBehind(owner.call)
        case .compacted(let revision):
            watchOwners[delivery.watch] = nil
            watchStreams[owner.call]?.watches[owner.watchID] = .compacted
            metrics.watchers.subtract(1, ordering: .relaxed)
            // This header alone has no revision in etcd.
            let header = calls.header(revision: 0)
            owner.call.send { buffer in
                header.write(into: &buffer)
                buffer.writeVarintField(2, UInt64(bitPattern: owner.watchID))
                buffer.writeVarintField(4, 1)
                buffer.writeVarintField(5, UInt64(bitPattern: revision))
            }
        }
    }

    private func send(_ events: ArraySlice<[UInt8]>, to owner: WatchOwner, _ header: ResponseHeader) {
        let end = owner.fragments ? endOfFragment(events) : events.endIndex
        owner.call.send { buffer in
            header.write(into: &buffer)
            buffer.writeVarintField(2, UInt64(bitPattern: owner.watchID))
            if end < events.endIndex { buffer.writeVarintField(7, 1) }
            for event in events[..<end] { buffer.writeBytesField(11, event) }
        }
        if end < events.endIndex { send(events[end...], to: owner, header) }
    }

    /// Returns the end of the events that fit into one message, which holds at least one. As in etcd, the limit is that
    /// of a request plus half a mebibyte.
    private func endOfFragment(_ events: ArraySlice<[UInt8]>) -> Int {
        var left = calls.member.configuration.maxReceiveBytes
        for (index, event) in zip(events.indices, events) {
            // Count the field's tag and length too, and leave space for the header.
            left -= event.count + 8
            if left < 64, index > events.startIndex { return index }
        }
        return events.endIndex
    }
}

extension GRPCStatus {
    /// The status as Go prints it. etcd's clients compare a watch's `cancel_reason` with this text, and log in again.
    fileprivate var cancelReason: String { "rpc error: code = \(code.name) desc = \(message)" }
}

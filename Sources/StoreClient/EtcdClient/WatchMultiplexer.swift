import EtcdAPI
import GRPC
import Synchronization

/// All watches of a client over one stream at a time. When the stream is lost, every watch is created again on
/// the next one from the revision after the last that it was told. A watch ends if another cluster answers, because
/// its revisions are those of the cluster that it began in.
///
/// A stream keeps the token that opened it. When the store refuses a watch for that token, all watches move to a new stream.
///
/// The ids on the wire are the client's own and never used twice, so that answers to a watch that was parked or
/// cancelled cannot be taken for those of its successor. (Servers take such ids since etcd 3.4.)
actor WatchMultiplexer {
    private typealias Stream = EtcdStream<Etcdserverpb_WatchRequest, Etcdserverpb_WatchResponse>

    private struct Entry {
        let feed: WatchFeed
        /// `startRevision` moves on with what was told.
        var request: Etcdserverpb_WatchCreateRequest
        /// The cluster that `startRevision` belongs to; nil until that is known.
        var clusterID: UInt64?
        var hasStarted = false
        /// On the current stream, once it was asked for there.
        var wireID: Int64?
        /// Stopped on the server until its reader has caught up.
        var isParked = false
        /// The first events of a revision whose others are to come in the stream's next answer.
        var unfinished: [Mvccpb_Event] = []
        /// Counts the refusals since the store last accepted the watch.
        var loginRetries = LoginRetries()
    }

    private let pool: ConnectionPool
    private let identity: StoreIdentity
    private let login: Login
    private let options: EtcdClientOptions
    private let numbers = Atomic<UInt64>(0)
    private var entries: [UInt64: Entry] = [:]
    private var isClosed = false
    private var runner: Task<Void, Never>?

    // The state of the current stream.
    private var stream: Stream?
    private var numberOfWireID: [Int64: UInt64] = [:]
    private var lastWireID: Int64 = 0
    /// Asked for and not confirmed: the server answers in order.
    private var unconfirmed: [Int64] = []
    /// A bound for each unanswered progress request, oldest first. Its answer applies only to watches with a lower wire id,
    /// which were confirmed before the request.
    private var progressBounds: [Int64] = []
    /// Set when the stream's token was refused: the pause before the next stream.
    private var renewalPause: Duration?

    init(pool: ConnectionPool, login: Login, identity: StoreIdentity, options: EtcdClientOptions) {
        self.pool = pool
        self.identity = identity
        self.login = login
        self.options = options
    }

    // MARK: The client's side

    nonisolated func takeNumber() -> UInt64 { numbers.wrappingAdd(1, ordering: .relaxed).newValue }

    func add(_ number: UInt64, _ request: Etcdserverpb_WatchCreateRequest, _ feed: WatchFeed, clusterID: UInt64?) {
        // The watch may have been cancelled already, because adding and cancelling run in separate tasks, in either order.
        guard !feed.hasEnded else { return }
        guard !isClosed else {
            feed.end(EtcdError.clientClosed)
            return
        }
        entries[number] = Entry(feed: feed, request: request, clusterID: clusterID)
        create(number)
        if runner == nil { runner = Task { await run() } }
    }

    func remove(_ number: UInt64) {
        if let entry = entries.removeValue(forKey: number) { dropFromServer(entry) }
    }

    func unpark(_ number: UInt64) {
        guard entries[number]?.isParked == true else { return }
        entries[number]?.isParked = false
        create(number)
    }

    func requestProgress(_ number: UInt64) {
        guard let stream, let id = entries[number]?.wireID, !unconfirmed.contains(id), progressBounds.count < 1024
        else { return }
        var request = Etcdserverpb_WatchRequest()
        request.progressRequest = Etcdserverpb_WatchProgressRequest()
        progressBounds.append(unconfirmed.first ?? lastWireID + 1)
        send(request, on: stream)
    }

    /// Ends the watches that began in another cluster than the one that has sent this header.
    func endWatches(ofOtherClustersThan header: Etcdserverpb_ResponseHeader) {
        for (number, entry) in entries where entry.clusterID ?? header.clusterID != header.clusterID {
            endAsReplaced(number, entry, header)
        }
    }

    private func endAsReplaced(_ number: UInt64, _ entry: Entry, _ header: Etcdserverpb_ResponseHeader) {
        dropFromServer(entry)
        finish(number, .compacted(header.revision), nil)
    }

    func close() async {
        isClosed = true
        let ended = entries.values.map(\.feed)
        entries.removeAll()
        for feed in ended { feed.end(EtcdError.clientClosed) }
        stream?.cancel()
        runner?.cancel()
        await runner?.value
    }

    // MARK: The stream

    private func run() async {
        while !isClosed, !entries.isEmpty {
            let pick: ConnectionPool.Pick
            let ticket: Login.Ticket
            do {
                pick = try await pool.pick(before: nil)
                ticket = try await login.ticket(for: pick, before: nil)
            } catch {
                failAll(error as? EtcdError ?? .clientClosed)
                break
            }
            guard !isClosed else { break }
            let metadata = options.metadata(requiresLeader: options.requireLeader, token: ticket.token)
            let opened = Stream(.watch, pick, pool, login, ticket, metadata: metadata)
            streamOpened(opened)
            let end = await read(opened)
            if let end, end.loginReason != nil {
                for number in entries.keys.sorted() { refused(number, end, isAtCreation: false) }
            }
            streamLost()
            guard !isClosed else { break }
            if let pause = renewalPause.take() {
                await login.discard(ticket)
                try? await Task.sleep(for: pause)
            } else if let end, !RetryRules.isWatchResumable(end.code) {
                failAll(end)
            } else {
                await pool.failed(pick, end ?? EtcdError(.unavailable, "it ended the watches"))
            }
        }
        runner = nil
    }

    /// Takes in what comes until the stream ends; nil: the server ended it without an error.
    private func read(_ opened: Stream) async -> EtcdError? {
        do {
            while renewalPause == nil, let response = try await opened.next() { received(response) }
            return nil
        } catch { return error }
    }

    private func streamOpened(_ opened: Stream) {
        stream = opened
        for number in entries.keys.sorted() { create(number) }
    }

    private func streamLost() {
        stream?.cancel()
        stream = nil
        numberOfWireID.removeAll()
        unconfirmed.removeAll()
        progressBounds.removeAll()
        for number in entries.keys {
            entries[number]?.wireID = nil
            entries[number]?.unfinished.removeAll()
        }
    }

    private func failAll(_ error: EtcdError) {
        let ended = entries.values.map(\.feed)
        entries.removeAll()
        for feed in ended { feed.end(error) }
    }

    private func create(_ number: UInt64) {
        guard let stream, let entry = entries[number], entry.wireID == nil, !entry.isParked else { return }
        lastWireID += 1
        var request = Etcdserverpb_WatchRequest()
        request.createRequest = entry.request
        request.createRequest.watchID = lastWireID
        entries[number]?.wireID = lastWireID
        numberOfWireID[lastWireID] = number
        unconfirmed.append(lastWireID)
        send(request, on: stream)
    }

    private func dropFromServer(_ entry: Entry) {
        guard let id = entry.wireID else { return }
        numberOfWireID[id] = nil
        // The server may not know an unconfirmed watch yet. Such a watch is cancelled when its confirmation arrives.
        if !unconfirmed.contains(id) { cancelOnServer(id) }
    }

    private func cancelOnServer(_ id: Int64) {
        guard let stream else { return }
        var request = Etcdserverpb_WatchRequest()
        request.cancelRequest.watchID = id
        send(request, on: stream)
    }

    private func send(_ request: Etcdserverpb_WatchRequest, on stream: Stream) {
        // Encoding fails only for a message with required fields, or of more than 2 GB.
        try? stream.send(request)
    }

    // MARK: What the server says

    private func received(_ response: Etcdserverpb_WatchResponse) {
        if identity.observe(response.header.clusterID) { endWatches(ofOtherClustersThan: response.header) }
        if response.created {
            confirmed(response)
        } else if response.watchID == -1 {
            progressed(response)
        } else if let number = numberOfWireID[response.watchID], let entry = entries[number] {
            if response.compactRevision != 0 {
                finish(number, .compacted(response.compactRevision), nil)
            } else if response.canceled {
                refused(number, EtcdError(watchCancelledBecause: response.cancelReason), isAtCreation: false)
            } else {
                deliver(response, to: number, entry)
            }
        }
    }

    private func confirmed(_ response: Etcdserverpb_WatchResponse) {
        // A refused creation carries no id: it is the one that was asked for first.
        let isRefused = response.watchID == -1 || response.canceled
        guard let id = response.watchID == -1 ? unconfirmed.first : response.watchID,
            let index = unconfirmed.firstIndex(of: id)
        else { return }
        unconfirmed.remove(at: index)
        guard let number = numberOfWireID[id], let entry = entries[number] else {
            if !isRefused { cancelOnServer(id) }
            return
        }
        if response.compactRevision != 0 { return finish(number, .compacted(response.compactRevision), nil) }
        if isRefused {
            return refused(number, EtcdError(watchCancelledBecause: response.cancelReason), isAtCreation: true)
        }
        entries[number]?.loginRetries = LoginRetries()
        if response.header.clusterID != 0 {
            // The client may have noticed the other cluster before this watch was added.
            guard entry.clusterID ?? response.header.clusterID == response.header.clusterID else {
                return endAsReplaced(number, entry, response.header)
            }
            entries[number]?.clusterID = response.header.clusterID
        }
        if entry.request.startRevision == 0 {
            entries[number]?.request.startRevision = response.header.revision + 1
        }
        guard !entry.hasStarted, let start = entries[number]?.request.startRevision else { return }
        entries[number]?.hasStarted = true
        hand(.started(from: start), to: number)
    }

    /// Ends the watch with the error, unless a new token may help. A running watch that is denied has lost its right.
    private func refused(_ number: UInt64, _ error: EtcdError, isAtCreation: Bool) {
        let doubtsDenial = isAtCreation || stream?.ticket.token == nil
        guard login.isRenewable,
            let pause = entries[number]?.loginRetries.pause(after: error, doubtsDenial: doubtsDenial)
        else { return finish(number, nil, error) }
        // Each accepted creation resets the retry count. So a running watch always gets a minimum pause, or one that is
        // accepted and then ended each time would spin.
        renewalPause = max(renewalPause ?? .zero, pause, isAtCreation ? .zero : options.backOff.lowerBound)
    }

    private func deliver(_ response: Etcdserverpb_WatchResponse, to number: UInt64, _ entry: Entry) {
        guard !response.events.isEmpty || !entry.unfinished.isEmpty else {
            // An answer without events is a progress notification. It comes in order with the watch's events, so the watch
            // can safely resume after its revision.
            entries[number]?.request.startRevision = max(entry.request.startRevision, response.header.revision + 1)
            return hand(.progress(response.header.revision), to: number)
        }
        var fresh = entry.unfinished + response.events.filter { $0.kv.modRevision >= entry.request.startRevision }
        entries[number]?.unfinished.removeAll()
        if response.fragment, let revision = fresh.last?.kv.modRevision {
            // A large answer comes in parts, which may end within a revision.
            let whole = fresh.prefix { $0.kv.modRevision < revision }
            entries[number]?.unfinished = Array(fresh[whole.endIndex...])
            fresh = Array(whole)
        }
        guard let last = fresh.last else { return }
        entries[number]?.request.startRevision = last.kv.modRevision + 1
        hand(.events(fresh.map(WatchEvent.init)), to: number)
    }

    /// Handles the answer to a progress request. It does not advance the revision from which a watch resumes, because etcd
    /// before 3.5.8 could send this answer before the last events.
    private func progressed(_ response: Etcdserverpb_WatchResponse) {
        guard !progressBounds.isEmpty else { return }
        let bound = progressBounds.removeFirst()
        for (id, number) in numberOfWireID where id < bound { hand(.progress(response.header.revision), to: number) }
    }

    private func hand(_ update: WatchUpdate, to number: UInt64) {
        guard let entry = entries[number], entry.feed.deliver(update), !entry.isParked else { return }
        entries[number]?.isParked = true
        entries[number]?.wireID = nil
        entries[number]?.unfinished.removeAll()
        dropFromServer(entry)
    }

    private func finish(_ number: UInt64, _ last: WatchUpdate?, _ error: EtcdError?) {
        guard let entry = entries.removeValue(forKey: number) else { return }
        if let id = entry.wireID { numberOfWireID[id] = nil }
        if let last { _ = entry.feed.deliver(last) }
        entry.feed.end(error)
    }
}

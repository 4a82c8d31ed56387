import EtcdAPI
import NIOCore

/// Serves the watches of many clients from few watches on a member, which are called feeds here. It does no I/O.
///
/// Each watch starts on a feed of its own, so the member checks the request and fixes the first revision. Once a feed
/// has caught up, it is merged with the other feed of the same range and options. Every watch knows the next revision
/// that it is owed, and its feed is never ahead of that. So a watch can move to a new feed at any time without a gap
/// or a repeat: after a merge, after a slow client's pause, and on another member.
final class WatchCoalescer<Client: Hashable> {
    /// A create request without the fields that may differ between the watches of a feed.
    private typealias Subject = Etcdserverpb_WatchCreateRequest

    private final class Watcher {
        let client: Client
        let request: Etcdserverpb_WatchCreateRequest
        /// The id that the client knows; nil until the member has accepted the watch.
        var id: Int64?
        var nextRevision: Int64
        weak var feed: Feed?
        /// The member has ended the watch. As in etcd, its id is taken until the client cancels it.
        var isOver = false

        init(_ client: Client, _ request: Etcdserverpb_WatchCreateRequest) {
            self.client = client
            self.request = request
            nextRevision = request.startRevision
        }

        var weight: Int { 1024 + request.key.count + request.rangeEnd.count }

        /// Whether a progress notice for this revision may be sent. A client resumes after the last revision that it was
        /// told, so an earlier one would bring it events from before its start, or events that it already has.
        func canHear(of revision: Int64) -> Bool { request.startRevision <= revision && nextRevision <= revision &+ 1 }
    }

    private final class Feed {
        let id: Int64
        let subject: Subject
        var nextRevision: Int64
        var watchers: [ObjectIdentifier: Watcher] = [:]
        /// The store's revision and the ledger's mark when the member accepted the feed.
        var accepted: (revision: Int64, mark: Int)?

        init(id: Int64, subject: Subject, nextRevision: Int64) {
            self.id = id
            self.subject = subject
            self.nextRevision = nextRevision
        }
    }

    private enum Request {
        case create(Watcher)
        case cancel(Int64)
        case progress
    }

    private final class Session {
        var watchers: [Int64: Watcher] = [:]
        /// Requests are answered in order, so they wait here behind a creation that the member has not answered.
        var requests = CircularBuffer<Request>()
        var nextID: Int64 = 0
        var isPaused = false
        /// The marks of the oldest progress request that waits, and of the newest.
        var progressMark: Int?
        var lastProgressMark = 0
        var watcherBytes = 0

        /// Returns the id that the client wants, or for 0 the next free id; nil if it is taken.
        func claim(_ wanted: Int64) -> Int64? {
            guard wanted == 0 else { return watchers[wanted] == nil ? wanted : nil }
            while watchers[nextID] != nil { nextID += 1 }
            defer { nextID += 1 }
            return nextID
        }
    }

    /// The header for answers that the proxy makes itself.
    var header = Etcdserverpb_ResponseHeader()
    private(set) var progress = ProgressLedger()

    private let toClient: (Client, WatchNotice) -> Bool
    private var toMember: ((Etcdserverpb_WatchRequest) -> Void)?
    private var trustsProgress = false
    private var sessions: [Client: Session] = [:]
    private var feeds: [Int64: Feed] = [:]
    private var caughtUp: [Subject: Feed] = [:]
    /// The feeds whose creation is not answered, in order. A refusal does not name its feed.
    private var unanswered = CircularBuffer<Int64>()
    private var lastFeedID: Int64 = 0

    /// - Parameter toClient: sends a notice, and returns false if the client is to get no events until ``resume(_:)``.
    init(toClient: @escaping (Client, WatchNotice) -> Bool) { self.toClient = toClient }

    var clients: some Collection<Client> { sessions.keys }
    var feedCount: Int { feeds.count }
    var watchCount: Int { feeds.values.reduce(0) { $0 + $1.watchers.count } }
    /// The oldest feed that waits for the member's answer.
    var awaitedFeed: Int64? { unanswered.first }

    /// The clients whose running watches wait for that answer.
    var resumingClients: [Client] {
        awaitedFeed.flatMap { feeds[$0] }?.watchers.values.filter { $0.id != nil }.map(\.client) ?? []
    }
    /// The range and the options of some feed; nil if there is none.
    var anySubject: Etcdserverpb_WatchCreateRequest? { feeds.first?.value.subject }

    func subject(ofFeed id: Int64) -> Etcdserverpb_WatchCreateRequest? { feeds[id]?.subject }

    /// Estimates the memory that a client's watches take.
    func bytes(of client: Client) -> Int { sessions[client].map { $0.watcherBytes + 16 * $0.requests.count } ?? 0 }

    // MARK: From the clients

    func handle(_ request: Etcdserverpb_WatchRequest, from client: Client) {
        let session = sessions[client] ?? Session()
        sessions[client] = session
        switch request.requestUnion {
        case .createRequest(let create):
            let watcher = Watcher(client, create)
            session.watcherBytes += watcher.weight
            session.requests.append(.create(watcher))
            openFeed(for: [watcher], from: watcher.nextRevision)
        case .cancelRequest(let cancel): session.requests.append(.cancel(cancel.watchID))
        case .progressRequest: session.requests.append(.progress)
        case nil: break
        }
        answerRequests(of: session)
        askForProgress()
    }

    func remove(_ client: Client) {
        guard let session = sessions.removeValue(forKey: client) else { return }
        for watcher in session.watchers.values { detach(watcher) }
        for case .create(let watcher) in session.requests { detach(watcher) }
    }

    /// Lets the watches of a slow client catch up from the member's history.
    func resume(_ client: Client) {
        guard let session = sessions[client], session.isPaused else { return }
        session.isPaused = false
        for watcher in session.watchers.values where !watcher.isOver {
            openFeed(for: [watcher], from: watcher.nextRevision)
        }
    }

    private func answerRequests(of session: Session) {
        while let request = session.requests.first {
            switch request {
            case .create: return
            case .cancel(let id):
                guard let watcher = session.watchers.removeValue(forKey: id) else { break }
                session.watcherBytes -= watcher.weight
                detach(watcher)
                var notice = WatchNotice(header, watch: id)
                notice.head.canceled = true
                send(notice, to: watcher.client)
            case .progress:
                guard !session.watchers.isEmpty else { break }
                // An earlier mark stays, or a client that asks often would never be answered.
                session.progressMark = session.progressMark ?? progress.mark
                session.lastProgressMark = progress.mark
                progress.demand()
            }
            session.requests.removeFirst()
        }
    }

    private func send(_ notice: WatchNotice, to client: Client) {
        guard !toClient(client, notice), let session = sessions[client], !session.isPaused else { return }
        session.isPaused = true
        for watcher in session.watchers.values { detach(watcher) }
    }

    // MARK: Feeds

    private func openFeed(for watchers: [Watcher], from revision: Int64) {
        guard var subject = watchers.first?.request else { return }
        (subject.startRevision, subject.watchID, subject.fragment) = (0, 0, false)
        lastFeedID += 1
        let feed = Feed(id: lastFeedID, subject: subject, nextRevision: revision)
        feeds[feed.id] = feed
        move(watchers, to: feed)
        create(feed)
    }

    private func create(_ feed: Feed) {
        guard let toMember else { return }
        var request = Etcdserverpb_WatchRequest()
        request.createRequest = feed.subject
        request.createRequest.watchID = feed.id
        request.createRequest.startRevision = feed.nextRevision
        unanswered.append(feed.id)
        toMember(request)
    }

    private func move(_ watchers: [Watcher], to feed: Feed) {
        for watcher in watchers {
            detach(watcher)
            watcher.feed = feed
            feed.watchers[ObjectIdentifier(watcher)] = watcher
        }
    }

    /// Takes a watch off its feed, and cancels the feed if that was its last watch.
    private func detach(_ watcher: Watcher) {
        guard let feed = watcher.feed else { return }
        watcher.feed = nil
        feed.watchers[ObjectIdentifier(watcher)] = nil
        guard feed.watchers.isEmpty else { return }
        feeds[feed.id] = nil
        if caughtUp[feed.subject] === feed { caughtUp[feed.subject] = nil }
        toMember?(.with { $0.cancelRequest.watchID = feed.id })
    }

    /// Merges a feed that has caught up with its twin. The feed that is further behind stays, so that no watch misses
    /// an event; the watches that come to it skip the events that they have had.
    private func merge(_ feed: Feed) {
        let twin = caughtUp[feed.subject]
        guard twin !== feed, !feed.watchers.isEmpty else { return }
        if let twin, twin.nextRevision <= feed.nextRevision { return move(Array(feed.watchers.values), to: twin) }
        if let twin { move(Array(twin.watchers.values), to: feed) }
        caughtUp[feed.subject] = feed
    }

    /// Records that the feed has brought all events up to a revision.
    private func advance(_ feed: Feed, past revision: Int64) {
        feed.nextRevision = max(feed.nextRevision, revision &+ 1)
        for watcher in feed.watchers.values { watcher.nextRevision = max(watcher.nextRevision, feed.nextRevision) }
    }

    // MARK: From the member

    /// Creates all feeds on a new stream, each from where it was.
    /// - Parameter trustsProgress: see ``MemberLink/hasReliableProgress``.
    func connect(trustsProgress: Bool, toMember: @escaping (Etcdserverpb_WatchRequest) -> Void) {
        self.trustsProgress = trustsProgress
        self.toMember = toMember
        for feed in feeds.values.sorted(by: { $0.id < $1.id }) { create(feed) }
    }

    func disconnect() {
        toMember = nil
        unanswered.removeAll()
        caughtUp = [:]
        progress = ProgressLedger()
        for feed in feeds.values { feed.accepted = nil }
        for session in sessions.values where session.progressMark != nil {
            (session.progressMark, session.lastProgressMark) = (progress.mark, progress.mark)
        }
    }

    func receive(_ answer: Etcdserverpb_WatchResponse) {
        if answer.created {
            if let id = unanswered.popFirst(), let feed = feeds[id] { feedCreated(feed, answer) }
        } else if answer.watchID == WatchNotice.noWatch {
            progressAnswered(answer.header)
        } else if let feed = feeds[answer.watchID], let accepted = feed.accepted {
            if answer.canceled {
                feedEnded(feed, answer)
            } else {
                deliver(answer, of: feed)
                if feed.nextRevision > accepted.revision { merge(feed) }
            }
        }
        askForProgress()
    }

    private func feedCreated(_ feed: Feed, _ answer: Etcdserverpb_WatchResponse) {
        let revision = answer.header.revision
        feed.accepted = (revision, progress.mark)
        if feed.nextRevision == 0 { advance(feed, past: revision) }
        for watcher in feed.watchers.values where watcher.id == nil { answerCreation(of: watcher, answer) }
        if answer.canceled { return feedEnded(feed, answer) }
        if feed.watchers.values.contains(where: { sessions[$0.client]?.progressMark != nil }) { progress.demand() }
        if feed.nextRevision <= revision {
            if trustsProgress { progress.demand() }
        } else if feed.nextRevision == revision &+ 1 {
            merge(feed)
        } else {
            // A feed that starts in the future would hold back the progress answers of the whole stream.
            openFeed(for: Array(feed.watchers.values), from: revision &+ 1)
        }
    }

    private func answerCreation(of watcher: Watcher, _ answer: Etcdserverpb_WatchResponse) {
        guard let session = sessions[watcher.client] else { return }
        _ = session.requests.popFirst()
        watcher.id = answer.canceled ? nil : session.claim(watcher.request.watchID)
        var notice = WatchNotice(answer, watch: watcher.id ?? WatchNotice.noWatch)
        if let id = watcher.id {
            session.watchers[id] = watcher
        } else {
            session.watcherBytes -= watcher.weight
            notice.head.canceled = true
            if !answer.canceled { notice.head.cancelReason = "mvcc: duplicate watch ID provided on the WatchStream" }
        }
        if watcher.id == nil || session.isPaused { detach(watcher) }
        send(notice, to: watcher.client)
        answerRequests(of: session)
    }

    private func feedEnded(_ feed: Feed, _ answer: Etcdserverpb_WatchResponse) {
        // A watch that is ahead of its feed may need nothing that the compaction has removed.
        let spared = feed.watchers.values.filter { $0.nextRevision >= answer.compactRevision }
        if answer.compactRevision > max(0, feed.nextRevision) { openFeed(for: spared, from: answer.compactRevision) }
        for watcher in feed.watchers.values {
            watcher.isOver = true
            detach(watcher)
            var notice = WatchNotice(answer, watch: watcher.id ?? WatchNotice.noWatch)
            notice.head.created = false
            send(notice, to: watcher.client)
        }
    }

    /// Passes on events, or the member's notice to a quiet watch.
    private func deliver(_ answer: Etcdserverpb_WatchResponse, of feed: Feed) {
        let events = answer.events.map { SharedEvent(revision: $0.kv.modRevision, bytes: ByteBuffer(encoding: $0)) }
        // The header of events from the past may be newer than events that are still to come.
        let reached = events.last?.revision ?? answer.header.revision
        // Sending may pause a client, which takes its other watches off the feed.
        for watcher in feed.watchers.values where watcher.feed === feed {
            var notice = WatchNotice(answer.header, watch: watcher.id ?? WatchNotice.noWatch)
            notice.events = events.drop { $0.revision < watcher.nextRevision }
            notice.allowsFragments = watcher.request.fragment
            guard events.isEmpty ? watcher.canHear(of: reached) : !notice.events.isEmpty else { continue }
            watcher.nextRevision = reached &+ 1
            send(notice, to: watcher.client)
        }
        advance(feed, past: reached)
    }

    // MARK: Progress

    /// Runs every few seconds. A quiet feed must follow the store's revision, or it could not resume after a compaction.
    func refreshProgress() {
        progress.giveUpWaiting()
        progress.demand()
        askForProgress()
    }

    private func askForProgress() {
        guard let toMember, !feeds.isEmpty, progress.startRequest() else { return }
        toMember(.with { $0.progressRequest = Etcdserverpb_WatchProgressRequest() })
    }

    private func progressAnswered(_ header: Etcdserverpb_ResponseHeader) {
        progress.recordAnswer()
        func isCovered(_ feed: Feed?) -> Bool { feed?.accepted.map { progress.covers($0.mark) } ?? false }
        let covered = trustsProgress ? feeds.values.filter(isCovered) : []
        for feed in covered { advance(feed, past: header.revision) }
        for (client, session) in sessions {
            guard let mark = session.progressMark, progress.covers(mark),
                session.watchers.values.allSatisfy({
                    $0.isOver || isCovered($0.feed) && $0.canHear(of: header.revision)
                })
            else { continue }
            session.progressMark = progress.covers(session.lastProgressMark) ? nil : session.lastProgressMark
            send(WatchNotice(header, watch: WatchNotice.noWatch), to: client)
        }
        for feed in covered { merge(feed) }
    }
}

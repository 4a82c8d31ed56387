import AdmissionReader
import EtcdClient
import LaunchModel
import Logging
import Scheduler
import Waiting

/// # LiveView: a gateway's one copy of `/megam/`, and the views that are derived from it
///
/// ```
///   store ──one watch──▶ LiveView ──▶ ClusterSnapshot ──▶ Overview, TimelineEntry, EditableFile …
///                                        └─ Memo: results that hold until their records change
/// ```
///
/// This actor does all the I/O of its folder. ``current()`` is linearizable: it asks the store for its revision, and waits
/// until the watch has come that far. Callers who wait at the same time share the question, so a person reads their own
/// writes through any gateway, and the store's load does not grow with the number of readers.
///
/// After a compaction, an outage or a restore, the view reads all keys again and applies those that differ.
public actor LiveView {
    private static let patience = Duration.seconds(3)
    private static let idleQuestionInterval = Duration.seconds(10)
    /// A transaction has at most 128 operations.
    private static let witnessesAtOnce = 100

    private let client: EtcdClient
    private let logger: Logger
    private let follower: StoreFollower
    private var snapshot = ClusterSnapshot()
    /// A hash of each key's value and revisions.
    private var fingerprints: [[UInt8]: Int] = [:]
    /// The keys of the newest change, and those that changed since the last check, as the watch delivered them. `confirm()`
    /// compares them with the store: a difference shows that the store was restored, whatever its revision is.
    private var witnesses: [[UInt8]: KeyValue] = [:]
    private var waiters: [CheckedContinuation<ClusterSnapshot, any Error>] = []
    private var wakeUp: AsyncStream<Void>.Continuation?
    private var hasEnded = false
    /// Whether the store has answered the last question; nil before the first.
    public private(set) var isStoreThere: Bool?

    public init(client: EtcdClient, logger: Logger) {
        self.client = client
        self.logger = logger
        // Callers wait during a pause, so it stays short.
        follower = StoreFollower(client, of: "the store", logger: nil, longestPause: .seconds(1), pageSize: 2_000)
    }

    /// The snapshot as far as the watch has come; nil until the store was read.
    public var latest: ClusterSnapshot? { snapshot.revision == 0 ? nil : snapshot }

    /// Returns a snapshot with every write that was acknowledged before the call.
    ///
    /// - Throws: `EtcdError` if the store is unreachable.
    public func current() async throws -> ClusterSnapshot {
        guard !hasEnded else { throw EtcdError(.unavailable, "the gateway is stopping") }
        return try await withCheckedThrowingContinuation {
            waiters.append($0)
            wakeUp?.yield()
        }
    }

    /// Asks the store a question, so that ``isStoreThere`` is soon up to date.
    func askStore() { wakeUp?.yield() }

    /// Follows the store until the task is cancelled.
    public func run() async {
        var lastRefusal: EtcdError?
        try? await follower.run { read in
            try await readAll(read)
            return [.prefix(Keys.root)]
        } events: { events in
            apply(events)
        } progress: { revision in
            snapshot.revision = max(snapshot.revision, revision)
        } companion: {
            try await self.answerCallers()
        } failure: { error in
            guard let error = error as? EtcdError else {
                return logger.debug("the view of the store starts over: \(error)")
            }
            if error.isAccessRefused, lastRefusal != error {
                logger.warning("the store does not let the gateway in: \(error.message)")
            } else if isStoreThere == true {
                logger.warning("the store is unreachable: \(error.message)")
            }
            lastRefusal = error.isAccessRefused ? error : nil
            isStoreThere = false
            failWaiters(error.message)
        }
        hasEnded = true
        failWaiters("the gateway is stopping")
    }

    private func failWaiters(_ reason: String) {
        while let waiter = waiters.popLast() { waiter.resume(throwing: EtcdError(.unavailable, reason)) }
    }

    private func readAll(_ read: StoreRead) async throws {
        // This small read notices an outage soon.
        _ = try await read.keys(in: .key(Keys.cluster), timeout: Self.patience)
        var (changed, gone): ([KeyValue], _) = ([], fingerprints)
        var newest: KeyValue?
        try await read.eachPage(of: .prefix(Keys.root)) { page in
            changed += page.filter { gone.removeValue(forKey: $0.key) != $0.hashValue }
            for kv in page where kv.modRevision > newest?.modRevision ?? 0 { newest = kv }
        }
        let admissions = try await client.admissions()
        // Nothing is awaited from here on, so nobody sees a mixture of two states.
        snapshot.adopt(admissions)
        witnesses = newest.map { [$0.key: $0] } ?? [:]
        for key in gone.keys { apply(nil, at: key) }
        for kv in changed.sorted(by: { $0.modRevision < $1.modRevision }) { apply(kv, at: kv.key) }
        snapshot.revision = read.revision
    }

    private func apply(_ kv: KeyValue?, at key: [UInt8]) {
        fingerprints[key] = kv?.hashValue
        if let complaint = snapshot.apply(kv, at: key) { logger.warning("a record cannot be read: \(complaint)") }
    }

    /// Runs beside the watch. It asks for a new read if the watch does not continue the snapshot's history.
    private func answerCallers() async throws {
        let (questions, wakeUp) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
        self.wakeUp = wakeUp
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await self.client.followAdmissions(logger: nil) { await self.adopt($0) } }
            group.addTask {
                for await _ in questions {
                    try await self.confirm()
                    // The pause gathers callers, and limits the questions to 200 a second.
                    try await Task.sleep(for: .milliseconds(5))
                }
            }
            group.addTask {
                // A watch is silent about outages, so the view also asks when nobody else does.
                wakeUp.yield()
                for await _ in Ticks(every: Self.idleQuestionInterval) { wakeUp.yield() }
                throw CancellationError()
            }
            defer { group.cancelAll() }
            try await group.next()
        }
    }

    private func adopt(_ change: Admissions.Change) { snapshot.apply(change) }

    private func apply(_ events: [WatchEvent]) {
        for event in events {
            apply(event.kind == .put ? event.kv : nil, at: event.kv.key)
            witnesses[event.kv.key]? = event.kv
        }
        if let last = events.last?.kv { witnesses[last.key] = last }
        if witnesses.count > Self.witnessesAtOnce { wakeUp?.yield() }
        snapshot.revision = max(snapshot.revision, events.last?.kv.modRevision ?? 0)
    }

    /// Catches up with the store, and answers the callers who came before the question.
    private func confirm() async throws {
        let (callers, known) = (waiters.count, snapshot.revision)
        var options = GetOptions()
        options.keysOnly = true
        let asked = witnesses.values.sorted { $0.modRevision < $1.modRevision }.prefix(Self.witnessesAtOnce)
        let keys = asked.isEmpty ? [Array(Keys.cluster.utf8)] : asked.map(\.key)
        let answer = try await client.commit(
            Transaction().then(keys.map { .get(.key($0), options: options) }), timeout: Self.patience)
        guard answer.header.revision >= known else { throw StoreFollower.Signal.readAgain }
        var turns = 0
        try await poll(every: .milliseconds(2)) {
            if snapshot.revision >= answer.header.revision { return true }
            guard turns < 2_500 else { throw EtcdError(.deadlineExceeded, "its changes do not arrive") }
            // Writes outside the watched keys bring no event. The request may get lost.
            if turns % 50 == 0 { follower.requestProgress() }
            turns += 1
            return false
        }
        // Skip a witness that changed while the read was under way. The next check compares it.
        for (index, told) in asked.enumerated() where witnesses[told.key]?.modRevision == told.modRevision {
            // A deletion has the version 0.
            let stored = answer.get(index)?.first
            guard stored?.version ?? 0 == told.version, stored?.modRevision ?? told.modRevision == told.modRevision
            else { throw StoreFollower.Signal.readAgain }
            if witnesses.count > 1 { witnesses[told.key] = nil }
        }
        if isStoreThere == false { logger.info("the store answers") }
        isStoreThere = true
        for waiter in waiters.prefix(callers) { waiter.resume(returning: snapshot) }
        waiters.removeFirst(callers)
    }
}

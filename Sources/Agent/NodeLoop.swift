import AgentCore
import EtcdClient
import LaunchModel
import LocalNode
import Logging
import Retry
import RunModel

/// Feeds events to the plan and has its effects performed. Only here do the store, the runtime and the clock meet.
///
/// A single task handles all messages, in the order of their arrival.
actor NodeLoop {
    enum Message: Sendable {
        case plan(Event)
        case news(Registrar.News)
        /// A transaction of reports has ended.
        case wrote(number: Int, [ReportTracker.Write], Result<TransactionResult, any Error>)
        /// A transaction about kept directories has ended.
        case tidied(number: Int, [KeptDataTracker.Write], Result<TransactionResult, any Error>)
        /// The alarm has fired.
        case wake
    }

    private let context: NodeContext
    private let client: EtcdClient
    private let node: String
    private let runs: RunSupervisor
    private let inbox: AsyncInbox<Message>
    private let logger: Logger

    private var plan: NodePlan
    private var book = ReportTracker()
    private var keptBook: KeptDataTracker
    private var tidying: Task<Void, Never>?
    private var tidyNotBefore = BootTime(nanoseconds: 0)
    private var registration: Registration?
    private var writing: Task<Void, Never>?
    private var writeNotBefore = BootTime(nanoseconds: 0)
    /// Counts consecutive failed transactions, so that a long outage does not fill the log.
    private var writeFailures = FailureCount()
    private var tidyFailures = FailureCount()
    /// The number of consecutive transactions whose compares failed.
    private var mismatches = 0
    private var renewAt: BootTime?
    private var outputsAt = BootTime(nanoseconds: 0)
    private var alarm: Task<Void, Never>?
    private var counters = AgentFigures()
    /// The files of outputs of the runs that are up; nil if the plan has changed since they were listed.
    private var outputFiles: [Outputs.File]?
    /// These are false while the store is known to be up to date, so that an idle node compares nothing.
    private var mayOweReports = true
    private var mayOweKept = true

    /// How often the components' outputs are polled.
    private static let outputsInterval: Duration = .seconds(1)
    /// The pause between two transactions of reports. It batches the reports while many instances start.
    private static let writeInterval: Duration = .milliseconds(20)
    /// The pause after a failed transaction.
    private static let writePause: Duration = .seconds(1)

    /// The pause before the next transaction of reports, after `count` consecutive conflicts.
    static func pause(afterMismatches count: Int) -> Duration {
        BackOff(first: writeInterval, longest: writePause).pause(afterDoublings: count)
    }

    init(_ context: NodeContext, runs: RunSupervisor, inbox: AsyncInbox<Message>, standing: Standing) {
        self.context = context
        client = context.client
        node = context.configuration.nodeName
        self.runs = runs
        self.inbox = inbox
        logger = context.logger
        plan = NodePlan(.current, keep: context.configuration.keep, standing: standing, isolates: runs.isolates)
        keptBook = KeptDataTracker(node: node)
    }

    var figures: AgentFigures {
        var figures = counters
        figures.isRegistered = registration != nil
        figures.reports = Array(plan.reports.values)
        return figures
    }

    /// Adopts the instances that were found on disk.
    func adopt(_ found: [FoundInstance], kept: [KeptDirectory.ID: KeptDirectory], volumes: [VolumeKey: VolumeRecord]) {
        perform(plan.adopt(found, kept: kept, volumes: volumes, .current))
        setAlarm(.current, bookAsksAt: nil)
    }

    /// Handles messages until the task is cancelled.
    func run() async {
        for await messages in inbox.batches() {
            var events: [Event] = []
            for message in messages { handle(message, &events) }
            let now = Now.current
            events += renewals(now)
            perform(plan.handle(events, now))
            for event in events { counters.count(event) }
            if plan.hasChanged {
                context.liveRuns = plan.liveRuns
                (outputFiles, mayOweReports, mayOweKept) = (nil, true, true)
            }
            if outputsAt <= now.boot {
                outputsAt = now.boot + Self.outputsInterval
                let files = outputFiles ?? plan.runsUp.map { ($0, context.data.outputs(of: $0)) }
                outputFiles = files
                runs.lookAtOutputs(files)
            }
            let asks = [writeReports(now), tidy(now)]
            setAlarm(now, bookAsksAt: asks.compactMap { $0 }.min())
        }
        alarm?.cancel()
    }

    private func perform(_ effects: [Effect]) {
        // A run may call its queues as soon as it has started, so the ports must know it before.
        // An open cluster needs the runs too: an instance without one loses its names.
        if plan.hasChanged {
            context.openRuns = Dictionary(plan.openRuns.map { ($0.instance, $0.token) }) { $1 }
        }
        runs.perform(effects)
    }

    private func handle(_ message: Message, _ events: inout [Event]) {
        switch message {
        case .plan(let event): events.append(event)
        case .wake: events.append(.tick)
        case .news(.registered(let registration, let reports, let kept)):
            self.registration = registration
            mismatches = 0
            // Start a new tracker: a restored store may contain assignments that the old one has recorded as deleted.
            book = ReportTracker()
            book.begin(reports)
            keptBook.begin(kept)
            events += [
                .registered, .worksFor(registration.cluster), .storedEnds(book.ends), .reported(book.tokens),
                .storedVolumes(keptBook.volumes),
            ]
        case .news(.all(let number, let wishes, let deletions)):
            guard number == registration?.number else { return }
            events += [.deletions(deletions), .assignments(wishes)]
            // The assignments are confirmed now, so extend the deadlines of their runs at once.
            renewAt = BootTime.now
        case .news(.changes(let number, let wishes, let deletions)):
            guard number == registration?.number else { return }
            events += [.changedDeletions(deletions), .changed(wishes)]
        case .news(.preflights): break
        case .news(.retired):
            // The machine may have been unreachable while the node was retired. Its instances run elsewhere by now.
            events.append(.assignments([:]))
        case .news(.standing(let standing)): events.append(.standing(standing))
        case .news(.unregistered):
            registration = nil
            renewAt = nil
            writing?.cancel()
            tidying?.cancel()
            events.append(.unregistered)
        case .wrote(let number, let writes, let result):
            writing = nil
            guard let registration, number == registration.number else { return }
            switch result {
            case .success(let result):
                mismatches = result.succeeded ? 0 : mismatches + 1
                writeFailures = FailureCount()
                writeNotBefore = BootTime.now + Self.pause(afterMismatches: mismatches)
                guard !result.succeeded else {
                    book.done(writes, revision: result.header.revision, .now)
                    return events.append(.reported(book.tokens))
                }
                let alive = result.get(0)?.first
                if !registration.isShown(by: alive) {
                    // The reports in the store may belong to another agent now.
                    return registration.doubt()
                }
                book.refuse(writes, assigned: Self.tokens(result.get(2)?.kvs ?? []))
                book.begin(StoredReport.read(result.get(1)?.kvs ?? [], lease: registration.keeper.lease))
                events.append(.reported(book.tokens))
            case .failure(let error):
                counters.failedWrites += 1
                book.doubt(writes)
                if writeFailures.add() {
                    logger.warning(
                        "cannot write reports",
                        metadata: [
                            "count": "\(writes.count)", "error": "\(error)", "failures": "\(writeFailures.count)",
                        ])
                }
                writeNotBefore = BootTime.now + Self.writePause
            }
        case .tidied(let number, let writes, let result):
            tidying = nil
            guard let registration, number == registration.number else { return }
            switch result {
            case .success(let result) where result.succeeded:
                tidyFailures = FailureCount()
                keptBook.done(writes, revision: result.header.revision)
                events.append(.storedVolumes(keptBook.volumes))
            case .success(let result):
                tidyNotBefore = BootTime.now + Self.writePause
                let alive = result.get(0)?.first
                if !registration.isShown(by: alive) {
                    return registration.doubt()
                }
                keptBook.begin([1, 2].flatMap { result.get($0)?.kvs ?? [] })
                events.append(.storedVolumes(keptBook.volumes))
            case .failure(let error):
                keptBook.unanswered = writes
                tidyNotBefore = BootTime.now + Self.writePause
                if tidyFailures.add() {
                    logger.warning(
                        "cannot write what is kept",
                        metadata: ["error": "\(error)", "failures": "\(tidyFailures.count)"])
                }
            }
        }
    }

    /// The tokens of the assignments that are there.
    private static func tokens(_ kvs: [KeyValue]) -> [InstanceID: Int64] {
        var tokens: [InstanceID: Int64] = [:]
        for kv in kvs {
            if case .assignment(_, let instance) = StoreKey(key: kv.key) { tokens[instance] = kv.createRevision }
        }
        return tokens
    }

    // MARK: Deadlines

    /// Tells the plan, now and then, until when the lease is certain, less a margin.
    private func renewals(_ now: Now) -> [Event] {
        guard let registration, let due = renewAt, due <= now.boot else { return [] }
        guard registration.keeper.loss == nil else {
            // The lease is lost. The registrar will soon report the end of the registration.
            renewAt = nil
            return []
        }
        let timeToLive = registration.keeper.timeToLive
        let certain = Self.certain(registration.keeper)
        renewAt = now.boot + Self.pause(leaseLeft: certain - now.boot, of: timeToLive)
        return [.leaseCertain(until: certain - Self.margin(timeToLive))]
    }

    /// The pause before the next check of the lease. It is short while the lease's renewal is late, because a renewal that
    /// succeeds shortly before the guards' deadline must still reach them.
    static func pause(leaseLeft left: Duration, of timeToLive: Duration) -> Duration {
        timeToLive / (left < timeToLive / 2 ? 50 : 6)
    }

    /// The time that a guard needs to be scheduled, to kill its run and to see it dead.
    static func margin(_ timeToLive: Duration) -> Duration { max(.seconds(1), timeToLive / 5) }

    /// The moment until which the lease certainly lives, on the guards' clock.
    private static func certain(_ keeper: LeaseKeeper) -> BootTime {
        // Read the boot clock first, so that a delay between the two reads makes the result earlier, not later.
        let boot = BootTime.now
        let left = keeper.certainUntil - ContinuousClock.now
        return boot + left
    }

    // MARK: Reports

    /// Writes the reports that are due, and returns when to call again if no event comes.
    private func writeReports(_ now: Now) -> BootTime? {
        guard let registration, mayOweReports, writing == nil else { return nil }
        guard writeNotBefore <= now.boot else { return writeNotBefore }
        var (writes, askAgain) = book.due(plan.reports, awaited: plan.awaitedTokens, now.boot)
        mayOweReports = !writes.isEmpty || askAgain != nil
        guard !writes.isEmpty else { return askAgain }
        // If reports keep conflicting, send one alone so that the others can go on.
        if mismatches > 1, let one = writes.randomElement() { writes = [one] }
        let lease = registration.keeper.lease
        var keysOnly = GetOptions()
        keysOnly.keysOnly = true
        let transaction = registration.condition
            .and(writes.map { .modRevision(.key(Keys.report(node, $0.instance)), .equal, $0.knownRevision) })
            .and(
                writes.compactMap { write in
                    write.awaitedToken.map {
                        .createRevision(.key(Keys.assignment(node, write.instance)), .equal, $0)
                    }
                }
            )
            .then(
                writes.map { write in
                    let key = Keys.report(node, write.instance)
                    // A final report has no lease, because it stays true when this node is lost.
                    return write.report.map { .put(key, $0.json, lease: $0.isFinal ? nil : lease) }
                        ?? .delete(.key(key))
                }
            )
            .else(
                .get(.key(registration.aliveKey)), .get(.prefix(Keys.reports(node))),
                .get(.prefix(Keys.agent(node)), options: keysOnly))
        writing = Task { [client, inbox, writes] in
            let result: Result<TransactionResult, any Error>
            do {
                // Repeating is safe: the second attempt fails its compares and reads what the first one wrote.
                result = .success(try await client.commit(transaction, mayRepeat: true))
            } catch { result = .failure(error) }
            inbox.post(.wrote(number: registration.number, writes, result))
        }
        return nil
    }

    /// Tells the store which directories and volumes are here, and deletes the orders that have been carried out.
    private func tidy(_ now: Now) -> BootTime? {
        guard let registration, mayOweKept, tidying == nil else { return nil }
        let writes = keptBook.due(plan.kept, volumes: plan.volumeRecords, carriedOut: plan.carriedOut)
        mayOweKept = !writes.isEmpty
        guard mayOweKept else { return nil }
        guard tidyNotBefore <= now.boot else { return tidyNotBefore }
        let transaction = registration.condition
            .and(writes.map { .modRevision(.key($0.key), .equal, $0.knownRevision) })
            .then(writes.map { write in write.value.map { .put(write.key, $0) } ?? .delete(.key(write.key)) })
            .else(.get(.key(registration.aliveKey)), .get(.prefix(Keys.kept(node))), .get(.prefix(Keys.volumes(node))))
        tidying = Task { [client, inbox, writes] in
            let result: Result<TransactionResult, any Error>
            do { result = .success(try await client.commit(transaction, mayRepeat: true)) } catch {
                result = .failure(error)
            }
            inbox.post(.tidied(number: registration.number, writes, result))
        }
        return nil
    }

    // MARK: Time

    private func setAlarm(_ now: Now, bookAsksAt: BootTime?) {
        alarm?.cancel()
        var moments = [plan.nextWake(after: now.boot), renewAt, bookAsksAt]
        if outputFiles?.isEmpty != true { moments.append(outputsAt) }
        guard let next = moments.compactMap({ $0 }).min() else { return }
        let pause = max(.milliseconds(1), next - now.boot)
        alarm = Task { [inbox] in
            guard (try? await Task.sleep(for: pause, clock: .continuous)) != nil else { return }
            inbox.post(.wake)
        }
    }
}

/// Counts consecutive failures of an operation that is retried every second, so that only some are logged.
private struct FailureCount {
    private(set) var count = 0

    /// Counts a failure and returns whether to log it.
    mutating func add() -> Bool {
        count += 1
        return count <= 3 || count % 60 == 0
    }
}

extension Now {
    fileprivate static var current: Now { Now(boot: .now, wall: .now) }
}

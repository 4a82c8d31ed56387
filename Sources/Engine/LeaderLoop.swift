import AdmissionReader
import Controllers
import EtcdClient
import LaunchModel
import Logging
import Retry
import Scheduler
import SecretRedaction
import Trust
import Waiting

/// Does the work of an elected engine: it reads, watches, plans and commits until it loses the leadership or is
/// cancelled.
actor LeaderLoop {
    private let client: EtcdClient
    let leadership: Leadership
    private let maximumCommits: Int
    private let counters: CounterBoard
    private let logger: Logger
    private let secrets = LogSecrets()
    private let storedSecrets = LogSecrets()
    private let start = ContinuousClock.now

    private var view = ClusterView()
    private var planner: Planner
    private var book = StepTracker()
    private var commits: [Step.Subject: Task<Void, Never>] = [:]
    private var reads: [RevisionRead: Task<Void, Never>] = [:]
    private let follower: StoreFollower
    /// Planning pauses during a read, because the old view gets no updates.
    private var isFollowing = false
    /// Nothing is planned before it is known whether the cluster is secure.
    private var hasAdmissions = false
    private var failure: (any Error)?
    private let wake = Wakeup()
    /// The companions that wake when the view may have changed.
    private var observers: [Wakeup] = []
    let controllers: ControllerBoard
    /// The errors of failed steps, by subject. No round throws them: `StepTracker` has a back-off for each subject, so that
    /// one refused step delays no other.
    private var stepErrors: [Step.Subject: any Error] = [:]

    init(
        client: EtcdClient, leadership: Leadership, configuration: EngineConfiguration, counters: CounterBoard,
        logger: Logger
    ) {
        self.client = client
        self.leadership = leadership
        self.counters = counters
        self.logger = logger
        follower = StoreFollower(client, of: "the platform's keys", logger: logger, pageSize: 500)
        maximumCommits = max(1, configuration.maximumCommits)
        var settings = configuration.planner
        // Components read the published outputs without the sealing key, so a secure cluster cannot seal them. Secrets are
        // taken out of them instead.
        settings.outputFilter = { [secrets, storedSecrets] output, assembly in
            guard client.sealer?.isActive == true else { return output }
            return storedSecrets.hide(secrets.hide(output, of: assembly), of: assembly)
        }
        planner = Planner(
            leader: configuration.name, since: .now, claim: String(decoding: leadership.key, as: UTF8.self),
            configuration: settings)
        controllers = ControllerBoard(logger: logger)
    }

    /// - Throws: ``LeadershipLost``, `CancellationError`, or ``EtcdClient/EtcdError`` if the store refuses to be read.
    func run() async throws {
        defer {
            for commit in commits.values { commit.cancel() }
            for read in reads.values { read.cancel() }
        }
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await self.follow() }
            group.addTask { [client, logger] in
                try await client.followAdmissions(logger: logger) { await self.adopt($0) }
            }
            group.addTask { try await self.planAgainAndAgain() }
            defer { group.cancelAll() }
            try await group.next()
        }
    }

    // MARK: Following the store

    /// Without the admissions a secure cluster would look open, and a worker's own labels would count.
    var snapshot: ClusterView? { isFollowing && hasAdmissions && view.isWhole ? view : nil }

    func addObserver(_ wakeup: Wakeup) { observers.append(wakeup) }

    private func follow() async throws {
        try await follower.run { read in
            isFollowing = false
            var fresh = ClusterView()
            try await read.eachPage(of: .prefix(Keys.root)) { page in
                for kv in page {
                    noteSecrets(in: kv)
                    fresh.apply(kv.keyText, .put(kv.value, createRevision: kv.createRevision), at: kv.modRevision)
                }
            }
            fresh.advance(to: read.revision)
            view.begin(with: fresh)
            counters.change { $0.reads += 1 }
            isFollowing = true
            wake.signal()
            return [.prefix(Keys.root)]
        } events: { events in
            applyToView(events)
            wake.signal()
        } progress: { revision in
            view.advance(to: revision)
            wake.signal()
        } failure: { error in
            isFollowing = false
            guard (error as? EtcdError)?.isOutage == true else { throw error }
        }
    }

    private func adopt(_ change: Admissions.Change) {
        view.apply(change)
        hasAdmissions = true
        wake.signal()
    }

    /// Reads an old revision for the planner, however long the store takes to answer.
    private func supply(_ read: RevisionRead) async {
        let answer = try? await BackOff.reachingStore.retry { try await client.get(.key(read.key)) }
        if let answer { view.supply(answer.first?.value, for: read) }
        reads[read] = nil
        wake.signal()
    }

    /// Takes an assembly's secret inputs and stored secrets out of a text.
    nonisolated func hide(_ text: String, of assembly: String) -> String {
        storedSecrets.hide(secrets.hide(text, of: assembly), of: assembly)
    }

    private func noteSecrets(in record: KeyValue) {
        secrets.add(key: record.key, value: record.value)
        guard let assembly = SecretIndex.assembly(ofKey: record.keyText) else { return }
        var index = SecretIndex()
        index.apply(record.value, at: record.keyText)
        storedSecrets.add(index.values(of: assembly), of: assembly)
    }

    private func applyToView(_ events: [WatchEvent]) {
        counters.change { $0.watchEvents += events.count }
        for event in events {
            let change: ClusterView.Change =
                event.kind == .delete ? .delete : .put(event.kv.value, createRevision: event.kv.createRevision)
            noteSecrets(in: event.kv)
            view.apply(event.kv.keyText, change, at: event.kv.modRevision)
        }
        if let last = events.last { view.advance(to: last.kv.modRevision) }
    }

    // MARK: Planning

    private func planAgainAndAgain() async throws {
        let report = controllers.reporter(for: .placement)
        await ControlLoop(to: "plan", logger: logger, wakeup: wake).run {
            // Changes come in bursts, so wait a moment and plan once for all of them.
            try await Task.sleep(for: .milliseconds(5))
            if failure != nil { return .stop }
            let wakeAt = plan()
            report(healthOfSteps())
            return .after(wakeAt.map { Duration.milliseconds($0 - uptime) }, gap: .zero)
        }
        throw failure ?? CancellationError()
    }

    /// Forgets the error of a subject that needs no step any more.
    private func healthOfSteps() -> ControlLoop.Health {
        guard !stepErrors.isEmpty else { return .fine }
        let busy = book.busy
        stepErrors = stepErrors.filter { busy.contains($0.key) }
        guard let first = stepErrors.min(by: { $0.key.description < $1.key.description }) else { return .fine }
        return .failing(first.value)
    }

    private var uptime: Int64 { (ContinuousClock.now - start).milliseconds }

    /// Returns the uptime at which to plan again without a change.
    private func plan() -> Int64? {
        guard isFollowing, hasAdmissions else { return nil }
        guard view.isWhole else {
            follower.requestProgress()
            return uptime + 100
        }
        for observer in observers { observer.signal() }
        counters.change { $0.plans += 1 }
        book.release(toldUpTo: view.revision, at: uptime)
        let plan = planner.plan(
            &view, busy: book.busy, reservations: book.reservations, limit: maximumCommits - commits.count,
            at: .init(wall: .now, uptime: uptime))
        counters.change { $0.rounds += plan.rounds }
        for step in plan.steps { commit(step) }
        for read in plan.reads where reads[read] == nil { reads[read] = Task { await supply(read) } }
        var next = [plan.wakeAt, book.nextMoment]
        if book.waitsToBeTold {
            // Ask the store for the watch's progress, and ask again soon in case the request is lost.
            follower.requestProgress()
            next.append(uptime + 100)
        }
        return next.compactMap(\.self).min()
    }

    // MARK: Committing

    private func commit(_ step: Step) {
        book.begin(step)
        commits[step.subject] = Task {
            do {
                let result = try await send(step)
                stepErrors[step.subject] = nil
                recordResult(result, of: step)
                if result.succeeded {
                    book.succeeded(step, at: result.header.revision)
                } else {
                    book.overtaken(step, at: result.header.revision)
                }
            } catch {
                if !Task.isCancelled { failed(step, error) }
            }
            commits[step.subject] = nil
            wake.signal()
        }
    }

    func commitForCompanion(_ step: Step) async throws -> Bool {
        let result = try await send(step)
        recordResult(result, of: step)
        wake.signal()
        return result.succeeded
    }

    private func send(_ step: Step) async throws -> TransactionResult {
        let transaction = Transaction.if([leadership.condition] + step.compares.map(\.compare))
            .then(step.puts.map(\.operation) + step.deletes.map(\.operation))
            .else(.get(.key(leadership.key)))
        // Repeating is safe, because each step compares a key that it writes.
        return try await client.commit(transaction, timeout: .seconds(5), mayRepeat: true)
    }

    private func recordResult(_ result: TransactionResult, of step: Step) {
        guard result.succeeded else {
            counters.change { $0.failedCommits += 1 }
            if result.get(0)?.first?.createRevision != leadership.fencingToken {
                failure = LeadershipLost("its key \(String(decoding: leadership.key, as: UTF8.self))")
            }
            logger.debug("a step was overtaken", metadata: ["subject": "\(step.subject)"])
            return
        }
        counters.change {
            $0.commits += 1
            $0.keysWritten += step.puts.count + step.deletes.count
        }
        logger.debug(
            "committed",
            metadata: [
                "subject": "\(step.subject)", "revision": "\(result.header.revision)", "puts": "\(step.puts.count)",
                "deletes": "\(step.deletes.count)",
            ])
        if let cause = step.announcement {
            logger.info(
                "\(cause.sentence)", metadata: ["subject": "\(step.subject)", "kind": "\(cause.kind.rawValue)"])
        }
        for event in step.events {
            let text =
                if case .assembly(let name) = step.subject { secrets.hide(event.text, of: name) } else { event.text }
            let kind = event.cause?.kind ?? .other
            logger.info(
                "\(text)",
                metadata: [
                    "subject": "\(step.subject)", "kind": "\(kind.rawValue)", "state": "\(event.state.rawValue)",
                ])
        }
        // Apply the step at once, because the next step must know which capacity this one has used.
        view.apply(step, at: result.header.revision)
    }

    private func failed(_ step: Step, _ error: any Error) {
        counters.change { $0.failedCommits += 1 }
        stepErrors[step.subject] = error
        let remedy = (error as? EtcdError)?.remedy
        let failure = remedy == nil ? book.notAnswered(step, at: uptime) : book.refused(step, at: uptime)
        guard failure.isWorthTelling else { return }
        var metadata: Logger.Metadata = [
            "subject": "\(step.subject)", "reason": "\(error)", "failures": "\(failure.count)",
            "after-ms": "\(failure.pause)",
        ]
        metadata["remedy"] = remedy.map { "\($0)" }
        logger.warning(
            remedy == nil
                ? "a transaction was not answered; trying again"
                : "the store refuses a transaction, and its subject makes no progress until that is fixed; trying again",
            metadata: metadata)
    }
}

extension EtcdError {
    /// Advice for a transaction that the store will keep refusing; nil if a retry may succeed.
    var remedy: String? {
        guard !mayHaveBeenExecuted, ![.unavailable, .deadlineExceeded, .cancelled].contains(code) else { return nil }
        return switch reason {
        case .tooManyRequests: nil
        case .noSpace:
            "free space in the store: compact and defragment it, or raise its --quota-backend-bytes, and disarm the alarm"
        case .requestTooLarge, .tooManyOperations:
            "raise the store's --max-request-bytes (1572864) and --max-txn-ops (128), or destroy the assembly and launch "
                + "a smaller one"
        case .permissionDenied, .invalidAuthToken:
            "let the engine's user read and write everything under \(Keys.root) and /app/"
        default: "fix the cause that the reason names"
        }
    }
}

extension Step.Compare {
    var compare: Transaction.Compare { .modRevision(.key(key), .equal, modRevision) }
}

extension Step.Put {
    var operation: Transaction.Operation { .put(key, value) }
}

extension Step.Span {
    var operation: Transaction.Operation {
        switch self {
        case .key(let key): .delete(.key(key))
        case .events(let name, let range):
            .delete(.range(Keys.event(name, range.lowerBound), upTo: Keys.event(name, range.upperBound)))
        case .assembly(let name): .delete(.prefix(Keys.assembly(name)))
        // The values of secrets are among the application's keys, and their records must not outlast them.
        case .application(let name):
            .transaction(
                Transaction().then(.delete(.prefix(Keys.application(name))), .delete(.prefix(Keys.secretRecords(name))))
            )
        case .bindings(let name): .delete(.prefix(Keys.bindings(name)))
        }
    }
}

import LaunchModel
import RunModel

/// Says which runs may start now, given what the agent knows of its lease.
struct Authority: Hashable, Sendable {
    /// The deadline for new runs that need one. While it is nil, no such run may start.
    var runsUntil: BootTime?
    /// Whether runs without a deadline may start for assignments that are known only from this node's files.
    var trustsFiles = false
    /// No run starts unless this agent is the node's only one.
    var standing = Standing.sole
    /// In a secure cluster a run needs its organisation's permissions, and a preparation for its user and credentials.
    var isolates = false
}

/// Decides for one instance when its runs start and end, and what is reported.
///
/// The methods for events only record what happened. ``settle(_:_:_:_:)`` then compares the desired state with the actual
/// one and returns the effects. It is level-triggered: a second call in the same situation returns nothing, and a machine
/// that was restored from the files continues where the last one stopped.
struct InstanceMachine: Sendable {
    /// The instance's files, once the effects returned so far have been performed.
    enum Disk: Hashable {
        case noDirectory
        /// `saved` is nil if the record on disk is missing or may be out of date.
        case directory(saved: InstanceRecord?)
    }

    /// State of the present run that is kept only in memory, because the next agent does not need it.
    struct RunNotes {
        var sentRebinding: Rebinding?
        /// When to try again after a rebinding has failed.
        var rebindAt: BootTime?
        var lastLines: [String]?
        /// How many of the ports with routes have accepted a connection.
        var openRoutePorts = 0
        /// Set when the main process is dead: the moment until which the run's report may wait for its end.
        var endDueAt: BootTime?
        /// When to confirm that the run has passed its probation.
        var confirmAt: BootTime?
    }

    let instance: InstanceID
    var notes = RunNotes()
    /// The run whose health is being probed, and the port with a route if that is what the probes wait for.
    var checked: (key: RunKey, port: String?)?
    /// The run whose role is being probed, and whether it has the order to hand over.
    var watchedRole: (key: RunKey, handsOver: Bool)?
    var state = InstanceState.idle
    var store = StoreKnowledge()
    /// The part that outlives the agent; nil if the instance has no history on this node.
    var record: InstanceRecord?
    var disk = Disk.noDirectory
    /// Whether the directory is being measured. This is not a state, because a run may start meanwhile.
    var isMeasuring = false
    /// The number of consecutive starts that failed through the node's fault.
    private var failedStarts = 0

    /// A run with a deadline starts only if it has at least this much time.
    static let shortestLife: Duration = .seconds(1)
    /// A container engine usually reports a container's exit within this time, so the agent writes one report instead of
    /// two.
    static let endPatience: Duration = .seconds(2)
    /// The delay before a probation is confirmed. An agent that was suspended learns of a run's exit and of the end of its
    /// probation together, in any order.
    static let confirmationDelay: Duration = .milliseconds(100)
    /// A report names at most this many missing permissions.
    static let mostRefusals = 8

    init(_ instance: InstanceID) { self.instance = instance }

    /// Restores an instance from its directory.
    init(adopting found: FoundInstance, _ now: Now) {
        instance = found.instance
        record = found.record
        disk = .directory(saved: found.record)
        if found.record?.kept != nil {
            store.wish = .absent
        } else if let record = found.record, let assignment = record.assignment {
            store.wish = .assigned(token: record.token, assignment)
        }
        guard let newest = found.runs.last else {
            if record == nil, found.mayHaveData {
                // Nothing else shows that the directory was used, and an unused one is deleted without a person's order.
                record = InstanceRecord(token: 0, assignment: nil, since: now.wall)
                record?.wasUsed = true
            }
            resumeRetry(now)
            return
        }
        var record = self.record ?? .unknown(newest.key, now)
        if newest.key.token == record.token { record.attempt = max(record.attempt, newest.key.attempt) }
        self.record = record
        // The record shows whether the end of a finished run was handled. If it was not, the run counts as live until
        // the runtime reports its end again.
        let isCurrent =
            record.isPreparing != true && newest.key == RunKey(instance, token: record.token, attempt: record.attempt)
        guard newest.mayLive || (isCurrent && [.starting, .running].contains(record.state)) else {
            resumeRetry(now)
            return
        }
        state = .starting(.init(key: newest.key, deadline: newest.deadline, stopGrace: newest.stopGrace))
    }

    private mutating func resumeRetry(_ now: Now) {
        guard let record, record.state == .waiting, let at = record.retryAt else { return }
        // The wall clock may have been set meanwhile, so limit the wait to the policy's longest pause.
        let policy = record.assignment?.component.restart ?? RestartPolicy()
        let left = Duration.milliseconds(max(0, at.milliseconds - now.wall.milliseconds))
        state.wait(until: now.boot + min(left, RestartRules.backoff(policy, after: .max)))
    }

    var hasDirectory: Bool { disk != .noDirectory }

    /// Whether the directory belongs to another cluster than the store's.
    var isForeign: Bool {
        guard let own = record?.cluster, let current = store.cluster else { return false }
        return own != current
    }

    /// The report for the store. A foreign instance has none, because its token means nothing to this cluster's engine.
    var report: Report? { isForeign ? nil : record?.report }

    /// Identifies the instance's directory. The token is 0 if the record was lost.
    var directory: KeptDirectory.ID { KeptDirectory.ID(instance, token: record?.token ?? 0) }

    /// The directory, if it is kept although the instance is not assigned to this node.
    var kept: KeptDirectory? { state == .clearing ? nil : record?.kept }

    /// Whether the machine can be dropped, because the instance has no assignment, run or directory.
    var isOver: Bool { store.wish == .absent && state.run == nil && !hasDirectory && state != .clearing }

    /// Whether the run is up and has no timer pending, so that only an event can change the machine.
    func isAtRest(_ now: BootTime) -> Bool {
        if case .up = state { nextWake(after: now) == nil } else { false }
    }

    /// The next moment at which ``settle(_:_:_:_:)`` is due without an event.
    func nextWake(after now: BootTime) -> BootTime? {
        let moment: BootTime? =
            switch state {
            case .waiting(let moment), .stopping(_, _, let moment), .clearFailed(let moment): moment
            case .up, .starting:
                [readyAt, notes.rebindAt, notes.endDueAt, notes.confirmAt].compactMap { $0 }.filter { $0 > now }.min()
            case .idle, .preparing, .cancelling, .prepared, .clearing: nil
            }
        return moment.flatMap { $0 > now ? $0 : nil }
    }
}

// MARK: Events

extension InstanceMachine {
    /// Sets the store's cluster. A record without a cluster belongs to the first one that the agent worked for.
    mutating func works(for note: ClusterNote) {
        store.cluster = note.id
        if record?.cluster == nil { record?.cluster = note.first }
    }

    mutating func started(_ key: RunKey, pid: Int32, at startedAt: Int64, _ now: Now) {
        guard state.run?.key == key else { return }
        // This uses the wall clock, which may have been set. At worst the run counts as ready at once, or as started
        // now.
        state.started(at: now.boot - .milliseconds(max(0, now.wall.milliseconds - startedAt)))
        record?.pid = pid
        record?.startedAt = Timestamp(milliseconds: startedAt)
    }

    /// Notes that a run's main process is dead, so that the run does not become ready before its runtime reports `ended`.
    mutating func dying(_ key: RunKey, _ now: Now) {
        if state.run?.key == key, notes.endDueAt == nil { notes.endDueAt = now.boot + Self.endPatience }
    }

    /// Handles the end of a run. All of its processes are dead.
    mutating func ended(_ key: RunKey, _ outcome: RunOutcome, _ now: Now) {
        guard state.run?.key == key, var record else { return }
        var outcome = outcome
        let runnerFailure = record.takeRunnerFailure()
        if let runnerFailure { outcome.detail = "ended because \(runnerFailure.text)" }
        let wasUp = state.upSince != nil
        state.ended()
        failedStarts = 0
        defer { self.record = record }
        record.pid = nil
        record.isPrimary = nil
        record.unhealthy = nil
        record.lastEnd = outcome.end
        record.lastEnd?.lastLines = notes.lastLines
        guard record.token == key.token, let assignment = record.assignment, isWanted(token: key.token) else { return }
        let upMilliseconds = wasUp ? record.startedAt.map { outcome.endedAt - $0.milliseconds } : nil
        var sequel = RestartRules.sequel(
            of: outcome, upMilliseconds: upMilliseconds, failures: record.failuresInRow,
            policy: assignment.component.restart)
        // A due time gets one start, unless the job asks for more attempts.
        if assignment.scheduled != nil, assignment.component.restart.when == .never, outcome.cause != .byItself {
            sequel = .failed(reason: outcome.words, isFinal: true)
        }
        if outcome.cause == .byItself, sequel != .completed {
            // If a run was lost while no agent ran, this agent has never seen it up. Its uptime then comes from the recorded
            // start.
            let lostAfter: Int64? =
                outcome.ending == .lost ? record.startedAt.map { outcome.endedAt - $0.milliseconds } : nil
            record.countCrash(outcome, upMilliseconds ?? lostAfter)
        }
        follow(record.runnerSequel(of: outcome, runnerFailure) ?? sequel, &record, now)
    }

    /// Handles a run that the node failed to create. None of its processes is alive.
    mutating func startFailed(_ key: RunKey, _ reason: String, _ now: Now) {
        guard state.run?.key == key, var record else { return }
        state.ended()
        // The cause may be a failed save, so save the record again.
        disk = .directory(saved: nil)
        // The component is not at fault, so this does not count against its restart policy.
        record.starts = max(0, record.starts - 1)
        let policy = record.assignment?.component.restart ?? RestartPolicy()
        let pause = RestartRules.backoff(policy, after: failedStarts)
        failedStarts += 1
        follow(.again(after: pause, failures: record.failuresInRow, reason: reason), &record, now)
        self.record = record
    }

    private mutating func follow(_ sequel: NextAction, _ record: inout InstanceRecord, _ now: Now) {
        switch sequel {
        case .completed: record.enter(.completed, now)
        case .failed(let reason, let isFinal):
            record.enter(.failed, now, reason: reason)
            record.hasFailedForGood = isFinal ? true : nil
        case .again(let pause, let failures, let reason):
            record.failuresInRow = failures
            record.enter(.waiting, now, reason: reason)
            record.retryAt = Timestamp(milliseconds: now.wall.milliseconds + pause.milliseconds)
            state.wait(until: now.boot + pause)
        }
    }

    mutating func measured(_ bytes: Int64) {
        isMeasuring = false
        record?.kept?.bytes = bytes
    }

    /// Handles the result of deleting or moving the directory. A failure is retried later.
    mutating func cleared(_ succeeded: Bool, _ now: Now) {
        guard state == .clearing else { return }
        state.cleared(succeeded, now.boot)
        guard succeeded else { return }
        disk = .noDirectory
        record = nil
        store.reportedToken = nil
    }

    mutating func hasLastLines(_ key: RunKey, _ lines: [String]) {
        if state.run?.key == key { notes.lastLines = lines }
    }

    mutating func hasOutputs(_ key: RunKey, _ outputs: [String: String]) {
        if state.run?.key == key { record?.outputs = outputs }
    }
}

import LaunchModel
import Operations
import Waiting

/// Follows one launch of an assembly until it is where it should be, and shows its events meanwhile.
struct AssemblyWait: Sendable {
    enum Goal: Sendable {
        /// Every instance of this generation runs. An error state is a failure.
        case running(generation: Int)
        /// Every instance runs this revision, or the assembly is stopped. An error state is a failure.
        case settled(revision: Int)
        case stopped
        /// The assembly has been destroyed completely.
        case gone
    }

    let session: Session
    let name: String
    /// The revision that created the specification.
    let launch: Int64
    let goal: Goal
    /// Set if instances may have run before the command. An instance may then be unhealthy only because of a check from
    /// before the fix, so it counts as failed only after there was time for another check.
    var awaitsNextCheck = false

    /// The time for the result of a check to pass through the agent and the engine.
    private static let reportingTime: Duration = .seconds(10)
    /// Only the agent knows the times of an image's check. This is Docker's default interval.
    private static let imageCheckMilliseconds: Int64 = 30_000

    /// Returns when the goal is reached.
    ///
    /// - Parameters:
    ///   - revision: up to which the assembly's keys have been looked at.
    ///   - limit: after which it fails with ``CommandStatus/timedOut``.
    func run(after revision: Int64, limit: Duration) async throws {
        let began = ContinuousClock.now
        try await run(from: View(revision: revision), limit: limit)
        try await awaitVisitors(since: began, limit: limit)
    }

    private func awaitVisitors(since began: ContinuousClock.Instant, limit: Duration) async throws {
        switch goal {
        case .running, .settled: try await session.awaitVisitors(of: name, since: began, limit: limit)
        case .stopped, .gone: break
        }
    }

    private func run(from first: View, limit: Duration) async throws {
        let isDone: Bool? = try await within(limit) {
            async let _ = showPreparations()
            let proof = try await proofTime()
            var view = first
            repeat {
                view = try await reachGoal(from: view)
            } while try await hasFallen(&view, within: proof)
            return true
        }
        guard isDone == nil else { return }
        if awaitsNextCheck, let record = try? await session.cluster.progress(of: name).record,
            instanceToRecheck(in: record) != nil
        {
            throw failure(of: record)
        }
        let complaint = await WaitComplaint(session: session, name: name).text
        throw CommandFailure(.timedOut, "\(name) was not \(goalText) within \(Words.duration(limit))\(complaint)")
    }

    private func showPreparations() async {
        switch goal {
        case .running, .settled: await PreparationProblems.show(of: name, in: session)
        case .stopped, .gone: break
        }
    }

    /// Returns when the goal is reached, which it may be already.
    func runFromNow(limit: Duration) async throws {
        let began = ContinuousClock.now
        let now = try await session.cluster.progress(of: name)
        if try !isReached(now.record, isGone: now.launch != launch) {
            try await run(from: View(revision: now.position, record: now.record), limit: limit)
        }
        try await awaitVisitors(since: began, limit: limit)
    }

    private struct View: Sendable {
        var revision: Int64
        var lastEvent = 0
        var record: AssemblyRecord?
        var isGone = false
    }

    private func reachGoal(from first: View) async throws -> View {
        var view = first
        while try !isReached(view.record, isGone: view.isGone) {
            try Task.checkCancellation()
            if let record = view.record, let instance = instanceToRecheck(in: record) {
                guard let later = try await awaitNextCheck(of: instance, view) else { throw failure(of: record) }
                view = later
            } else {
                view = try await follow(view) {
                    try isReached($0.record, isGone: $0.isGone) || instanceToRecheck(in: $0.record) != nil
                }
            }
        }
        return view
    }

    /// The unhealthy instance that keeps the assembly from the goal, if its next check is to decide.
    private func instanceToRecheck(in record: AssemblyRecord?) -> InstanceID? {
        guard awaitsNextCheck, let record, record.state == .posterror else { return nil }
        switch goal {
        case .running(let generation): guard record.generation >= generation else { return nil }
        case .settled(let revision): guard (record.revision ?? 1) == revision, record.rollout == nil else { return nil }
        case .stopped, .gone: return nil
        }
        return record.cause?.first(.unhealthy)?.instance
    }

    /// Returns nil if the instance stays unhealthy. An agent reports only changes of health, so time must decide that.
    private func awaitNextCheck(of instance: InstanceID, _ view: View) async throws -> View? {
        let specification: AssemblySpecification? = try await session.cluster.specification(of: name)
        let check = specification?.components.first { $0.name == instance.component }?.health
        let round: Int64 = check.map { $0.intervalMilliseconds + $0.timeoutMilliseconds } ?? Self.imageCheckMilliseconds
        // A check that began before the command may still be under way, so the second one counts.
        let patience = Duration.milliseconds(2 * round) + Self.reportingTime
        session.progress("waiting up to \(Words.duration(patience)) for \(instance) to pass its health check")
        return try await within(patience) {
            try await follow(view) {
                try isReached($0.record, isGone: $0.isGone) || instanceToRecheck(in: $0.record) != instance
            }
        }
    }

    private func proofTime() async throws -> Duration {
        guard case .running = goal else { return .zero }
        var specification: AssemblySpecification?
        do { specification = try await session.cluster.specification(of: name) } catch let error where error.isNotFound
        {}
        return .milliseconds(specification?.proofMilliseconds ?? 0)
    }

    /// Whether the assembly leaves the goal state again within the time `proof`.
    private func hasFallen(_ view: inout View, within proof: Duration) async throws -> Bool {
        guard proof > .zero else { return false }
        let fallen = try await within(proof) { [view] in
            try await follow(view) { try !isReached($0.record, isGone: $0.isGone) }
        }
        guard let fallen else { return false }
        view = fallen
        return true
    }

    /// Applies the assembly's progress to the view, from the view's revision on, until `isDone` returns true.
    private func follow(_ view: View, until isDone: @Sendable (View) throws -> Bool) async throws -> View {
        var view = view
        try await session.cluster.followProgress(of: name, launch: launch, after: view.revision) { progress in
            guard let record = progress.record, lacksNode(record) else {
                apply(progress, &view)
                return try isDone(view)
            }
            var machines = try await MachineWait(name, in: session)
            let wasComing = machines.isMachineComing
            apply(progress, &view, isMachineComing: wasComing)
            try await machines.run()
            // Keep waiting if a node may have joined meanwhile, because the record's error is then out of date. `why` does
            // not judge placement during an update, so there the record counts unless a machine was coming.
            guard machines.isHopeless || (record.rollout != nil && !wasComing) else { return false }
            do { return try isDone(view) } catch var failure as CommandFailure {
                failure.text += printable(machines.obstacles)
                throw failure
            }
        }
        return view
    }

    private func lacksNode(_ record: AssemblyRecord) -> Bool {
        switch goal {
        case .running, .settled:
            [.preerror, .posterror].contains(record.state) && record.cause?.isForLackOfNode == true
        case .stopped, .gone: false
        }
    }

    private func apply(_ progress: AssemblyProgress, _ view: inout View, isMachineComing: Bool = false) {
        for entry in progress.events where entry.sequence > view.lastEvent {
            view.lastEvent = entry.sequence
            // The wait for the machine speaks for itself, and the advice to add a node would mislead.
            let cause = entry.event.typed.cause
            if cause?.kind == .waitsForMachine || (isMachineComing && cause?.isForLackOfNode == true) { continue }
            session.progress(EventsCommand.line(entry.event))
        }
        view.record = progress.record ?? view.record
        view.isGone = progress.isGone
        view.revision = max(view.revision, progress.position)
    }

    private func isReached(_ record: AssemblyRecord?, isGone: Bool) throws -> Bool {
        if isGone {
            guard case .gone = goal else { throw CommandFailure(.failed, "\(name) was destroyed meanwhile") }
            return true
        }
        guard let record else { return false }
        switch goal {
        case .gone: return false
        case .stopped: return record.state == .stopped
        case .running(let generation):
            guard record.generation >= generation else { return false }
            try refuseError(record)
            if record.state == .stopped { throw CommandFailure(.failed, "\(name) was stopped meanwhile") }
            return record.state == .running
        case .settled(let revision):
            if record.revision ?? 1 > revision { throw CommandFailure(.failed, "\(name) was changed meanwhile") }
            if record.revision == revision, record.isRolloutStuck == true, let rollout = record.rollout {
                throw CommandFailure(.assemblyError, "the update of \(name) is stuck: \(printable(rollout))")
            }
            guard record.revision ?? 1 == revision, record.rollout == nil else { return record.state == .stopped }
            try refuseError(record)
            return record.state == .running || record.state == .stopped
        }
    }

    private func refuseError(_ record: AssemblyRecord) throws {
        guard record.state == .preerror || record.state == .posterror else { return }
        if instanceToRecheck(in: record) == nil { throw failure(of: record) }
    }

    private func failure(of record: AssemblyRecord) -> CommandFailure {
        CommandFailure(
            .assemblyError, "\(name) \(record.state.phrase): \(record.reason ?? "megam show \(name) says more")")
    }

    private var goalText: String {
        switch goal {
        case .running, .settled: "running"
        case .stopped: "stopped"
        case .gone: "destroyed"
        }
    }
}

import LaunchModel
import Timetable

/// Starts and ends the runs of scheduled jobs. A run's assignment is never moved, updated or replaced.
extension AssemblyPlanning {
    /// Timers do not follow the wall clock, so the planner looks this often whether it was set.
    private static let longestSleepMilliseconds: Int64 = 60_000

    /// Ends the runs of jobs that have lost their schedule, and drops their records.
    mutating func dropFormerSchedules() {
        guard let records = view.currentRecord?.schedules else { return }
        for component in records.keys.sorted() where goal.components[component]?.schedule == nil {
            let instance = InstanceID(assembly: name, component: component, index: 0)
            for assigned in roster[instance] where assigned.isScheduled {
                remove(assigned, because: Cause.replacedByRevision(revision: goal.number))
            }
            // A failed update brings the schedule back, and the job then goes on from its record.
            if !goal.isUpdating { roster.attach(to: instance) { $0.amendments.append(.schedule(component, nil)) } }
        }
    }

    mutating func followSchedules() {
        for job in goal.scheduledJobs {
            if let schedule = job.schedule { follow(schedule, of: job) }
        }
    }

    private mutating func follow(_ schedule: JobSchedule, of job: ComponentSpecification) {
        let instance = InstanceID(assembly: name, component: job.name, index: 0)
        let stored = view.currentRecord?.schedules?[job.name]
        let again = goal.wanted.again?[job.name]
        let isPaused = goal.wanted.state != .running || job.count == 0
        // If an update gives a job its schedule, the manual runs that an engine has seen before count as done.
        let served = goal.number == 1 ? nil : view.currentRecord?.generation
        var book = ScheduleTracker(stored, of: schedule, served: served, now: draft.now)
        var timetable: Timetable?
        if let zone = configuration.zones?(schedule.timeZone ?? "UTC"), let cron = try? CronExpression(schedule.cron) {
            timetable = Timetable(cron, in: zone)
        }
        if let store = configuration.store { book.follow(store: store, timetable, again: again) }
        settleRun(of: instance, schedule, &book)
        if isPaused {
            endRun(of: instance, as: .stopped, &book)
            book.pause(again: again)
        } else {
            if let timetable {
                book.advance(timetable, again: again)
            } else if configuration.zones != nil {
                progress.blockers[instance] = Cause.unknownTimeZone(instance: instance, name: schedule.timeZone)
            }
            startRun(of: instance, job, &book)
        }
        if !isPaused, configuration.zones != nil {
            let left = book.record.next.map { $0.milliseconds - draft.now.milliseconds } ?? .max
            draft.clocks.wake(
                after: left > 0 ? min(left, Self.longestSleepMilliseconds) : Self.longestSleepMilliseconds)
        }
        guard book.record != stored else { return }
        // The run's report goes with its assignment, so only the event keeps the end of its log.
        let lastLines = view.assignedInstances(of: instance).first?.latest?.lastEnd?.lastLines?.suffix(5).map(
            \.shortened)
        roster.attach(to: instance) { [book] edit in
            edit.amendments.append(.schedule(job.name, book.record))
            for case var cause? in book.news.map({ $0.cause(for: instance) }) {
                if cause.kind == .runFailed, lastLines?.isEmpty == false { cause.lastLines = lastLines }
                edit.emit(cause, cause.node)
            }
        }
    }

    /// Ends the present run if it is over, lost or too long.
    private mutating func settleRun(of instance: InstanceID, _ schedule: JobSchedule, _ book: inout ScheduleTracker) {
        guard let assigned = roster[instance].first(where: \.isScheduled) else {
            return book.end(.running, as: .stopped)
        }
        if let report = assigned.latest, report.state == .completed || report.state == .failed {
            // After the store is restored from a snapshot, an agent refuses to start a scheduled run from that snapshot. It
            // reports a failure without `lastEnd`. The job may have run before the restore, so its result is unknown.
            let isRefused = report.lastEnd == nil && assigned.assignment.scheduled?.store != book.record.store
            let result: ScheduleRecord.State = report.state == .completed ? .succeeded : isRefused ? .unknown : .failed
            endRun(of: instance, as: result, &book, report)
        } else if nodes.lost.contains(assigned.node), !nodes.isBraked {
            roster.attach(to: instance) { $0.compares.append(.init(key: Keys.alive(assigned.node), modRevision: 0)) }
            endRun(of: instance, as: .lost, &book)
        } else if let limit = schedule.timeoutMilliseconds,
            draft.clocks.hasHeld(.running(instance, token: assigned.token), for: limit)
        {
            endRun(of: instance, as: .timedOut, &book)
        } else if isApartFromNetwork(assigned) {
            endRun(of: instance, as: .stopped, &book)
        } else if nodes.draining.contains(assigned.node) {
            progress.blockers[instance] = assigned.runsOnlyOnce
        }
    }

    /// The node keeps the run's directory, and with it the log.
    private mutating func endRun(
        of instance: InstanceID, as result: ScheduleRecord.State, _ book: inout ScheduleTracker, _ report: Report? = nil
    ) {
        for assigned in roster[instance] where assigned.isScheduled { remove(assigned, because: nil) }
        book.end(.running, as: result, report)
    }

    private mutating func startRun(
        of instance: InstanceID, _ job: ComponentSpecification, _ book: inout ScheduleTracker
    ) {
        guard let due = book.run(.waiting)?.due else { return }
        if job.schedule?.overlap == .replace { endRun(of: instance, as: .stopped, &book) }
        guard roster.isUnassigned(instance), formerRun(of: instance, job) == nil else {
            let node = roster[instance].last?.node ?? nodesWithFormerRun(of: instance).min()
            progress.waits[instance] = Cause.waitsForFormerRun(instance: instance, node: node)
            return
        }
        if let other = job.predecessors.first(where: { !isReady($0) }) {
            progress.blockers[instance] = Cause.waitsForComponent(instance: instance, component: other)
            return
        }
        // On the last run's node the log goes on, and the image and the files are there already.
        var last = book.record.runs.last { $0.node != nil }?.node
        if let node = last, nodes.draining.contains(node) || !nodes.alive.contains(node) { last = nil }
        if let node = last, nodes.fullDisk(of: node) != nil { last = nil }
        if let node = last, case .failure = placement.place(instance, job, in: goal.specification, only: node) {
            last = nil
        }
        guard placeAnew(instance, job, preferring: last), let new = roster[instance].last else { return }
        roster.change(new) { [store = book.record.store] in
            $0.assignment.run = true
            $0.assignment.scheduled = ScheduledStart(due: due, store: store)
        }
        book.start(on: new.node)
    }

    /// Whether a prerequisite is updated and up. A manual run starts a new generation, and need not wait until the agents
    /// have reported that generation.
    private func isReady(_ component: String) -> Bool {
        let instances = goal.components[component]?.instances(of: name) ?? []
        return progress.updated.contains(component) && instances.allSatisfy { roster[$0].contains(where: \.isUp) }
    }
}

extension AssignedInstance {
    /// Whether the assignment is one run of a scheduled job.
    package var isScheduled: Bool { assignment.scheduled != nil }
}

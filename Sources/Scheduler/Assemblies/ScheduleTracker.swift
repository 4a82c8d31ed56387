import LaunchModel
import Timetable

/// Keeps one scheduled job's record for a round, and turns the due times that have come into runs.
///
/// A due time gets its entry when ``LaunchModel/ScheduleRecord/handledUntil`` passes it, and that mark never goes
/// back. docs/contributing/decisions/engine.md has the reasons.
struct ScheduleTracker {
    /// The job waits for a clock that is at most this far behind the mark.
    private static let clockToleranceMilliseconds: Int64 = 600_000
    private static let gapsKept = 8
    /// A run gets no event if another has ended in the same way within this time.
    private static let quietMilliseconds: Int64 = 3_600_000

    private(set) var record: ScheduleRecord
    /// The runs that have ended in this round and deserve an event.
    private(set) var news: [ScheduleRecord.Run] = []
    private let schedule: JobSchedule
    private let now: Timestamp

    /// - Parameter served: a new record starts no run for a ``LaunchModel/Wanted/again`` up to this generation.
    init(_ stored: ScheduleRecord?, of schedule: JobSchedule, served: Int?, now: Timestamp) {
        self.schedule = schedule
        self.now = now
        record = stored ?? ScheduleRecord(timing: schedule.timing, handledUntil: Timestamp(milliseconds: 0))
        if stored == nil { record.again = served }
        // The times before a schedule was set are not missed.
        if stored?.timing != schedule.timing { passOver(until: now) }
        record.timing = schedule.timing
    }

    /// Returns the oldest run in a state.
    func run(_ state: ScheduleRecord.State) -> ScheduleRecord.Run? { record.runs.first { $0.state == state } }

    /// After a restore of the store, marks the due times since the snapshot as unknown, because any of them may have had its
    /// run.
    mutating func follow(store: String, _ timetable: Timetable?, again: Int?) {
        defer { record.store = store }
        guard let former = record.store, former != store else { return }
        end(.waiting, as: .unknown)
        if record.isPaused != true, let first = timetable?.next(after: record.handledUntil), first <= now {
            add(.unknown, from: first, to: timetable?.latest(upTo: now))
        }
        record.handledUntil = max(record.handledUntil, now)
        record.gaps = nil
        record.again = again
    }

    mutating func pause(again: Int?) {
        end(.waiting, as: .stopped)
        record.isPaused = true
        record.next = nil
        record.again = again
    }

    /// Enters the due times that have come, and a person's wish for a run.
    mutating func advance(_ timetable: Timetable, again: Int?) {
        if record.isPaused == true { passOver(until: now) }
        record.isPaused = nil
        if !advanceInGap(timetable) {
            record.next = timetable.next(after: record.handledUntil)
            if let first = record.next, first <= now, let last = timetable.latest(upTo: now) {
                if first < last {
                    giveUpWaiting()
                    add(.missed, from: first, to: timetable.latest(upTo: last.adding(-1)))
                    passOver(until: last)
                }
                record.handledUntil = last
                record.next = timetable.next(after: last)
                admit(last)
            }
        }
        if schedule.missed == .skip, let late = run(.waiting), late.isManual != true,
            now > late.due.adding(JobSchedule.lateAfterMilliseconds)
        {
            giveUpWaiting()
        }
        guard again ?? 0 > record.again ?? 0 else { return }
        record.again = again
        guard run(.waiting) == nil else { return }
        add(.waiting, from: now)
        change(.waiting) { $0.isManual = true }
    }

    /// Follows the schedule after a clock that was far ahead has been set back. Returns false unless the time is in one of
    /// the record's gaps.
    private mutating func advanceInGap(_ timetable: Timetable) -> Bool {
        guard now.adding(Self.clockToleranceMilliseconds) < record.handledUntil,
            let index = record.gaps?.firstIndex(where: { $0.after <= now && now < $0.before }),
            let gap = record.gaps?[index]
        else { return false }
        if let due = timetable.latest(upTo: now), due > gap.after, now <= due.adding(JobSchedule.lateAfterMilliseconds)
        {
            record.gaps?[index].after = due
            // This clock may be wrong too, so the times that it has passed over stay open.
            if let first = timetable.next(after: gap.after), first < due { open(.init(after: gap.after, before: due)) }
            admit(due)
        }
        let next = timetable.next(after: now).flatMap { $0 < gap.before ? $0 : nil }
        record.next = next ?? timetable.next(after: record.handledUntil)
        return true
    }

    /// Moves the mark over a span in which no run starts.
    private mutating func passOver(until time: Timestamp) {
        if time > record.handledUntil.adding(Self.clockToleranceMilliseconds) {
            open(.init(after: record.handledUntil, before: time))
        }
        record.handledUntil = max(record.handledUntil, time)
    }

    private mutating func open(_ gap: ScheduleRecord.Gap) {
        record.gaps = Array(((record.gaps ?? []) + [gap]).suffix(Self.gapsKept))
    }

    /// At most one run waits, and the latest due time has that place.
    private mutating func admit(_ due: Timestamp) {
        if run(.running) != nil, schedule.overlap == .skip { return add(.skipped, from: due) }
        giveUpWaiting()
        add(.waiting, from: due)
    }

    private mutating func giveUpWaiting() { end(.waiting, as: run(.running) == nil ? .missed : .skipped) }

    mutating func start(on node: String) {
        change(.waiting) { [now] in
            $0.state = .running
            $0.node = node
            $0.startedAt = now
        }
    }

    /// Ends the run that is in a state, if there is one.
    mutating func end(_ state: ScheduleRecord.State, as result: ScheduleRecord.State, _ report: Report? = nil) {
        guard let index = record.runs.firstIndex(where: { $0.state == state }) else { return }
        var run = record.runs[index]
        run.state = result
        if state == .running { run.endedAt = report?.lastEnd?.time ?? now }
        run.startedAt = report?.restarts == 0 ? report?.startedAt ?? run.startedAt : run.startedAt
        run.code = report?.lastEnd?.code
        run.signal = report?.lastEnd?.signal
        announce(run)
        record.runs[index] = run
        tidy()
    }

    private mutating func change(_ state: ScheduleRecord.State, _ change: (inout ScheduleRecord.Run) -> Void) {
        if let index = record.runs.firstIndex(where: { $0.state == state }) { change(&record.runs[index]) }
    }

    private mutating func add(_ state: ScheduleRecord.State, from due: Timestamp, to last: Timestamp? = nil) {
        var run = ScheduleRecord.Run(due: due, state)
        run.lastDue = last == due ? nil : last
        announce(run)
        record.runs.append(run)
        tidy()
    }

    private mutating func announce(_ run: ScheduleRecord.Run) {
        let isRepeated = record.runs.contains {
            $0.state == run.state
                && abs(($0.lastDue ?? $0.due).milliseconds - run.due.milliseconds) < Self.quietMilliseconds
        }
        if !isRepeated { news.append(run) }
    }

    /// Joins neighbours that had no run for the same reason, and drops the oldest entries that have ended.
    private mutating func tidy() {
        var runs: [ScheduleRecord.Run] = []
        for run in record.runs {
            if runs.last?.state == run.state, run.state == .skipped || run.state == .missed {
                runs[runs.count - 1].lastDue = run.lastDue ?? run.due
            } else {
                runs.append(run)
            }
        }
        while runs.count > ScheduleRecord.runsKept { runs.remove(at: runs.firstIndex { !$0.isOpen } ?? 0) }
        record.runs = runs
    }
}

extension Timestamp {
    fileprivate func adding(_ span: Int64) -> Timestamp { Timestamp(milliseconds: milliseconds + span) }
}

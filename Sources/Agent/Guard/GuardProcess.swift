import CGuard
import Glibc
import RunModel

/// A guard at work: one child, its pipes, and a loop that sleeps in poll() until something is to be done.
///
/// It has a single thread, because the child's PR_SET_PDEATHSIG is tied to the thread that forked it.
struct GuardProcess: ~Copyable {
    /// The indexes of the polled descriptors. The pipes start at `pipes`, in the order of `ChildPipes.Use`.
    private enum Slot {
        static let signals = 0
        static let deadline = 1
        static let grace = 2
        static let pipes = 3
        static let count = 6
    }

    /// How soon a failed writing of `child` is tried again.
    private static let retryMilliseconds: CInt = 500
    /// How long the dead child's remaining processes may take to end after SIGTERM.
    private static let restGrace: Duration = .seconds(2)

    private let run: RunDirectory
    private let lock: RunLock
    private let signals: Descriptor
    private let deadlineTimer: Descriptor
    private let graceTimer: Descriptor
    private let outcomeFile: ReservedFile
    private let childFile: ReservedFile
    /// The content of the file `child`, until it has been written.
    private var unwrittenChild: RunRecord?
    /// When to retry that write; nil if it has not failed.
    private var retryAt: BootTime?
    private var log: LogWriter
    private var buffer = [UInt8](repeating: 0, count: 16 << 10)
    private var polled = [pollfd](repeating: pollfd(fd: -1, events: Int16(POLLIN), revents: 0), count: Slot.count)
    private var deadline: BootTime?
    private var cause = Cause.byItself
    private var isStopping = false
    /// When a stop becomes SIGKILL, once it was asked for.
    private var stopBy: BootTime?
    /// Whether the child's command was executed. The configured stop signal applies only from then on.
    private var hasBegun = false
    /// Whether the run is being killed: nothing of it gets more time.
    private var isForced = false

    /// Creates the guard from the run's held lock and a descriptor of `cguard_take_signals`.
    init(_ run: RunDirectory, lock: consuming RunLock, signals: consuming Descriptor) throws(GuardError) {
        let deadlineTimer = try Descriptor(cguard_timer(), cannot: "create", "the guard's timers")
        let graceTimer = try Descriptor(cguard_timer(), cannot: "create", "the guard's timers")
        let outcomeFile = try ReservedFile(run.file("exit"))
        let childFile = try ReservedFile(run.file("child"))
        self.run = run
        self.lock = lock
        self.signals = signals
        self.deadlineTimer = deadlineTimer
        self.graceTimer = graceTimer
        self.outcomeFile = outcomeFile
        self.childFile = childFile
        log = LogWriter(directory: run.path, limitBytes: run.specification.logLimitBytes)
    }

    /// Runs the child to its end, and records that when nothing of the run lives any more.
    mutating func main() throws(GuardError) {
        var ending: Ending
        do throws(StartFailure) {
            ending = try runChild()
        } catch {
            ending = .notStarted(errno: error.errno, message: error.message)
        }
        log.finish()
        var outcome = RunOutcome(ending: ending, cause: cause, endedAt: wallClockMilliseconds())
        if cause == .byItself { outcome.detail = run.specification.controlGroup?.memoryKill(before: ending) }
        run.specification.controlGroup?.remove()
        // Retry, because the disk may recover. After a minute the guard gives up, and the run counts as lost.
        var attempts = 60
        while true {
            do throws(GuardError) {
                return try outcomeFile.write(outcome.record, durable: true)
            } catch {
                attempts -= 1
                if attempts == 0 { throw error }
            }
            sleep(1)
        }
    }

    private mutating func runChild() throws(StartFailure) -> Ending {
        let start = try ChildStart(run.specification)
        try run.specification.controlGroup?.create()
        var pipes = try ChildPipes()
        if fileExists(run.file("stop")) {
            cause = .stopRequested
            throw StartFailure(errno: 0, message: "it was stopped before it was started")
        }
        // Check the deadline last, right before the fork.
        do throws(GuardError) { deadline = try run.deadline() } catch {
            throw StartFailure(errno: EINVAL, message: error.description)
        }
        if let deadline, deadline <= .now {
            cause = .deadlinePassed
            throw StartFailure(errno: 0, message: "its deadline had passed before it was started")
        }
        let pid = try start.fork(
            startPipe: pipes.writing[ChildPipes.Use.start.rawValue],
            output: pipes.writing[ChildPipes.Use.output.rawValue],
            errors: pipes.writing[ChildPipes.Use.errors.rawValue])
        pipes.closeWriting()
        var failure: cguard_start_failure?
        let death = untilDead(pid, &pipes, &failure)
        run.signalAttended(SIGKILL)
        // Reap the child last. Until then the kernel cannot reuse its pid, which is also its group's ID.
        if failure == nil { letRestEnd(pid, &pipes) }
        kill(-pid, SIGKILL)
        _ = cguard_reap(pid)
        endDescendants()
        drain(&pipes, .output)
        drain(&pipes, .errors)
        if let failure { throw start.failure(failure) }
        return death.signalled == 0 ? .exited(code: death.status) : .signalled(death.status)
    }

    /// Handles events until the child is dead, and leaves it unreaped.
    private mutating func untilDead(
        _ pid: pid_t, _ pipes: inout ChildPipes, _ failure: inout cguard_start_failure?
    ) -> cguard_death {
        polled[Slot.signals].fd = signals.number
        polled[Slot.deadline].fd = deadlineTimer.number
        polled[Slot.grace].fd = graceTimer.number
        judgeDeadline(pid)
        var death = cguard_death()
        while true {
            guard handleNextEvents(pid, &pipes, &failure) else { continue }
            while cguard_find_dead(0, &death) > 0 {
                if death.pid == pid {
                    if let late = pipes.readStartFailure() { failure = late }
                    return death
                }
                // An orphan of the child's that this guard inherited.
                _ = cguard_reap(death.pid)
            }
        }
    }

    /// Sleeps until there is something to do, and does it. True if a process may have died.
    private mutating func handleNextEvents(
        _ pid: pid_t, _ pipes: inout ChildPipes, _ failure: inout cguard_start_failure?
    ) -> Bool {
        for use in ChildPipes.Use.allCases { polled[Slot.pipes + use.rawValue].fd = pipes.reading[use.rawValue] }
        let count = poll(&polled, nfds_t(Slot.count), sleepMilliseconds)
        if let retryAt, retryAt <= .now { writeChild() }
        if log.nextPreview != nil { log.showUnfinishedLines(at: .now) }
        guard count > 0 else { return false }
        // Read the start pipe before the signals, because a child that could not start dies at once.
        if isReady(Slot.pipes + ChildPipes.Use.start.rawValue) {
            failure = pipes.readStartFailure()
            if failure == nil { tellRunning(pid) }
        }
        for use in [ChildPipes.Use.output, .errors] where isReady(Slot.pipes + use.rawValue) {
            copyOutputToLog(&pipes, use)
        }
        if isReady(Slot.deadline) { judgeDeadline(pid) }
        if isReady(Slot.grace) {
            _ = cguard_timer_set(graceTimer.number, 0)
            killGroup(pid)
        }
        guard isReady(Slot.signals) else { return false }
        handleSignals(pid)
        return true
    }

    /// The longest sleep in `poll`; -1 for no limit.
    private var sleepMilliseconds: CInt {
        if unwrittenChild != nil { return Self.retryMilliseconds }
        guard let due = log.nextPreview else { return -1 }
        return CInt(clamping: max(0, due.nanoseconds - BootTime.now.nanoseconds) / 1_000_000 + 1)
    }

    /// Sends SIGTERM to the dead child's remaining processes and waits until they end or their time is up. The guard
    /// keeps handling output and the deadline meanwhile.
    private mutating func letRestEnd(_ pid: pid_t, _ pipes: inout ChildPipes) {
        guard !isForced, hasRest(of: pid) else { return }
        // Ignore stop requests from now on, because they would only extend the time.
        isStopping = true
        let rest = (try? ProcessIdentity(of: getpid())?.descendants()) ?? []
        for process in rest where process.pid != pid { process.signal(SIGTERM) }
        let end = min(stopBy ?? .now + run.specification.stopGrace, .now + Self.restGrace)
        _ = cguard_timer_set(graceTimer.number, end.nanoseconds)
        var failure: cguard_start_failure?
        while !isForced && hasRest(of: pid) { _ = handleNextEvents(pid, &pipes, &failure) }
    }

    /// Whether any process of the run is still alive. Checking the guard's own children is enough, because the guard
    /// inherits all orphans. Dead ones are reaped, except the child.
    private func hasRest(of pid: pid_t) -> Bool {
        var isOneAlive = false
        for child in childProcesses(of: getpid()) where child != pid && cguard_reap_if_dead(child) == 0 {
            isOneAlive = true
        }
        return isOneAlive
    }

    private func isReady(_ slot: Int) -> Bool {
        polled[slot].fd >= 0 && polled[slot].revents != 0
    }

    /// Handles the signals that came.
    private mutating func handleSignals(_ pid: pid_t) {
        while true {
            let signal = cguard_next_signal(signals.number)
            if signal == 0 { return }
            if signal == SIGTERM || signal == SIGUSR1 && fileExists(run.file("stop")) { beginStop(pid) }
        }
    }

    /// Sends the stop signal to the child only. The child decides how to end its own processes.
    private mutating func beginStop(_ pid: pid_t) {
        guard !isStopping else { return }
        isStopping = true
        if cause == .byItself { cause = .stopRequested }
        // Until the command is executed, the child ignores what this guard ignores, but not SIGTERM.
        kill(pid, hasBegun ? run.specification.stopSignal : SIGTERM)
        let end = BootTime.now + run.specification.stopGrace
        stopBy = end
        _ = cguard_timer_set(graceTimer.number, end.nanoseconds)
    }

    /// Looks at the deadline as it is now, and kills the child or sets the timer again.
    private mutating func judgeDeadline(_ pid: pid_t) {
        // If the file is unreadable, the last known deadline stays.
        if let present = try? run.deadline() { deadline = present }
        guard let deadline else { return }
        if deadline <= .now {
            if cause == .byItself { cause = .deadlinePassed }
            _ = cguard_timer_set(deadlineTimer.number, 0)
            killGroup(pid)
        } else {
            _ = cguard_timer_set(deadlineTimer.number, deadline.nanoseconds)
        }
    }

    /// Kills the child and its process group, which it may not have yet. The rest follows when the child is dead.
    private mutating func killGroup(_ pid: pid_t) {
        isForced = true
        if run.specification.isAttendant {
            kill(pid, RunDirectory.attendantKillSignal)
            run.signalAttended(SIGKILL)
            return
        }
        kill(-pid, SIGKILL)
        kill(pid, SIGKILL)
    }

    private mutating func tellRunning(_ pid: pid_t) {
        hasBegun = true
        guard let identity = ProcessIdentity(of: pid) else { return }
        unwrittenChild = RunDirectory.record(child: identity, startedAt: wallClockMilliseconds())
        writeChild()
    }

    /// Writes the file `child`. Until that succeeds, the run goes on but its status stays `preparing`.
    private mutating func writeChild() {
        guard let record = unwrittenChild else { return }
        do throws(GuardError) {
            try childFile.write(record, durable: false)
            unwrittenChild = nil
        } catch {
            if retryAt == nil { complain("\(error); it is tried again") }
            retryAt = .now + .milliseconds(Self.retryMilliseconds)
        }
    }

    private mutating func copyOutputToLog(_ pipes: inout ChildPipes, _ use: ChildPipes.Use) {
        let count = read(pipes.reading[use.rawValue], &buffer, buffer.count)
        if count > 0 {
            buffer.withUnsafeBytes {
                log.append(UnsafeRawBufferPointer(rebasing: $0[..<count]), to: use == .output ? .stdout : .stderr)
            }
        } else if count == 0 || (errno != EAGAIN && errno != EINTR) {
            pipes.close(use)
        }
    }

    /// Empties a pipe after the run's processes have died. The amount is limited, because a process outside the run may
    /// have been given the pipe and may keep writing.
    private mutating func drain(_ pipes: inout ChildPipes, _ use: ChildPipes.Use) {
        let mostBytesInPipe = 1 << 20
        for _ in 0..<(mostBytesInPipe / buffer.count) {
            var waiting = pollfd(fd: pipes.reading[use.rawValue], events: Int16(POLLIN), revents: 0)
            guard waiting.fd >= 0, poll(&waiting, 1, 0) > 0 else { return }
            copyOutputToLog(&pipes, use)
        }
    }
}

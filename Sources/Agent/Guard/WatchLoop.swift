import CGuard
import Glibc
import Retry
import RunModel

/// The loop of a `GuardWatch` and its state for each run. Only the watch's thread uses it.
final class WatchLoop {
    /// The polling interval for a run without an event to wait for: its processes are dying, or its child is not up yet
    /// and the kernel has no inotify watch left.
    static let soon: Duration = .milliseconds(10)
    /// The polling interval after an error or a long wait.
    static let later: Duration = .seconds(1)
    /// The interval grows while nothing happens, because a child that is not up soon may never be.
    static let pauses = BackOff(first: soon, longest: later)

    private let mailbox: WatchMailbox
    private var entries: [Entry] = []
    private let starts = StartNotices()

    init(_ mailbox: WatchMailbox) {
        self.mailbox = mailbox
    }

    func run() {
        while let arrived = mailbox.removeArrivals() {
            entries += arrived.map { Entry($0, starts) }
            let now = BootTime.now
            entries.removeAll { entry in
                if !entry.isDue, entry.lookAt.map({ $0 > now }) ?? true { return false }
                entry.isDue = false
                return !mailbox.isClosed && advance(entry)
            }
            sleep()
        }
    }

    /// Sleeps until a child is up, a guard dies, a run is due for a check, or a run is added.
    private func sleep() {
        let watched = entries.filter { $0.awaitsDeath }
        var polled = [
            pollfd(fd: mailbox.wake.number, events: Int16(POLLIN), revents: 0),
            pollfd(fd: mailbox.timer.number, events: Int16(POLLIN), revents: 0),
            pollfd(fd: starts.descriptor, events: Int16(POLLIN), revents: 0),
        ]
        polled += watched.map { pollfd(fd: $0.guardDescriptor ?? -1, events: Int16(POLLIN), revents: 0) }
        let next = entries.compactMap(\.lookAt).min()
        _ = cguard_timer_set(mailbox.timer.number, next.map { max(1, $0.nanoseconds) } ?? 0)
        guard poll(&polled, nfds_t(polled.count), -1) > 0 else { return }
        if polled[2].revents != 0 {
            starts.drain()
            for entry in entries where !entry.toldRunning { entry.isDue = true }
        }
        for (index, entry) in watched.enumerated() where polled[index + 3].revents != 0 {
            entry.isDue = true
            entry.awaitsDeath = false
        }
    }

    /// Checks one run. Returns true if its end was reported.
    private func advance(_ entry: Entry) -> Bool {
        do throws(GuardError) {
            if let cause = entry.settling { return try settle(entry, cause) }
            let run = entry.watched.run
            if entry.guardDescriptor == nil, let identity = try run.guardIdentity(), let descriptor = identity.open() {
                entry.guardIdentity = identity
                entry.guardDescriptor = descriptor
                entry.awaitsDeath = true
                // A gulpd that died while it ended the run may have left the guard stopped.
                _ = cguard_pidfd_kill(descriptor, SIGCONT)
            }
            if let descriptor = entry.guardDescriptor, !entry.awaitsDeath { cguard_pidfd_reap(descriptor) }
            switch try run.status() {
            case .ended(let outcome):
                return try settle(entry, outcome.cause)
            case .running(let pid, let startedAt, _):
                if !entry.toldRunning { entry.watched.onRunning?(pid, startedAt) }
                entry.toldRunning = true
                entry.startWatch = nil
            case .preparing:
                break
            }
            entry.deadline = try run.deadline().map { $0 + mailbox.slack }
            let now = BootTime.now
            if let deadline = entry.deadline, deadline <= now { return try settle(entry, .deadlinePassed) }
            entry.lookAt = entry.deadline
            if !entry.toldRunning || !entry.awaitsDeath {
                let next = now + entry.pauses.next()
                entry.lookAt = min(entry.deadline ?? next, next)
            } else {
                entry.pauses.reset()
            }
            return false
        } catch {
            return endUnreadable(entry)
        }
    }

    /// Kills a run's remaining processes and reports its end. Returns false while any of them lives.
    private func settle(_ entry: Entry, _ cause: Cause) throws(GuardError) -> Bool {
        entry.settling = cause
        entry.awaitsDeath = false
        entry.settleAttempts += 1
        // A process that survives a hundred kills hangs in a system call, so check it less often.
        entry.lookAt = BootTime.now + (entry.settleAttempts < 100 ? Self.soon : Self.later)
        guard try entry.watched.run.settle(cause: cause), let outcome = try entry.watched.run.outcome() else {
            return false
        }
        entry.watched.onEnd(outcome)
        return true
    }

    /// Handles a run whose files are damaged, unreadable or gone. While its guard lives, the run is checked again and
    /// killed at the last known deadline. Once all of its processes are dead, it is reported as lost.
    private func endUnreadable(_ entry: Entry) -> Bool {
        let now = BootTime.now
        let isOverdue = entry.settling != nil || entry.deadline.map { $0 <= now } ?? false
        entry.lookAt = now + Self.later
        if let deadline = entry.deadline, deadline > now { entry.lookAt = min(deadline, now + Self.later) }
        let run = entry.watched.run
        let sweep = Sweep(runID: run.specification.runID, child: try? run.childIdentity())
        if let descriptor = entry.guardDescriptor {
            if isOverdue { entry.guardIdentity?.endGuard(descriptor, isOver: false) }
            cguard_pidfd_reap(descriptor)
        }
        // Kill the other processes even if the guard does not die.
        if isOverdue { _ = try? sweep.pass() }
        guard isGuardGone(entry), (try? sweep.isEmpty()) == true else { return false }
        let cause = entry.settling ?? (isOverdue ? .deadlinePassed : .byItself)
        entry.watched.onEnd(RunOutcome(ending: .lost, cause: cause, endedAt: wallClockMilliseconds()))
        return true
    }

    /// Whether the guard of an unreadable run is certainly dead. It is also true if the directory vanished before the
    /// guard was seen, because the sweep finds such a guard.
    private func isGuardGone(_ entry: Entry) -> Bool {
        if let isLocked = try? entry.watched.run.isLocked() { return !isLocked }
        if let descriptor = entry.guardDescriptor {
            var dead = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
            return poll(&dead, 1, 0) > 0
        }
        return !fileExists(entry.watched.run.path) && errno == ENOENT
    }
}

extension WatchLoop {
    /// The state of a watched run.
    private final class Entry {
        let watched: WatchedRun
        /// The guard's pidfd, once it is known.
        var guardDescriptor: CInt?
        var guardIdentity: ProcessIdentity?
        /// Whether the guard was seen alive and its death is waited for.
        var awaitsDeath = false
        var toldRunning: Bool
        /// Set until the child is up.
        var startWatch: StartNotices.Watch?
        /// How long to wait before the next look while nothing can be awaited.
        var pauses = WatchLoop.pauses
        /// The last deadline that was read, plus the slack.
        var deadline: BootTime?
        /// When to check the run next; nil if only its guard's death matters.
        var lookAt: BootTime?
        /// Whether to check the run now, because it is new, a file has come, or its guard has died.
        var isDue = true
        /// Why the run is being ended by force; nil while it is not.
        var settling: Cause?
        var settleAttempts = 0

        init(_ watched: WatchedRun, _ starts: StartNotices) {
            self.watched = watched
            toldRunning = watched.onRunning == nil
            startWatch = toldRunning ? nil : StartNotices.Watch(watched.run, by: starts)
        }

        deinit {
            if let guardDescriptor { close(guardDescriptor) }
        }
    }
}

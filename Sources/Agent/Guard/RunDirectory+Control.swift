import CGuard
import Glibc
import RunModel

extension RunDirectory {
    /// How long `killNow` waits for a guard to be gone after SIGKILL: only a system call that hangs takes longer.
    static let killPatience: Duration = .seconds(10)

    /// Explains why a process may survive SIGKILL.
    static let whyAlive =
        "what is left hangs in a system call (state D in `ps`), or has become another user's, which only root may kill"

    /// Starts the guard, once: the program at `executable`, in a session of its own, with no descriptor of the caller's.
    /// Returns when its process is there; `status` tells how it goes on. Throws if the run was launched before; after
    /// any other error `killNow` makes sure that nothing was started.
    ///
    /// Give the run to a `GuardWatch` afterwards: it also reaps the guard, which is the caller's child.
    public func launch(guard executable: String) throws(GuardError) {
        // The guard inherits this lock, so the lock is never free in between.
        guard var lock = try acquireLock() else {
            throw GuardError("\(specification.runID) is launched already: its guard runs or is being started")
        }
        let launched = try guardIdentity() != nil
        let over = try outcome() != nil
        if launched || over {
            throw GuardError("\(specification.runID) was launched before; a run is launched once: create another")
        }
        var pid: pid_t = 0
        let error = withCStrings([executable, path]) { arguments in
            withCStrings(["\(RunSpecification.marker)=\(specification.runID)"]) { environment in
                cguard_spawn(executable, arguments, environment, lock.number, file("guard-errors"), &pid)
            }
        }
        guard error == 0 else { throw GuardError(cannot: "start the guard", executable, error) }
        lock.isHandedOver = true
        // The guard writes the same. It is written here too so that a guard that dies at once is seen to be lost.
        if let identity = ProcessIdentity(of: pid) { try write(guard: identity) }
    }

    /// Asks for a graceful end: the child gets its stop signal, and all of the run SIGKILL after the grace. Asking again
    /// changes nothing; a guard that is not up yet sees it when it comes up, and starts nothing.
    public func requestStop() throws(GuardError) {
        if !fileExists(file("stop")) { try replaceFile(file("stop"), []) }
        // Write `stop` before reading `guard`. The guard writes `guard` before it reads `stop`, so one of the two sees
        // the other.
        try guardIdentity()?.signal(SIGUSR1)
    }

    /// Sends a signal to the child alone. It does nothing if the child does not run.
    public func signal(_ number: Int32) throws(GuardError) { try childIdentity()?.signal(number) }

    /// Ends the run at once, whatever guard and child do (a guard stopped by SIGSTOP dies as well), and returns when
    /// nothing of it is left and the outcome is recorded. A run that was not launched cannot be launched any more.
    /// Blocks, mostly for some milliseconds; throws after ten seconds if a process does not die (its system call hangs).
    ///
    /// `cause` is what the outcome will say.
    public func killNow(cause: Cause = .stopRequested) throws(GuardError) {
        if cause == .stopRequested, try outcome() == nil { try requestStop() }
        let giveUp = BootTime.now + Self.killPatience
        while try !settle(cause: cause) {
            guard BootTime.now < giveUp else {
                throw GuardError(
                    "\(specification.runID) was sent SIGKILL \(Self.killPatience) ago and is still alive; \(Self.whyAlive)"
                )
            }
            usleep(2000)
        }
    }

    /// Sends SIGKILL to every process whose environment holds GULP_RUN with this run's id, the guard included, and to
    /// those of the child's session, and returns when none is left; the number of them. Throws like `killNow` if one
    /// does not die.
    @discardableResult
    public func sweep() throws(GuardError) -> Int {
        try Self.sweep(runID: specification.runID, child: try? childIdentity())
    }

    /// Sweeps a run whose directory is lost or damaged. Only the marker is used, because the child's session is
    /// unknown.
    @discardableResult
    public static func sweep(runID: String) throws(GuardError) -> Int {
        try sweep(runID: runID, child: nil)
    }

    private static func sweep(runID: String, child: ProcessIdentity?) throws(GuardError) -> Int {
        let sweep = Sweep(runID: runID, child: child)
        let giveUp = BootTime.now + killPatience
        var seen: Set<pid_t> = []
        var emptyPasses = 0
        while true {
            let left = try sweep.pass()
            emptyPasses = left.isEmpty ? emptyPasses + 1 : 0
            if emptyPasses == Sweep.passesOfNone { return seen.count }
            if left.isEmpty { continue }
            seen.formUnion(left)
            guard BootTime.now < giveUp else {
                let pids = left.map(String.init).joined(separator: ", ")
                throw GuardError(
                    "processes \(pids) of \(runID) were sent SIGKILL \(killPatience) ago and live; \(whyAlive)")
            }
            usleep(2000)
        }
    }

    /// Kills the visible processes of the run once. Returns true if the guard is gone and the outcome is recorded.
    ///
    /// `killGuard` sends SIGKILL to the guard's pidfd. Tests replace it to imitate a guard that hangs in a system call.
    func settle(
        cause: Cause, killGuard: (CInt) -> Void = { _ = cguard_pidfd_kill($0, SIGKILL) }
    ) throws(GuardError) -> Bool {
        var killed: Set<ProcessIdentity> = []
        if let identity = try guardIdentity(), let descriptor = identity.open() {
            defer { close(descriptor) }
            killed = identity.endGuard(descriptor, isOver: (try? outcome()) != nil, killGuard)
            // Its death takes a moment, and its lock is free before it can be reaped.
            var dying = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
            guard poll(&dying, 1, 5) > 0 else {
                // The guard hangs in a system call. Kill the other processes without waiting for it.
                let child = try? childIdentity()
                child?.killGroup()
                try Sweep(runID: specification.runID, child: child).pass(sparing: identity.pid)
                return false
            }
            cguard_pidfd_reap(descriptor)
        }
        let child = try childIdentity()
        child?.killGroup()
        guard let lock = try acquireLock() else { return false }
        defer { withExtendedLifetime(lock) {} }
        if try outcome() != nil { return true }
        guard try Sweep(runID: specification.runID, child: child).isEmpty(), child?.isAlive != true,
            !killed.contains(where: \.isAlive)
        else { return false }
        try write(outcome: RunOutcome(ending: .lost, cause: cause, endedAt: wallClockMilliseconds()))
        return true
    }
}

extension ProcessIdentity {
    /// Kills this guard, whose pidfd is `descriptor`. Unless the run `isOver`, it first kills the guard's descendants,
    /// and returns them.
    ///
    /// The guard gets SIGSTOP first, so that it does not record the killed child as having ended by itself. It stays
    /// alive while its descendants fork faster than they are killed, because they can only be found through it.
    @discardableResult
    func endGuard(
        _ descriptor: CInt, isOver: Bool, _ killGuard: (CInt) -> Void = { _ = cguard_pidfd_kill($0, SIGKILL) }
    ) -> Set<ProcessIdentity> {
        var killed: Set<ProcessIdentity> = []
        if !isOver {
            _ = cguard_pidfd_kill(descriptor, SIGSTOP)
            if (try? killDescendants(&killed)) == false { return killed }
        }
        killGuard(descriptor)
        return killed
    }
}

/// Calls `body` with the texts as a null-terminated array of C strings.
func withCStrings<Result>(
    _ texts: [String], _ body: (UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>) -> Result
) -> Result {
    let pointers = UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>.allocate(capacity: texts.count + 1)
    pointers.initialize(repeating: nil, count: texts.count + 1)
    for (index, text) in texts.enumerated() { pointers[index] = strdup(text) }
    defer {
        for index in texts.indices { free(pointers[index]) }
        pointers.deallocate()
    }
    return body(pointers)
}

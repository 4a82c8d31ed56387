import Glibc
import RunModel

/// For runs whose work is done by a process that another program has started, as in a container.
///
/// The guard's child is then an *attendant* (``RunSpecification/isAttendant``), which names that process in the file
/// `attended`. The run counts as running from then on. To kill the run, the guard kills the attended process if it
/// may, and sends ``attendantKillSignal`` to the attendant, which must stay until it has ended the work in its own way.
extension RunDirectory {
    /// Tells an attendant to end the work at once. The guard neither blocks nor ignores it, so it also ends a child
    /// that has not executed its command yet.
    package static let attendantKillSignal = SIGALRM

    /// Records that the work has begun. If its process is not visible from here, pass nil: the status then shows the
    /// caller's pid. A process that is gone already counts as dead.
    package func recordAttended(_ pid: pid_t?) throws(GuardError) {
        var record = RunRecord(kind: "attended")
        if let pid {
            // No process has this start time, so a later one with the pid is not taken for it.
            let gone = ProcessIdentity(pid: pid, startTicks: 0, boot: ProcessIdentity.currentBoot)
            let identity = ProcessIdentity(of: pid) ?? gone
            identity.add(to: &record)
        } else {
            record.add("pid", String(getpid()))
        }
        record.add("started-at", String(wallClockMilliseconds()))
        try replaceFile(file("attended"), record.encoded)
    }

    /// Returns false if the attended process is unknown, gone or another user's.
    @discardableResult
    package func signalAttended(_ number: Int32) -> Bool { attended?.signal(number) ?? false }

    /// Whether the attended process is known and has ended.
    package var isAttendedDead: Bool {
        guard let attended, !attended.isAlive else { return false }
        // A process looks dead when its first thread is. Its pidfd waits for the last one.
        guard let descriptor = attended.open() else { return true }
        defer { close(descriptor) }
        var dead = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
        return poll(&dead, 1, 0) > 0
    }

    /// Returns a pidfd of the attended process, which the caller closes; nil if that process is unknown or gone.
    package func openAttended() -> CInt? { attended?.open() }

    private var attended: ProcessIdentity? {
        guard specification.isAttendant, let record = try? record("attended") else { return nil }
        return try? ProcessIdentity(record)
    }
}

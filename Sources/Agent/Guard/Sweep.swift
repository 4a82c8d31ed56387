import CGuard
import Glibc

/// Finds and kills a run's processes without the help of its guard. They carry the run's marker in their environment,
/// or belong to the child's session.
///
/// Both signs are needed, because a process may overwrite its environment or leave its session. Zombies and the caller
/// are ignored.
///
/// A session's ID is the pid of its first process, and the kernel does not reuse that pid until the session is empty.
/// So a process counts as part of the child's session only if it started in this boot, not before the child, and no
/// other process has the child's pid now. An unrelated session could still match if it got the same ID later and has
/// lost its first process too. For that the pids must wrap around between the guard's death and the sweep, and a
/// running watch sweeps at once.
struct Sweep {
    private let marker: [UInt8]
    private let child: ProcessIdentity?

    /// `child` is the run's, living or not, if it is known.
    init(runID: String, child: ProcessIdentity? = nil) {
        marker = Array("\(RunSpecification.marker)=\(runID)".utf8)
        self.child = child
    }

    /// Walks through /proc once, sends SIGKILL to each process of the run except `spared`, and returns their pids.
    @discardableResult
    func pass(sparing spared: pid_t? = nil) throws(GuardError) -> [pid_t] {
        var found: [pid_t] = []
        for name in try names(in: "/proc") {
            guard let pid = pid_t(name), pid != getpid(), pid != spared, isOfRun(pid) else { continue }
            let descriptor = cguard_pidfd_open(pid)
            guard descriptor >= 0 else { continue }
            defer { close(descriptor) }
            // Check again, because the pid may have been reused before the pidfd was opened.
            guard isOfRun(pid) else { continue }
            found.append(pid)
            _ = cguard_pidfd_kill(descriptor, SIGKILL)
        }
        return found
    }

    /// How many consecutive empty passes show that nothing is left. A single pass is not enough, because a listed
    /// process may fork and exit before it is checked.
    static let passesOfNone = 2

    /// Kills like `pass`, and says whether nothing is left.
    func isEmpty() throws(GuardError) -> Bool {
        for _ in 0..<Self.passesOfNone where try !pass().isEmpty { return false }
        return true
    }

    private func isOfRun(_ pid: pid_t) -> Bool {
        isInSession(pid) || carriesMarker(pid)
    }

    /// Whether the process belongs to the child's session, by the rules above.
    private func isInSession(_ pid: pid_t) -> Bool {
        guard let child, !child.boot.isEmpty, child.boot == ProcessIdentity.currentBoot,
            let stat = ProcessStat(of: pid), !stat.isZombie,
            stat.session == child.pid, stat.startTicks >= child.startTicks
        else { return false }
        return ProcessIdentity(of: child.pid).map { $0 == child } ?? true
    }

    /// Whether the marker is one whole variable of the process's environment.
    private func carriesMarker(_ pid: pid_t) -> Bool {
        guard let environment = try? readFile("/proc/\(pid)/environ") else { return false }
        return environment.split(separator: 0).contains { $0.elementsEqual(marker) }
    }
}

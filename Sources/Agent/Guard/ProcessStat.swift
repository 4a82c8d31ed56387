import CGuard
import Glibc
import RunModel

/// The fields of /proc/PID/stat that the guard needs.
struct ProcessStat {
    let pid: pid_t
    let parent: pid_t
    /// The pid that the session's first process has or had.
    let session: pid_t
    /// Clock ticks after the boot.
    let startTicks: UInt64
    /// Whether the process has ended and waits to be reaped.
    let isZombie: Bool
    /// Whether a signal or a debugger has stopped it.
    let isStopped: Bool

    /// The process that has this pid now; nil if there is none.
    init?(of pid: pid_t) {
        // "pid (name) state ppid pgrp session …": the name may hold anything, so fields count from the last
        // parenthesis. By proc(5), the state is field 3 and the start time field 22.
        guard let bytes = try? readFile("/proc/\(pid)/stat"), let name = bytes.lastIndex(of: UInt8(ascii: ")")) else {
            return nil
        }
        let fields = bytes[(name + 1)...].split(separator: UInt8(ascii: " "), maxSplits: 20)
        func number<Number: FixedWidthInteger>(_ field: Int) -> Number? {
            Number(String(decoding: fields[field - 3], as: UTF8.self))
        }
        guard fields.count > 19, let parent: pid_t = number(4), let session: pid_t = number(6),
            let startTicks: UInt64 = number(22)
        else { return nil }
        self.pid = pid
        self.parent = parent
        self.session = session
        self.startTicks = startTicks
        isZombie = [UInt8(ascii: "Z"), UInt8(ascii: "X")].contains(fields[0].first)
        isStopped = [UInt8(ascii: "T"), UInt8(ascii: "t")].contains(fields[0].first)
    }

    var identity: ProcessIdentity {
        ProcessIdentity(pid: pid, startTicks: startTicks, boot: ProcessIdentity.currentBoot)
    }

    /// Lists all processes in one walk through /proc. A process that starts during the walk may be missing.
    static func all() throws(GuardError) -> [ProcessStat] {
        try names(in: "/proc").compactMap { pid_t($0) }.compactMap { ProcessStat(of: $0) }
    }
}

/// Lists the children of a process. Their pids are not reused until it reaps them.
package func childProcesses(of parent: pid_t) -> [pid_t] {
    if let list = try? readFile("/proc/\(parent)/task/\(parent)/children") {
        return list.split(separator: UInt8(ascii: " ")).compactMap { pid_t(String(decoding: $0, as: UTF8.self)) }
    }
    // The kernel lacks CONFIG_PROC_CHILDREN, so search all processes.
    return ((try? ProcessStat.all()) ?? []).filter { $0.parent == parent }.map(\.pid)
}

extension ProcessIdentity {
    /// Sends SIGKILL to all descendants and adds them to `killed`; they may take a moment to die. This process must be
    /// a stopped subreaper, so that it inherits every orphan and none escapes. Returns false if new descendants kept
    /// appearing for `patience`. The caller must then leave this process alive and try again.
    func killDescendants(
        _ killed: inout Set<ProcessIdentity>, patience: Duration = .milliseconds(200)
    ) throws(GuardError) -> Bool {
        let giveUp = BootTime.now + patience
        var quietPasses = 0
        // A process that was sent SIGKILL forks no more, but one may have been forked before and be missing in the
        // walk: none new in two walks means that there is none. Zombies count as new, since they show that something
        // was alive, and are not reaped while this process is stopped.
        while quietPasses < 2 {
            guard BootTime.now < giveUp else { return false }
            chaseChildren(&killed)
            let found = try descendants().filter { killed.insert($0).inserted }
            for process in found { process.signal(SIGKILL) }
            quietPasses = found.isEmpty ? quietPasses + 1 : 0
        }
        return true
    }

    /// Kills the children as they appear, until none is alive or some milliseconds are over.
    ///
    /// This catches a chain of processes that each fork and exit, which live shorter than a walk through /proc takes.
    private func chaseChildren(_ killed: inout Set<ProcessIdentity>) {
        var dead: Set<pid_t> = []
        let enough = BootTime.now + .milliseconds(20)
        var isOneAlive = true
        while isOneAlive && BootTime.now < enough {
            isOneAlive = false
            // Start with the newest child, because in such a chain the older ones have already forked.
            for child in childProcesses(of: pid).reversed() where !dead.contains(child) {
                let descriptor = cguard_pidfd_open(child)
                guard descriptor >= 0 else { continue }
                defer { close(descriptor) }
                // Check the parent's identity last, as in `descendants`.
                guard let stat = ProcessStat(of: child), stat.parent == pid, ProcessIdentity(of: pid) == self else {
                    continue
                }
                killed.insert(stat.identity)
                if stat.isZombie {
                    dead.insert(child)
                } else {
                    _ = cguard_pidfd_kill(descriptor, SIGKILL)
                    isOneAlive = true
                }
            }
        }
    }

    /// The processes below this one, zombies too; none if it is gone.
    func descendants() throws(GuardError) -> [ProcessIdentity] {
        let byParent = Dictionary(grouping: try ProcessStat.all(), by: \.parent)
        // Check the identity after the walk, to be sure that the children do not belong to a new process with this pid.
        guard ProcessIdentity(of: pid) == self else { return [] }
        var found: [ProcessIdentity] = []
        var parents = [pid]
        while let parent = parents.popLast() {
            for child in byParent[parent] ?? [] where child.pid != getpid() {
                parents.append(child.pid)
                found.append(child.identity)
            }
        }
        return found
    }

    /// Whether this very process is there and no zombie.
    var isAlive: Bool {
        guard boot == Self.currentBoot, let stat = ProcessStat(of: pid) else { return false }
        return stat.startTicks == startTicks && !stat.isZombie
    }

    /// Sends SIGKILL to this process and to the group that it leads. It does nothing if the process is gone.
    func killGroup() {
        guard let descriptor = open() else { return }
        defer { close(descriptor) }
        // While the process exists, its group's ID cannot be reused.
        kill(-pid, SIGKILL)
        _ = cguard_pidfd_kill(descriptor, SIGKILL)
    }
}

/// Kills and reaps until no descendant is left. Each death hands the dead one's children to this guard, the
/// subreaper, so killing the own children again and again reaches all.
func endDescendants() {
    var death = cguard_death()
    while true {
        for child in childProcesses(of: getpid()) { kill(child, SIGKILL) }
        if cguard_find_dead(1, &death) < 0 { return }
        _ = cguard_reap(death.pid)
        while cguard_find_dead(0, &death) > 0 { _ = cguard_reap(death.pid) }
    }
}

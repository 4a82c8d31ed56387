import Glibc
import LocalNode

/// Reads facts about containers from /proc.
enum Kernel {
    /// Returns an engine's pid if it means a process of that container here too. It means another process if gulpd and
    /// the engine have different namespaces of pids.
    static func confirm(_ pid: Int32?, inContainer id: String) -> pid_t? {
        guard let pid, pid > 1, id.count >= 12, read("/proc/\(pid)/cgroup").contains(id) else { return nil }
        return pid
    }

    /// Whether a process of this namespace of pids is gone, or is a zombie without a thread that runs.
    static func hasEnded(_ pid: pid_t) -> Bool {
        if kill(pid, 0) != 0, errno == ESRCH { return true }
        let status = read("/proc/\(pid)/status")
        return status.contains("\nState:\tZ") && status.contains("\nThreads:\t1\n")
    }

    /// Returns the parent of a process if its program has this name.
    static func parent(of pid: pid_t, named name: String) -> pid_t? {
        let line = read("/proc/\(pid)/status").split(separator: "\n").first { $0.hasPrefix("PPid:\t") }
        guard let parent = line.flatMap({ pid_t($0.dropFirst("PPid:\t".count)) }) else { return nil }
        return read("/proc/\(parent)/comm") == name + "\n" ? parent : nil
    }

    /// How many processes of the machine were killed for lack of memory since its boot.
    static var memoryKills: Int {
        let name = "oom_kill "
        let line = read("/proc/vmstat").split(separator: "\n").first { $0.hasPrefix(name) }
        return line.flatMap { Int($0.dropFirst(name.count)) } ?? 0
    }

    private static func read(_ path: String) -> String {
        String(decoding: (try? readSmallFile(path)) ?? [], as: UTF8.self)
    }
}

import CGuard
import Glibc

/// Identifies a process by pid, start time and boot, so that a later process with the same pid is not mistaken for it.
struct ProcessIdentity: Hashable, Sendable {
    let pid: pid_t
    /// Clock ticks after the boot, as /proc/PID/stat has it.
    let startTicks: UInt64
    let boot: String

    /// The identifier that the kernel made for this boot; empty if it does not say.
    static let currentBoot: String = {
        guard let bytes = try? readFile("/proc/sys/kernel/random/boot_id") else { return "" }
        return String(decoding: bytes.prefix { $0 > UInt8(ascii: " ") }, as: UTF8.self)
    }()

    init(pid: pid_t, startTicks: UInt64, boot: String) {
        self.pid = pid
        self.startTicks = startTicks
        self.boot = boot
    }

    /// The process that has this pid now (a zombie too); nil if there is none.
    init?(of pid: pid_t) {
        guard let stat = ProcessStat(of: pid) else { return nil }
        self = stat.identity
    }

    init(_ record: RunRecord) throws(GuardError) {
        self.init(
            pid: try record.number("pid"), startTicks: try record.number("start-ticks"), boot: try record.text("boot"))
        guard pid > 0 else { throw record.damaged("pid") }
    }

    func add(to record: inout RunRecord) {
        record.add("pid", String(pid))
        record.add("start-ticks", String(startTicks))
        record.add("boot", boot)
    }

    /// Opens a pidfd of this process; nil if it is gone, even if another process has its pid now.
    func open() -> CInt? {
        guard boot == Self.currentBoot else { return nil }
        let descriptor = cguard_pidfd_open(pid)
        guard descriptor >= 0 else { return nil }
        // Check the identity after opening: if it still matches, the pidfd refers to this process.
        guard ProcessIdentity(of: pid) == self else {
            close(descriptor)
            return nil
        }
        return descriptor
    }

    /// Sends a signal to this very process; false if it is gone or the signal is not allowed.
    @discardableResult
    func signal(_ signal: CInt) -> Bool {
        guard let descriptor = open() else { return false }
        defer { close(descriptor) }
        return cguard_pidfd_kill(descriptor, signal) == 0
    }
}

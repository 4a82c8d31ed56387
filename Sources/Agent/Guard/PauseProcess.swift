import Glibc
import RunModel

/// Holds the processes of runs still for a moment, so that their files can be copied as they are.
///
/// It is a process of its own, because the runs must go on in time also if gulpd hangs or is killed. It writes one byte when
/// all have stopped, and ends the pause when its standard input ends.
struct PauseProcess {
    /// The stopped processes, each after its parent.
    private var stopped: [ProcessIdentity] = []
    private let deadline: BootTime

    /// - Parameter roots: `PID` for the descendants of a process, and `+PID` for the process too.
    /// - Returns: the exit status, which is 0 only if the pause has lasted until the end of the input.
    static func main(milliseconds: Int64, roots: [String]) -> Int32 {
        for number in [SIGTERM, SIGINT, SIGHUP, SIGPIPE] { signal(number, SIG_IGN) }
        var pause = PauseProcess(deadline: BootTime.now + .milliseconds(milliseconds))
        // A parent that wakes first would see its child stopped, and `su` then stops itself.
        defer { for process in pause.stopped.reversed() { process.signal(SIGCONT) } }
        do throws(GuardError) { try pause.stop(roots) } catch {
            complain("\(error)")
            return 1
        }
        var input = pollfd(fd: 0, events: Int16(POLLIN), revents: 0)
        let rest = (pause.deadline.nanoseconds - BootTime.now.nanoseconds) / 1_000_000
        return write(1, "+", 1) == 1 && poll(&input, 1, Int32(clamping: max(0, rest))) == 1 ? 0 : 1
    }

    /// Stops one generation after the other. A stopped process makes no more children, so none escapes.
    private mutating func stop(_ roots: [String]) throws(GuardError) {
        let pids: [pid_t] = roots.compactMap { pid_t($0) }
        var seen = Set(pids)
        var generation = roots.filter { $0.hasPrefix("+") }.compactMap { pid_t($0).flatMap(ProcessStat.init(of:)) }
        repeat {
            // Somebody else may have stopped one, which then stays so.
            let running: [ProcessIdentity] = generation.filter { !Self.standsStill($0.pid) }.map(\.identity)
            for process in running {
                guard process.signal(SIGSTOP) || !process.isAlive else {
                    throw GuardError("gulpd may not signal them; run it as root")
                }
                stopped.append(process)
            }
            while !running.allSatisfy({ Self.standsStill($0.pid) }) {
                guard BootTime.now < deadline else { throw GuardError("one of them waits for the disk") }
                usleep(500)
            }
            generation = try ProcessStat.all().filter { seen.contains($0.parent) && !seen.contains($0.pid) }
            seen.formUnion(generation.map(\.pid))
            guard BootTime.now < deadline else { throw GuardError("they are too many") }
        } while !generation.isEmpty
    }

    /// Whether no thread of a process runs or is within a system call.
    private static func standsStill(_ pid: pid_t) -> Bool {
        let threads: [pid_t] = ((try? names(in: "/proc/\(pid)/task")) ?? []).compactMap { pid_t($0) }
        return threads.compactMap(ProcessStat.init(of:)).allSatisfy { $0.isStopped || $0.isZombie }
    }
}

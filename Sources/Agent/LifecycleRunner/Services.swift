import CGuard
import Glibc
import Guard

/// Knows which node each of the runner's children belongs to, and when a node's service has died.
///
/// A process becomes a child when its parent ends. So new children belong to the script or the process that has just
/// ended, even if they have left its session and changed their environment.
struct Services {
    /// How a child ended, as `waitpid` tells it.
    struct End {
        let status: Int32

        private var signal: Int32 { status & 0x7F }
        var isSuccess: Bool { status == 0 }
        /// A service that forks or reloads ends its old process in one of these ways.
        var isOrderly: Bool { isSuccess || signal == SIGTERM }
        var words: String { signal == 0 ? "ended with exit code \(status >> 8 & 0xFF)" : "ended by signal \(signal)" }
    }

    private struct Owner {
        var node: String?
        /// When `start` ended; nil for a process that is no service.
        var startedAt: ContinuousClock.Instant?
    }

    private var owners: [pid_t: Owner] = [:]
    /// The ends of services' processes that have not been judged.
    private var ends: [(owner: Owner, end: End)] = []

    /// A process that succeeds this soon after `start` was a helper, such as a `tee` of the script's output.
    private static let helperTime = Duration.seconds(1)

    /// The moment from which all services have been up long enough to show that they do not end at once.
    var settledAt: ContinuousClock.Instant? { owners.values.compactMap(\.startedAt).max().map { $0 + Self.helperTime } }

    func processes(of node: String) -> [pid_t] { owners.filter { $0.value.node == node }.map(\.key) }

    /// Sets aside the orphans that services have made, so that they are not taken for the next script's.
    mutating func expectScript() { adopt(as: Owner()) }

    /// Reaps dead children while a script runs, because it may wait for them to disappear. Returns the script's end.
    mutating func reap(script: pid_t) -> End? {
        while let pid = deadChild() {
            // The script goes first, so that a service that dies right after it is adopted, and then judged.
            if let end = reap(script) { return end }
            if let end = reap(pid), let owner = owners.removeValue(forKey: pid) { ends.append((owner, end)) }
        }
        return nil
    }

    /// Adopts the processes that a script has left, and returns whether there are any.
    mutating func adoptLeftovers(of node: String, isStart: Bool) -> Bool {
        // A script may restart a service, also that of the node that hosts it. A crash is no such restart.
        let replaced = ends.last { owner, end in
            owner.startedAt != nil && service(of: owner.node) == nil && (end.isOrderly || owner.node == node)
        }?.owner
        let serving = service(of: node)
        guard adopt(as: replaced ?? serving ?? Owner(node: node, startedAt: isStart ? .now : nil)) else { return false }
        ends.removeAll { $0.owner.node == replaced?.node }
        return true
    }

    /// Reaps dead children, and returns the nodes whose service has died.
    mutating func collectDeaths() -> [(node: String, how: String)] {
        while let pid = deadChild(), let end = reap(pid) {
            guard let owner = owners.removeValue(forKey: pid) else { continue }
            adopt(as: owner)
            ends.append((owner, end))
        }
        defer { ends = [] }
        return ends.compactMap { owner, end in
            guard let node = owner.node, let startedAt = owner.startedAt else { return nil }
            if end.isSuccess, .now < startedAt + Self.helperTime { return nil }
            return service(of: node) != nil && end.isOrderly ? nil : (node, end.words)
        }
    }

    private func service(of node: String?) -> Owner? { owners.values.first { $0.node == node && $0.startedAt != nil } }

    @discardableResult
    private mutating func adopt(as owner: Owner) -> Bool {
        let new = childProcesses(of: getpid()).filter { owners[$0] == nil }
        for pid in new { owners[pid] = owner }
        return !new.isEmpty
    }

    private func deadChild() -> pid_t? {
        var death = cguard_death()
        return cguard_find_dead(0, &death) == 1 ? death.pid : nil
    }

    private func reap(_ pid: pid_t) -> End? {
        var status: Int32 = 0
        return waitpid(pid, &status, WNOHANG) == pid ? End(status: status) : nil
    }
}

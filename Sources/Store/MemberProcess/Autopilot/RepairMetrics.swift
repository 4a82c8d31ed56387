import Prometheus
import Synchronization
import Voters

/// The figures of self-repair in a member's `/metrics`. The runner writes them, and any thread may read them.
package final class RepairMetrics: Sendable {
    private enum State: String, CaseIterable {
        /// This member does not lead, so another one repairs.
        case following
        case idle, repairing, blocked
    }

    private struct Figures {
        var status: VoterStatus?
        var blocker: RepairBlocker?
        var outcomes: [Repair.Outcome: Int] = [:]

        var leadersState: State {
            // A learner that catches up needs nobody's help, so it raises no alert.
            if let blocker, blocker.kind != .catchingUp { return .blocked }
            return status?.repair == nil ? .idle : .repairing
        }
    }

    private let figures = Mutex(Figures())

    package init() {}

    /// - Parameter status: nil if the store has not been read, because it has no keys of self-repair.
    func show(_ status: VoterStatus?, _ blocker: RepairBlocker?) {
        figures.withLock {
            $0.status = status
            $0.blocker = blocker
        }
    }

    func count(_ outcome: Repair.Outcome) { figures.withLock { $0.outcomes[outcome, default: 0] += 1 } }

    /// - Parameter voters: their number in this member's list.
    package func add(to page: inout MetricsPage, voters: Int, isLeader: Bool) {
        let figures = figures.withLock { $0 }
        page.add(
            "gulpd_self_repair_state", .gauge, "1 for the state of self-repair on this member.",
            samples("state", isLeader ? figures.leadersState : .following))
        page.add(
            "gulpd_self_repairs_total", .counter, "The repairs that this member has finished as the leader.",
            Repair.Outcome.allCases.map { ([("outcome", $0.rawValue)], figures.outcomes[$0] ?? 0) })
        page.add("gulpd_voters", .gauge, "The voters in the member list.", voters)
        guard isLeader else { return }
        page.add(
            "gulpd_voters_wanted", .gauge, "The number of voters that the leader keeps.",
            figures.status?.wanted ?? voters)
        page.add(
            "gulpd_standbys", .gauge, "The idle proxies that self-repair may make voters.",
            figures.status?.idleProxies.count ?? 0)
        page.add(
            "gulpd_voters_warning", .gauge, "1 for the reason why the voters need attention.",
            samples("reason", figures.status?.warning))
        page.add(
            "gulpd_self_repair_blocked", .gauge, "1 for the reason why self-repair waits.",
            samples("reason", figures.blocker?.kind))
    }

    /// Returns a sample for every case, so that a series does not vanish when it stops to hold.
    private func samples<Value: CaseIterable & RawRepresentable<String>>(_ label: String, _ present: Value?)
        -> [([(String, String)], Int)]
    {
        Value.allCases.map { ([(label, $0.rawValue)], $0.rawValue == present?.rawValue ? 1 : 0) }
    }
}

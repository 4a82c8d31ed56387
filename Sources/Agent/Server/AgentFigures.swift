import AgentCore
import LaunchModel
import Prometheus
import RunModel

/// The agent's counters since its start, and its state at one moment.
struct AgentFigures: Sendable {
    var isRegistered = false
    var reports: [Report] = []
    var failedWrites = 0
    private var registrations = 0
    private var failedRuns = 0
    private var failedStarts = 0

    mutating func count(_ event: Event) {
        switch event {
        case .registered: registrations += 1
        case .startFailed, .preparationFailed: failedStarts += 1
        case .ended(_, let outcome) where outcome.cause == .byItself && outcome.ending != .exited(code: 0):
            failedRuns += 1
        default: break
        }
    }

    var page: MetricsPage {
        var page = MetricsPage()
        page.add("megam_agent_registered", .gauge, "1 while the node is registered in the store.", isRegistered ? 1 : 0)
        page.add(
            "megam_agent_instances", .gauge, "The node's instances in each state.",
            Report.State.allCases.map { state in ([("state", state.rawValue)], reports.count { $0.state == state }) })
        page.add(
            "megam_agent_unhealthy_instances", .gauge, "Instances that fail their health checks.",
            reports.count { $0.unhealthy != nil })
        for (name, help, count) in [
            ("registrations", "Registrations of the node in the store.", registrations),
            ("failed_runs", "Runs that have ended by themselves, and not with code 0.", failedRuns),
            ("failed_starts", "Runs that the node could not prepare or create.", failedStarts),
            ("failed_writes", "Transactions of reports that the store has refused or not answered.", failedWrites),
        ] {
            page.add("megam_agent_\(name)_total", .counter, help, count)
        }
        return page
    }
}

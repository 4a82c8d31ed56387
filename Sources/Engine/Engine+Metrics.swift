import LaunchModel
import Prometheus
import Scheduler

extension Engine {
    /// Returns the figures for `/metrics`. Only the leader describes the cluster, because only it watches the store.
    package func metrics() async -> MetricsPage {
        var page = MetricsPage()
        let (loop, counters) = (leaderLoop, snapshot)
        page.add("megam_engine_has_lease", .gauge, "1 while the store renews this engine's lease.", hasLease ? 1 : 0)
        page.add("megam_engine_is_leader", .gauge, "1 while this engine leads.", loop == nil ? 0 : 1)
        for (name, help, count) in [
            ("elections", "Elections that this engine has won.", counters.elections),
            ("commits", "Transactions that the store has executed.", counters.commits),
            ("failed_commits", "Transactions that were overtaken, refused or not answered.", counters.failedCommits),
            ("watch_events", "Changes that the store has delivered.", counters.watchEvents),
            ("plans", "Rounds of planning.", counters.plans),
        ] {
            page.add("megam_engine_\(name)_total", .counter, help, count)
        }
        await loop?.snapshot?.addMetrics(to: &page)
        return page
    }
}

extension ClusterView {
    fileprivate func addMetrics(to page: inout MetricsPage) {
        page.add(
            "megam_engine_brake", .gauge, "1 while nothing is moved because too many nodes seem dead.",
            status?.value?.brake == nil ? 0 : 1)
        page.add(
            "megam_engine_node_up", .gauge, "1 while the node's agent is registered.",
            nodes.keys.sorted().map { ([("node", $0)], alive[$0] == nil ? 0 : 1) })
        let records = assemblies.compactMapValues(\.currentRecord).inOrder
        page.add(
            "megam_engine_assemblies", .gauge, "Assemblies in each state.",
            AssemblyState.allCases.map { state in
                ([("state", state.rawValue)], records.count { $0.value.state == state })
            })
        page.add(
            "megam_engine_assembly_troubled", .gauge,
            "1 while the assembly is in an error state or its update is stuck.",
            records.map { ([("assembly", $0.key)], $0.value.isTroubled ? 1 : 0) })
        page.add(
            "megam_engine_open_requests", .gauge, "Requests about assemblies that have not ended.",
            assemblies.values.reduce(0) { $0 + $1.requests.count })
    }
}

extension AssemblyRecord {
    fileprivate var isTroubled: Bool { state == .preerror || state == .posterror || isRolloutStuck == true }
}

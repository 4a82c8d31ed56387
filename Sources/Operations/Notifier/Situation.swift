import Incidents
import Planning

/// The facts about the cluster that a delivery needs. They are derived only when one is due.
struct Situation: Sendable {
    private let view: ClusterView
    private let around: Surroundings
    private let survey: StoreSurvey?

    init(_ view: ClusterView, _ around: Surroundings, _ survey: StoreSurvey?) {
        self.view = view
        self.around = around
        self.survey = survey
    }

    /// A full store cannot record an incident, so the heartbeat must stop.
    var isAlive: Bool { survey?.isWritable == true }

    /// The names and addresses of the cluster's machines.
    var ownHosts: Set<String> {
        let machines = around.clouds.machines.values.flatMap { [$0.address, $0.publicAddress].compactMap(\.self) }
        return Set(view.nodes.values.compactMap(\.value?.address) + machines + (survey?.hosts ?? []))
            .union(around.hosts.entrance?.addresses ?? [])
    }

    /// Returns the address of the page for a channel's links; nil if none is known.
    func page(for channel: Channel) -> String? {
        let address = around.hosts.pageAddresses.first.map { $0.contains(":") ? "[\($0)]" : $0 }
        return around.hosts.pageName.map { "https://\($0)" } ?? channel.page ?? address.map { "https://\($0)" }
    }
}

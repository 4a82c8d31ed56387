import HostPort
import Incidents
import Scheduler

/// The facts about the cluster that a delivery needs. They are derived only when one is due.
struct DeliveryContext: Sendable {
    private let view: ClusterView
    private let around: Surroundings
    private let survey: StoreSurvey?
    /// Whether an incident could be recorded now. If not, the heartbeat must stop.
    let isAlive: Bool

    init(_ view: ClusterView, _ around: Surroundings, _ survey: StoreSurvey?, isRecording: Bool) {
        self.view = view
        self.around = around
        self.survey = survey
        isAlive = isRecording && survey?.isWritable == true
    }

    var ownPlaces: OwnPlaces {
        var own = OwnPlaces()
        own.hosts.formUnion(
            around.clouds.machines.values.flatMap { [$0.address, $0.publicAddress].compactMap(\.self) })
        own.hosts.formUnion(around.hosts.entrance?.addresses ?? [])
        for endpoint in survey?.endpoints ?? [] {
            own.hosts.insert(endpoint.host)
            own.ports.insert(endpoint.port)
        }
        for (name, stored) in view.nodes {
            guard let node = stored.value else { continue }
            if view.admissions.isTrusted(name) {
                own.hosts.insert(node.address)
                if let port = HostAndPort(node.agentAddress)?.port { own.ports.insert(port) }
            } else {
                own.claimedHosts.insert(node.address)
            }
        }
        return own
    }

    /// Returns the address of the web UI for a channel's links; nil if none is known.
    func page(for channel: Channel) -> String? {
        let address = around.hosts.pageAddresses.first.map { $0.contains(":") ? "[\($0)]" : $0 }
        return around.hosts.pageName.map { "https://\($0)" } ?? channel.page ?? address.map { "https://\($0)" }
    }
}

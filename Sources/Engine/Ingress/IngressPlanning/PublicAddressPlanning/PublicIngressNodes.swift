import CloudModel
import LaunchRecords

/// The machines whose routes a cloud's firewall lets the outside reach.
package struct PublicIngressNodes: Sendable {
    package struct IngressNode: Sendable {
        package var machine: PoolMachine
        /// Nil unless its node is alive and admitted as an ingress node.
        package var status: IngressStatus?

        package init(_ machine: PoolMachine, status: IngressStatus?) {
            self.machine = machine
            self.status = status
        }

        var isServing: Bool { status?.isServing == true }
        /// An ingress node reports revision 0 until it has read the routes.
        var hasRoutes: Bool { isServing && status?.revision != 0 }
        /// Whether the machine may be running components, but does not report which ports its ingress holds.
        var isSilent: Bool {
            !hasRoutes && [.ready, .draining].contains(machine.state) && machine.failure?.kind != .died
        }
        var isStaying: Bool { machine.state == .ready && machine.failure == nil }
    }

    /// The oldest first.
    let doors: [IngressNode]
    let address: ClusterAddress?
    let clouds: [String: Cloud]

    package init(_ ingressNodes: [IngressNode], address: ClusterAddress?, clouds: [String: Cloud]) {
        self.doors = ingressNodes.filter { $0.machine.template.isPublic == true }
            .sorted { ($0.machine.created, $0.machine.name) < ($1.machine.created, $1.machine.name) }
        self.address = address
        self.clouds = clouds
    }

    /// The ingress nodes for DNS. Only voters serve the web UI, so workers count only if no voter is an ingress node.
    var advertised: [IngressNode] {
        let staying = doors.filter(\.isStaying)
        let voters = staying.filter(\.machine.template.mayVote)
        return voters.isEmpty ? staying : voters
    }

    /// Divides the ports of TCP routes into those that all ingress nodes of a cloud serve, and the others; nil if no
    /// ingress node reports.
    ///
    /// The ingress nodes share their firewall rules. Where one could not take a port, another program has it and would
    /// become public. So no further port opens while an ingress node is silent.
    func tcpPorts(in cloud: String, openBefore: [Int]?) -> (open: Set<Int>, closed: Set<Int>)? {
        let served = doors.filter { $0.machine.cloud == cloud && $0.hasRoutes }
            .map { Set(($0.status?.tcpPorts ?? []).filter((1...65_535).contains)) }
        guard let first = served.first else { return nil }
        var open = served.reduce(first) { $0.intersection($1) }
        if doors.contains(where: { $0.machine.cloud == cloud && $0.isSilent }) {
            open.formIntersection(openBefore ?? [])
        }
        return (open, Set(served.joined()).subtracting(open))
    }
}

import LaunchModel

/// The port that a health check by HTTP or TCP connects to, and whose listener counts there.
package struct ProbeTarget: Hashable, Sendable {
    package enum Listener: Hashable, Sendable {
        /// One of the run's processes must hold the socket.
        case own
        /// The container engine holds the node's port, and the container must listen on this one.
        case insideContainer(port: Int)
        /// The scripts of a TOSCA template may have the system start their service.
        case any
    }

    package var port: Int
    package var listener: Listener
}

extension ProbeTarget {
    /// Returns nil if the check has no port.
    ///
    /// - Parameter numbers: the run's ports at the node's address, by name.
    init?(_ check: HealthCheck, of component: ComponentSpecification, numbers: [String: Int]) {
        let ports = component.ports?.filter { $0.isUDP != true } ?? []
        guard let name = check.port ?? ports.first?.name, let port = numbers[name] ?? Int(name) else { return nil }
        if component.container?.network == .bridge, let published = ports.first(where: { numbers[$0.name] == port }) {
            self.init(port: port, listener: .insideContainer(port: published.inside ?? port))
        } else if let exposed = numbers["\(NetworkPort(port))"] {
            self.init(port: exposed, listener: .insideContainer(port: port))
        } else {
            self.init(port: port, listener: component.runsLifecycle == true ? .any : .own)
        }
    }
}

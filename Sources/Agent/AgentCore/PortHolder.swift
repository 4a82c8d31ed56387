import LaunchModel

/// The program that would accept a connection to a port that a run names as its own.
package enum PortHolder: String, Codable, Sendable {
    /// The run, or another program that the platform may call for it.
    case own
    case nobody
    case stranger

    /// The error text for a check or a route whose port is held by another program.
    package static func complaint(about port: Int) -> String {
        "port \(port) is held by a program that is not part of this instance"
    }
}

extension InstanceRecord {
    /// Adds the ports to which no route may lead. A stranger at the port of a route also makes the run unhealthy, so
    /// that a launch does not succeed, and an engine of release 0.4 withdraws the route too.
    func addPortHolders(to report: inout Report) {
        guard let portHolders else { return }
        let closed = portHolders.filter { $0.value != .own }.keys.sorted()
        let foreign = closed.filter { portHolders[$0] == .stranger }
        report.closedPorts = closed.isEmpty ? nil : closed
        report.foreignPorts = foreign.isEmpty ? nil : foreign
        guard report.state == .running, let component = assignment?.component else { return }
        let routed = (component.routes ?? []).compactMap { component.port(of: $0) }.compactMap { ports?[$0.name] }
        guard let port = foreign.first(where: { routed.contains($0) }) else { return }
        report.state = .starting
        report.unhealthy = PortHolder.complaint(about: port)
        report.reason = "cannot serve its route: \(PortHolder.complaint(about: port)); choose another, or write auto"
    }
}

extension InstanceMachine {
    mutating func portsChanged(_ key: RunKey, to holders: [Int: PortHolder]) {
        if state.run?.key == key { record?.portHolders = holders }
    }
}

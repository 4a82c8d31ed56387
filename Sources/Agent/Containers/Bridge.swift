import EtcdClient
import Foundation
import LaunchModel
import LocalNode
import NIOCore
import Synchronization
import Waiting
import WebClient

/// Connects containers that have a network of their own, in which loopback is not the node.
final class Bridge: Sendable {
    private let configuration: AgentConfiguration
    /// The IP address at which ports are published; empty for all.
    private let publishedAddress = Mutex("127.0.0.1")

    init(_ configuration: AgentConfiguration) { self.configuration = configuration }

    /// Finds the address for the ports, and the store's endpoints as the container reaches them.
    func prepare(_ run: inout PreparedRun) async throws {
        let node = configuration.advertiseHost
        let address = try await DispatchQueue.global().result { try Self.ownAddress(named: node) }
        publishedAddress.withLock { $0 = address }
        // A certificate need not name the node's address, so only plain endpoints are tried there.
        let all = run.endpoints.filter { !$0.usesTLS && $0.socketPath == nil }
        run.endpoints.removeAll(where: \.isLoopback)
        guard run.endpoints.isEmpty else { return }
        // The agent knows a member that listens on all addresses only by loopback.
        for endpoint in all.map({ EtcdEndpoint(host: node, port: $0.port) }) where !endpoint.isLoopback {
            guard let url = WebURL("http://\(endpoint)/version") else { continue }
            let answer = try? await WebClient(connectTimeout: .seconds(5)).request(url, timeout: .seconds(5))
            if answer != nil { run.endpoints.append(endpoint) }
        }
    }

    /// Publishes the ports, and returns a notice for each service that the component names and cannot reach.
    func connect(_ run: inout PreparedRun, _ settings: inout ContainerSettings) -> [String] {
        settings.hostConfig.networkMode = "bridge"
        let address = publishedAddress.withLock { $0 }
        for port in run.component.ports ?? [] {
            guard let outside = run.ports[port.name] else { continue }
            settings.publish(port.inside ?? outside, at: address, port: outside, isUDP: port.isUDP == true)
            run.ports[port.name] = port.inside ?? outside
            run.variables["MEGAM_NODE_PORT_\(Names.variable(port.name))"] = String(outside)
        }
        for port in run.exposedPorts {
            guard let outside = run.ports["\(port)"] else { continue }
            settings.publish(port.number, at: address, port: outside, isUDP: port.isUDP)
        }
        var notices: [String] = []
        var texts: [String] = [run.component.command]
        texts += run.component.arguments
        texts += run.component.environment.values
        func explain(_ variable: String, _ service: String, _ flags: String) {
            // Write the notice only if the component's command, arguments or environment mention the variable. Most
            // applications use none of these services, and the notice would only clutter their logs.
            guard texts.contains(where: { $0.contains(variable) }) else { return }
            notices.append(
                "\(variable) is empty: the node reaches \(service) only on loopback, which a container with "
                    + "`network: bridge` cannot; use `network: host`, or give \(flags) an address of the network")
        }
        if run.endpoints.isEmpty {
            explain("MEGAM_ENDPOINTS", "the store", "--listen-client-urls or --agent-endpoints")
        }
        for (variable, service) in [("MEGAM_QUEUES", "the queues"), ("MEGAM_EVENTS", "the events")] {
            guard let url = run.variables[variable], Self.isLoopback(URLComponents(string: url)?.host) else { continue }
            run.variables[variable] = ""
            explain(variable, service, "--agent-listen-address")
        }
        return notices
    }

    private static func isLoopback(_ host: String?) -> Bool {
        EtcdEndpoint(host: (host ?? "").filter { !"[]".contains($0) }, port: 1).isLoopback
    }

    /// Ports are published only at the node's address, which may be a private one. Behind NAT that
    /// address is not the machine's, and the result is empty.
    private static func ownAddress(named host: String) throws(AgentError) -> String {
        guard let address = try? SocketAddress.makeAddressResolvingHost(host, port: 0), let text = address.ipAddress
        else { throw AgentError("the node's address \(host) does not resolve; correct --agent-advertise-address") }
        // Debian maps a machine's own name to loopback, where no other machine would reach the ports.
        if isLoopback(text), !isLoopback(host) { return "" }
        let probe = socket(address.protocol.rawValue, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        defer { close(probe) }
        let isForeign = address.withSockAddr { bind(probe, $0, socklen_t($1)) != 0 && errno == EADDRNOTAVAIL }
        return isForeign ? "" : text
    }
}

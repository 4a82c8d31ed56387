import CloudModel
import LaunchRecords

/// The cluster's floating IP. Neutron keeps it when the port to which it leads is deleted.
extension OpenStackProvisioner {
    /// It differs from the description of a machine's own floating IP, which is deleted with the machine.
    var addressTag: String { "\(tag) address" }

    func address() async throws(CloudError) -> CloudAddress? {
        guard let floatingIP = try await clusterFloatingIP() else { return nil }
        return try await address(of: floatingIP)
    }

    func reserveAddress() async throws(CloudError) -> CloudAddress {
        if let address = try await address() { return address }
        guard let network = try await networks().floating else {
            throw CloudError(.setting, "floating-network", detail: "the cluster's address must come from one")
        }
        let fields = ["description": addressTag, "floating_network_id": network]
        return try await address(of: client.create(.network, "floatingip", fields))
    }

    func moveAddress(to machineID: String) async throws(CloudError) {
        guard try await machine(id: machineID) != nil else {
            throw CloudError(.refused, machineID, detail: "the cluster has no such server")
        }
        guard let floatingIP = try await clusterFloatingIP() else {
            throw CloudError(
                .refused, "the move", detail: "the cluster has no floating IP",
                advice: "give one the description \"\(addressTag)\"")
        }
        let network = try await networks().id
        let ports = try await members("ports", ["device_id": machineID])
        guard let port = ports.first(where: { $0["network_id"].text == network }) ?? ports.first else {
            throw CloudError(.busy, "the server \(machineID)", detail: "it has no port yet")
        }
        // Neutron gives a fixed address only one floating IP of a network.
        try await deleteOwnFloatingIPs(of: port)
        try await client.call(
            "PUT", .network, ["floatingips", floatingIP.id], body: ["floatingip": ["port_id": port.id]])
    }

    private func clusterFloatingIP() async throws(CloudError) -> JSONTree? {
        Self.oldest(of: try await own("floatingips", ["description": addressTag]))
    }

    private func address(of floatingIP: JSONTree) async throws(CloudError) -> CloudAddress {
        guard let ip = floatingIP["floating_ip_address"].text else { throw client.strangeAnswer(of: .network) }
        guard let port = floatingIP["port_id"].text else { return CloudAddress(ip: ip) }
        let answer = try await client.call("GET", .network, ["ports", port], tolerating: [404])
        let server = answer?["port"]["device_id"].text
        return CloudAddress(ip: ip, machineID: server == "" ? nil : server)
    }
}

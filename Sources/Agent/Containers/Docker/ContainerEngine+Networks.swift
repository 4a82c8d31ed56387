import LaunchModel

/// The engine's network for a node's subnet.
extension ContainerEngine {
    private struct DockerNetwork: Encodable {
        struct Addresses: Encodable { var config: [[String: String]] }

        var name: String
        var checkDuplicate = true
        var iPAM: Addresses
        var options: [String: String]
    }

    /// podman reads these keys in any letter case. It answers no DNS on such a network unless it is asked to.
    private struct PodmanNetwork: Encodable {
        private enum CodingKeys: String, CodingKey {
            case name, subnets, options
            case interface = "network_interface"
        }

        var name, interface: String
        var subnets: [[String: String]]
        var options: [String: String]
    }

    /// Makes the network unless it is there. A `prune` by the machine's owner removes it while no container is on it.
    ///
    /// Both closures start programs, so they are called only for a new network.
    ///
    /// - Parameter hasOwnersChain: whether Docker uses iptables, in which the caller can let routed packets pass.
    package func provideNetwork(
        for subnet: ContainerSubnet, hasOwnersChain: () async -> Bool, mtu: () async throws -> Int
    ) async throws {
        func exists() async throws -> Bool {
            try await unlessMissing { try await send(Request(path: "/networks/\(subnet.bridge)")) } != nil
        }
        guard try await !exists() else { return }
        do {
            try await createNetwork(for: subnet, hasOwnersChain: await hasOwnersChain(), mtu: "\(try await mtu())")
        } catch {
            guard try await exists() else { throw error }
        }
    }

    private func createNetwork(for subnet: ContainerSubnet, hasOwnersChain: Bool, mtu: String) async throws {
        let (name, addresses) = (subnet.bridge, [["Subnet": "\(subnet)", "Gateway": "\(subnet.gateway)"]])
        func create(_ body: any Encodable, at path: String, version: String? = nil) async throws {
            try await send(Request(method: .POST, path: path, body: body, patience: .minutes(1), version: version))
        }
        // Use podman's own API. Its Docker-compatible call would turn podman's DNS on, and podman 4.3 would ignore the
        // bridge's name.
        if try await isPodman() {
            let network = PodmanNetwork(name: name, interface: name, subnets: addresses, options: ["mtu": mtu])
            return try await create(network, at: "/libpod/networks/create", version: "4.0.0")
        }
        let usual = DockerNetwork(
            name: name, iPAM: .init(config: addresses),
            options: ["com.docker.network.bridge.name": name, "com.docker.network.driver.mtu": mtu])
        if hasOwnersChain { return try await create(usual, at: "/networks/create") }
        // With nftables, Docker drops packets that are routed to a container unless it has this option. Docker 27 refuses it.
        var routable = usual
        routable.options["com.docker.network.bridge.gateway_mode_ipv4"] = "nat-unprotected"
        do { try await create(routable, at: "/networks/create") } catch DockerError.refused {
            try await create(usual, at: "/networks/create")
        }
    }
}

import LaunchModel
import LocalNode

/// Connects a container to a bridge.
extension ContainerSettings {
    /// A container's addresses on one network. Stored plans spell the keys as the API does.
    struct Endpoint: Codable, Hashable, Sendable {
        private enum CodingKeys: String, CodingKey {
            case macAddress = "MacAddress"
            case addresses = "IPAMConfig"
        }

        var macAddress: String?
        var addresses: [String: String]?
    }

    package var macPrefix: MACPrefix? { macAddress.flatMap(MACPrefix.init(of:)) }

    /// Connects the container with this MAC address.
    ///
    /// - Parameter address: its address in the node's subnet; nil for any on the engine's own bridge.
    package mutating func useBridge(macAddress: String, at address: IPAddress? = nil) {
        // Older releases of Docker read the first field, and podman 4 only the second. Their own bridges have different
        // names, and both accept `default`.
        self.macAddress = macAddress
        let network = address.map { ContainerSubnet(around: $0).bridge } ?? "default"
        let endpoint = Endpoint(macAddress: macAddress, addresses: address.map { ["IPv4Address": $0.description] })
        networkingConfig = ["EndpointsConfig": [network: endpoint]]
        hostConfig.networkMode = network
    }

    /// Gives a run's container the addresses by which the packet filter knows it. Without names or network isolation, the
    /// engine chooses them.
    mutating func connect(_ run: PreparedRun) {
        if let fixed = run.macAddress {
            useBridge(macAddress: fixed, at: run.seat?.address)
        } else if let seat = run.seat {
            useBridge(macAddress: run.macPrefix.address(ofSeat: seat.number), at: seat.address)
        } else if run.limits != nil {
            useBridge(macAddress: run.macPrefix.randomAddress())
        }
    }
}

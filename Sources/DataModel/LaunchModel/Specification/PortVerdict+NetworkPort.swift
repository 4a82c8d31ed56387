import LaunchRecords

extension PortVerdict.Place {
    /// - Parameter address: an IPv6 address of the machine; nil for the node's IPv4 address.
    package init(_ port: NetworkPort, at address: String? = nil) {
        self.init(number: port.number, isUDP: port.isUDP, address: address)
    }

    /// The number with its protocol.
    package var port: NetworkPort { NetworkPort(number, isUDP: isUDP) }
}

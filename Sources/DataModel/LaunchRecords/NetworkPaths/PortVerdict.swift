/// The answer of a node's own firewall to visitors of one port. It follows from the rules; no packet is sent.
package struct PortVerdict: Record {
    /// A port at one address of the node.
    package struct Place: Record {
        package var number: Int
        package var isUDP: Bool
        /// An IPv6 address of the machine; nil for the node's IPv4 address.
        package var address: String?

        package init(number: Int, isUDP: Bool, address: String?) {
            self.number = number
            self.isUDP = isUDP
            self.address = address
        }
    }

    package enum State: String, Codable, Sendable, CaseIterable {
        case open, closed
        /// Only the addresses that the owner has listed get in.
        case limited
        /// The filter could not be read, or has a rule that gulpd does not understand.
        case unknown

        package init(from decoder: any Decoder) throws { self = Self(rawValue: try String(from: decoder)) ?? .unknown }
    }

    /// A node judges at most this many ports in one check.
    package static let mostPorts = 32

    package var place: Place
    package var state: State
    /// Names the rule that keeps visitors out, with its chain and table.
    package var rule: String?

    package init(_ place: Place, _ state: State, rule: String? = nil) {
        self.place = place
        self.state = state
        self.rule = rule
    }
}

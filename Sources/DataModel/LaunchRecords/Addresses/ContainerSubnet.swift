/// The addresses of a node's containers: a /24 that the engine has given to the node.
package struct ContainerSubnet: Record, Comparable, CustomStringConvertible {
    private enum CodingKeys: CodingKey { case range }

    /// The UDP port of VXLAN, which carries the containers' packets between nodes.
    package static let port = 2392
    /// The names of a node's VXLAN interface and of its containers' bridge begin with these.
    package static let overlayPrefix = "gulpv", bridgePrefix = "gulpb"
    /// The engine takes subnets from these ranges, unless it is told others. No usual engine, cloud or VPN begins there.
    package static let usualRanges = ["10.72.0.0/13", "172.28.0.0/14", "198.18.0.0/15"].compactMap { IPRange($0) }

    package let range: IPRange

    /// The subnet that has this address.
    package init(around address: IPAddress) { range = IPRange(around: address, prefix: 24) }

    package init(from decoder: any Decoder) throws {
        let fields = try decoder.container(keyedBy: CodingKeys.self)
        guard let range = IPRange(try fields.decode(String.self, forKey: .range)), range.prefix == 24 else {
            throw DecodingError.dataCorruptedError(forKey: .range, in: fields, debugDescription: "it is no /24")
        }
        self.range = range
    }

    package func encode(to encoder: any Encoder) throws {
        var fields = encoder.container(keyedBy: CodingKeys.self)
        try fields.encode(range.description, forKey: .range)
    }

    /// The bridge's address.
    package var gateway: IPAddress { address(1) }
    /// The addresses that containers get.
    package var containers: ClosedRange<IPAddress> { address(2)...address(252) }
    /// The node sends a datagram for this address back to its sender, along the network path that a container's packet takes.
    package var mirror: IPAddress { address(253) }
    /// The node's own address towards the containers of other nodes.
    package var link: IPAddress { address(254) }

    /// The name of the engine's network, and of its bridge.
    package var bridge: String { Self.bridgePrefix + String(1 << 24 | range.first.bits >> 8, radix: 16).dropFirst() }
    package var description: String { range.description }

    private func address(_ number: UInt32) -> IPAddress { IPAddress(bits: range.first.bits | number) }

    package static func < (a: Self, b: Self) -> Bool { a.range.first < b.range.first }
}

/// A node's report on the addresses of containers.
package struct AddressReport: Record {
    /// A list has at most this many entries.
    package static let longestList = 64

    /// The networks to which the machine had routes when its agent started, the largest first. Subnets avoid them.
    package var networks: [String]
    /// The nodes whose containers it has tried to reach in vain; nil for none.
    package var silent: [String]?
    /// The reason why its own part does not work, with the fix.
    package var problem: String?

    package init(networks: [String]) { self.networks = networks }
}

import LaunchRecords

/// Where the outside reaches a cluster's ingress nodes. The leading engine writes it while the cluster has public ingress
/// nodes in a cloud, and `megam` for a cluster of servers.
public struct PublicAddress: Record {
    /// The IP addresses to put into DNS: the cluster's own, or else one for each public ingress node, the oldest first.
    public var addresses: [String]
    /// Whether the only address is the cluster's own, which outlasts every machine.
    public var isLasting: Bool
    /// The ingress node to which that address leads.
    public var holder: String?
    /// The ranges that may reach the web UI, from the cloud's setting `allow-from`; nil for all.
    public var allowFrom: [String]?
    /// The ports of TCP routes that the firewall is to open.
    public var openPorts: [Int]?
    /// The ports of TCP routes that the firewall keeps closed, because not every public ingress node serves them.
    public var closedPorts: [Int]?
    /// The cloud's refusal to move the address or to change the firewall, as a sentence for admins.
    public var cloudFailure: String?
    /// Set in a cluster of a person's own servers: the ``addresses`` by node. The engine leaves such a record alone.
    public var servers: [String: String]?

    public init(addresses: [String], isLasting: Bool) {
        self.addresses = addresses
        self.isLasting = isLasting
    }

    /// Returns the lines of a zone file that lead a name here, such as `*.example.com. A 203.0.113.7`.
    public func dnsRecords(for name: String) -> [String] {
        addresses.map { "\(name). \($0.contains(":") ? "AAAA" : "A") \($0)" }
    }
}

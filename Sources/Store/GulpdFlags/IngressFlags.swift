import HostPort

/// The settings of an agent on an ingress node.
public struct IngressFlags: Hashable, Sendable {
    /// nil for the default.
    public var http: HostAndPort?
    public var https: HostAndPort?
    /// The ports that TCP routes may take. The default leaves out those of the platform and of outgoing connections.
    public var tcpPorts = [1_024...2_378, 2_392...8_999, 9_011...28_099]
    /// nil for the system's.
    public var program: String?

    static let flags: [Flag] = [
        Flag(
            "agent-door-http", .text, "",
            "IP:PORT where an ingress node (label door=true) serves HTTP. TCP routes listen at that IP. Default: 0.0.0.0:80, "
                + "or 127.0.0.1:80 for a node on loopback."),
        Flag("agent-door-https", .text, "", "IP:PORT where an ingress node serves HTTPS. Default: likewise, port 443."),
        Flag(
            "agent-door-tcp-ports", .text, "1024-2378,2392-8999,9011-28099",
            "The ports and ranges that TCP routes may take at an ingress node, with commas, or none."),
        Flag("agent-door-haproxy", .text, "", "The path of an ingress node's HAProxy. Default: the system's."),
    ]

    init() {}

    init(_ settings: Settings) throws(ConfigurationError) {
        http = try Self.address("agent-door-http", settings)
        https = try Self.address("agent-door-https", settings)
        if http != nil, http == https { throw settings.invalid("agent-door-https", "HTTP has this port already") }
        program = settings.given("agent-door-haproxy")
        guard let text = settings.given("agent-door-tcp-ports") else { return }
        tcpPorts = []
        for range in text.split(separator: ",", omittingEmptySubsequences: false) where text != "none" {
            let ends = range.split(separator: "-", omittingEmptySubsequences: false).map { Int(UInt16($0) ?? 0) }
            guard ends.count <= 2, let first = ends.first, let last = ends.last, first > 0, first <= last else {
                throw settings.invalid("agent-door-tcp-ports", "write ports and ranges such as 25,5000-5999, or none")
            }
            tcpPorts.append(first...last)
        }
    }

    private static func address(_ flag: String, _ settings: Settings) throws(ConfigurationError) -> HostAndPort? {
        guard let text = settings.given(flag) else { return nil }
        guard let address = HostAndPort(flag: text), address.port > 0, IPNetwork.isAddress(address.host) else {
            throw settings.invalid(flag, "write IP:PORT, such as 0.0.0.0:80 or [::]:80")
        }
        return address
    }
}

import HostPort
import IngressModel
import LaunchRecords

/// The settings of an ingress node, which hold while gulpd runs.
package struct IngressSettings: Hashable, Sendable {
    /// Its host is an IP address. TCP routes listen there too.
    package var http: HostAndPort
    package var https: HostAndPort
    /// The ports that TCP routes may take.
    package var tcpPorts: [ClosedRange<Int>]
    /// The user as whom HAProxy serves; nil for that of gulpd.
    package var user: String?
    /// No server may have such an address. A worker names its own, and must not lead HAProxy to a metadata service.
    package var closedNetworks: [IPNetwork] = []

    /// Whether the cluster may have it listen on IPv6 too. An address that a person has named stays the only one.
    package var mayAddIPv6 = false

    package init(http: HostAndPort, https: HostAndPort, tcpPorts: [ClosedRange<Int>]) {
        self.http = http
        self.https = https
        self.tcpPorts = tcpPorts
    }

    package func allows(tcpPort port: Int) -> Bool {
        port != http.port && port != https.port && tcpPorts.contains { $0.contains(port) }
    }
}

/// The store's keys that an ingress node serves.
package struct DesiredIngress: Sendable {
    /// By assembly.
    package var routes: [String: PublishedRoutes] = [:]
    /// By host.
    package var certificates: [String: CertificateFile] = [:]
    /// ACME's thumbprint, the trusted proxies and the choice of IPv6.
    package var cluster: IngressChallenge?
    /// The domain, the public address and the gateways. Only an ingress node that is a voter reads them.
    package var hosts = HostState()
    /// By the gateway's `IP:PORT`.
    package var gatewayKeys: [String: GatewayKeys] = [:]
    /// ``routes`` has all changes up to this revision.
    package var revision: Int64 = 0

    package init() {}

    package var tcpPorts: Set<Int> { Set(targets.flatMap(\.routes).compactMap(\.tcp)) }

    /// The addresses of the servers' nodes that are names.
    package var nodeNames: Set<String> {
        Set(targets.flatMap(\.servers).map(\.host)).filter { !IPNetwork.isAddress($0) }
    }

    /// Returns the ports at which the ingress node is to listen on IPv6.
    package func sixPorts(_ settings: IngressSettings) -> Set<Int> {
        guard settings.mayAddIPv6, cluster?.ipv6 == true else { return [] }
        return tcpPorts.filter(settings.allows(tcpPort:)).union([settings.http.port, settings.https.port])
    }

    private var targets: [PublishedRoutes.Target] { routes.values.flatMap(\.targets) }
}

/// The facts about the machine that the ingress node has found out.
package struct Findings: Hashable, Sendable {
    /// Why the ingress node cannot listen at a port.
    package var takenPorts: [Int: String] = [:]
    /// The ports at which it cannot listen on IPv6, because the machine has none or another program listens there.
    package var takenSixPorts: Set<Int> = []
    /// The IP addresses of ``DesiredIngress/nodeNames``.
    package var addresses: [String: String] = [:]
    /// Why HAProxy has refused a certificate, by its path.
    package var refusedCertificates: [String: String] = [:]
    /// The certificate and the key that this machine has made for the web UI's IP addresses, in PEM.
    package var pageCertificate: String?

    package init() {}
}

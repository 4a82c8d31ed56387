import HostPort
import IngressModel
import LaunchRecords

/// Everything that an ingress node's HAProxy serves. Its files and commands follow from this value alone.
///
/// HAProxy adds servers while it runs, but no backends. So it starts with spare ones, `h0` to `hN`, and a component's port
/// takes one of these slots for as long as it has routes. A TCP route has the backend `tPORT`, and routes with
/// ``RouteRules`` have one of their own.
///
/// An ingress node reads the layout that an earlier release has saved, so new fields are optional.
package struct Layout: Record {
    package struct Server: Record {
        package var instance: InstanceID
        package var token: Int64
        /// `IP:PORT`.
        package var address: String
        /// It is a primary, whose connections end when it leaves the routes; nil for false.
        package var isExclusive: Bool?

        /// Reads a server's name, which is `INSTANCE_TOKEN_IP:PORT`.
        static func run(named name: String) -> (instance: String, token: Int64)? {
            let parts = name.split(separator: "_")
            guard parts.count == 3, let token = Int64(parts[1]) else { return nil }
            return (String(parts[0]), token)
        }
    }

    /// The number of backends for HTTP.
    package private(set) var slotCount = Self.fewestSlots
    /// By `ASSEMBLY.COMPONENT.PORT`.
    package private(set) var slots: [String: Int] = [:]
    /// By the names of backend and server. A backend without servers is missing.
    package private(set) var servers: [String: [String: Server]] = [:]
    package private(set) var tcpPorts: [Int] = []
    /// The backends by `HOST/PATH/`, for requests with TLS and without.
    package private(set) var https: [String: String] = [:]
    package private(set) var http: [String: String] = [:]
    /// The paths of the certificates, by host.
    package private(set) var certificates: [String: String] = [:]
    package private(set) var thumbprint: String?
    private(set) var page: PageLayout?
    /// By the name of their backend.
    private(set) var rules: [String: RouteRules]?
    /// The ranges that may reach a TCP route, by its backend.
    private(set) var tcpRanges: [String: [String]]?
    private(set) var proxies: TrustedProxies?
    /// The ports at which it listens on IPv6 too; nil for none.
    package private(set) var sixPorts: [Int]?

    /// The addresses and ranges of the trusted proxies.
    package var proxyRanges: [String] { proxies?.ranges ?? [] }

    static let fewestSlots = 64
    static let redirect = "redirect"
    /// The backends that answer 404 and 503.
    static let unknown = "unknown"
    static let pending = "pending"

    /// Whether a route logs its requests.
    package var hasLog: Bool { rules?.values.contains { $0.log != nil } == true }

    /// Makes a layout that serves nothing.
    package init() {}

    /// Returns the layout that serves the desired state, and the causes of all that it leaves out.
    package func following(_ wishes: DesiredIngress, _ findings: Findings, _ settings: IngressSettings) -> (
        Layout, [Cause]
    ) {
        var next = Layout()
        var problems: [Cause] = []
        next.addCertificates(wishes, findings, keeping: certificates, &problems)
        next.thumbprint = wishes.cluster.flatMap { Self.isThumbprint($0.thumbprint) ? $0.thumbprint : nil }
        next.proxies = TrustedProxies(wishes.cluster)
        next.page = PageLayout(wishes, findings)
        if next.page != nil { next.addPage(at: wishes.hosts.pageHosts) }

        var claims = Claims(settings: settings, findings: findings, pageHosts: wishes.hosts.pageHosts)
        var served: [ServedRoute] = []
        // A slot that this change frees is not taken again by it, so no request reaches the wrong assembly meanwhile.
        let taken = Set(slots.values)
        var free = (0...).lazy.filter { !taken.contains($0) }.makeIterator()
        for (assembly, published) in wishes.routes.sorted(by: { ($0.value.launch, $0.key) < ($1.value.launch, $1.key) })
        {
            for target in published.targets {
                let name = "\(assembly).\(target.component).\(target.port)"
                let servers = Self.servers(of: target, findings, settings, &problems)
                for route in target.routes {
                    if let reason = claims.claim(route, for: published.organisation) {
                        problems.append(
                            Cause.routeRefused(name: route.address.shortened, names: [assembly], because: reason))
                    } else if let port = route.tcp {
                        next.tcpPorts.append(port)
                        next.servers["t\(port)"] = servers
                        if let ranges = route.allowFrom { next.admit(ranges, to: "t\(port)") }
                    } else if let slot = next.slots[name] ?? slots[name] ?? free.next() {
                        next.slots[name] = slot
                        next.servers["h\(slot)"] = servers
                        let launch = RequestLog.Query(assembly: assembly, launch: published.launch)
                        served.append(ServedRoute(route: route, target: name, launch: launch, slot: "h\(slot)"))
                    }
                }
            }
        }
        next.add(served)
        next.tcpPorts.sort()
        let listening = next.tcpPorts + [settings.http.port, settings.https.port]
        next.sixPorts = wishes.sixPorts(settings).intersection(listening).sorted()
        next.remove(sixPorts: findings.takenSixPorts)
        let needed = (next.slots.values.max() ?? 0) + 1
        next.slotCount = needed <= slotCount ? slotCount : 2 * needed
        return (next, problems)
    }

    /// Removes TCP routes, because HAProxy does not start if it cannot listen at one of its ports.
    package mutating func remove(tcpPorts ports: some Sequence<Int>) {
        for port in ports {
            tcpPorts.removeAll { $0 == port }
            servers["t\(port)"] = nil
        }
    }

    /// Leaves these ports to IPv4, for the same reason.
    package mutating func remove(sixPorts ports: Set<Int>) {
        let left = (sixPorts ?? []).filter { !ports.contains($0) }
        sixPorts = left.isEmpty ? nil : left
    }

    private mutating func admit(_ ranges: [String], to backend: String) {
        var all = tcpRanges ?? [:]
        all[backend] = ranges.filter(IPNetwork.isPlainRange)
        tcpRanges = all
    }

    private mutating func add(_ served: [ServedRoute]) {
        let guarded = Dictionary(grouping: served.map(\.route).filter(\.isGuarded), by: \.host)
        var all: [String: RouteRules] = [:]
        for each in served {
            let paths = guarded[each.route.host]?.map { $0.path ?? "" } ?? []
            guard let own = RouteRules(each.route, to: each.target, of: each.launch, guardedPaths: paths) else {
                add(each.route, leadingTo: each.slot)
                continue
            }
            let backend = own.backend
            all[backend] = own
            if own.redirectTo == nil { servers[backend] = servers[each.slot] }
            add(each.route, leadingTo: backend)
        }
        rules = all.isEmpty ? nil : all
        // A wildcard serves no path of a host that has routes of its own.
        let hosts = Set(served.compactMap(\.route.host))
        for host in hosts where https[host + "/"] == nil {
            guard let wildcard = RouteSpecification.wildcard(over: host), wildcard != host, hosts.contains(wildcard)
            else { continue }
            https[host + "/"] = Self.unknown
            http[host + "/"] = Self.unknown
        }
    }

    private mutating func add(_ route: RouteSpecification, leadingTo backend: String) {
        let redirects = route.tls != .off && route.redirects != false && certificates[route.host ?? ""] != nil
        // A request is looked up with a slash at its end too, so /api does not take /apis.
        https[route.address + "/"] = backend
        http[route.address + "/"] = redirects ? Self.redirect : backend
    }

    private mutating func addPage(at hosts: [String]) {
        for host in hosts {
            if RouteSpecification.complaint(aboutHost: host) == nil {
                https[host + "/"] = PageLayout.backend
                http[host + "/"] = Self.redirect
            } else if PageLayout.isAddress(host) {
                // The look-up cuts `[IPV6]` at its first colon. No route's host begins with a bracket.
                https["[\(host.lowercased().prefix { $0 != ":" })/"] = PageLayout.backend
            }
        }
    }

    /// A host keeps its certificate if the next one is refused.
    private mutating func addCertificates(
        _ wishes: DesiredIngress, _ findings: Findings, keeping old: [String: String], _ problems: inout [Cause]
    ) {
        for (host, file) in wishes.certificates.sorted(by: { $0.key < $1.key })
        where RouteSpecification.complaint(aboutHostOrWildcard: host) == nil {
            let refusal =
                file.pem == nil
                ? "it must be plain PEM of at most \(CertificateFile.maximumBytes) bytes"
                : findings.refusedCertificates[file.path]
            certificates[host] = refusal == nil ? file.path : old[host]
            if let refusal { problems.append(Cause.certificateRefused(name: host, detail: refusal)) }
        }
    }

    private static func isThumbprint(_ text: String) -> Bool {
        (1...128).contains(text.utf8.count) && text.utf8.allSatisfy { $0.isLetterOrDigit || "-_".utf8.contains($0) }
    }

    private static func servers(
        of target: PublishedRoutes.Target, _ findings: Findings, _ settings: IngressSettings, _ problems: inout [Cause]
    ) -> [String: Server]? {
        var servers: [String: Server] = [:]
        for server in target.servers {
            let host = findings.addresses[server.host] ?? server.host
            let isAddress = host.utf8.allSatisfy { $0.isLetterOrDigit || ".:".utf8.contains($0) }
            guard isAddress, IPNetwork.isAddress(host), (1...65_535).contains(server.port),
                !settings.closedNetworks.contains(where: { $0.contains(host) })
            else {
                problems.append(
                    Cause.serverRefused(instance: server.instance, port: server.port, detail: server.host))
                continue
            }
            // The name has the address, so a server that moves is another one.
            servers["\(server.instance)_\(server.token)_\(host):\(server.port)"] = Server(
                instance: server.instance, token: server.token,
                address: HostAndPort(host: host, port: server.port).description, isExclusive: target.isExclusive)
        }
        return servers.isEmpty ? nil : servers
    }
}

/// A route that has got its address.
private struct ServedRoute {
    let route: RouteSpecification
    /// `ASSEMBLY.COMPONENT.PORT`.
    let target: String
    let launch: RequestLog.Query
    /// The backend of the target's routes without rules.
    let slot: String
}

/// Gives each address to the first route that asks for it, and each host to that route's organisation.
private struct Claims {
    let settings: IngressSettings
    let findings: Findings
    let pageHosts: [String]
    var addresses: Set<String> = []
    var organisations: [String: String] = [:]

    /// Returns why the route does not get its address, if it does not.
    mutating func claim(_ route: RouteSpecification, for organisation: String) -> Cause? {
        if let complaint = route.complaint { return Cause.invalidSpecification(detail: complaint) }
        if route.needsHost { return Cause.invalidSpecification(detail: "the route has no host") }
        if let port = route.tcp {
            guard settings.allows(tcpPort: port) else { return Cause.doorPortClosed(port: port) }
            if let reason = findings.takenPorts[port] { return Cause.doorPortTaken(port: port, detail: reason) }
        } else if let host = route.host {
            if pageHosts.contains(where: { CertificateFacts.names(covering: $0).contains(host) }) {
                return Cause.hostOfPage(name: host)
            }
            guard organisations[host, default: organisation] == organisation else {
                return Cause.hostTaken(name: host)
            }
            organisations[host] = organisation
        }
        return addresses.insert(route.address).inserted ? nil : Cause.routeTaken(name: route.address, port: route.tcp)
    }
}

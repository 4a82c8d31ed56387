import EtcdClient
import HostPort
import IngressModel
import LaunchModel

/// Turns routes into the addresses that people open.
extension Inventory {
    /// The ranges that ``address(of:)`` needs.
    package static let ingressRanges: [KeyRange] = [.prefix(Keys.nodes), .prefix(Keys.doors)] + publicAddressRanges
    /// The ranges that have the cluster's addresses, its domain and the hosts of its web UI.
    package static let publicAddressRanges: [KeyRange] = [
        .key(HostKeys.entrance), .key(HostKeys.domain), .prefix(HostKeys.gateways),
    ]

    /// The reports of the nodes that really are ingress nodes, by name.
    package var checkedIngressNodes: [(key: String, value: IngressStatus)] {
        doors.filter { nodes[$0.key]?.value.isDoor == true }.sorted { $0.key < $1.key }
    }

    /// The addresses at which clients reach the ingress: the public addresses, or else those of the ingress nodes.
    package var outerAddresses: [String] {
        if let addresses = hosts.entrance?.addresses, !addresses.isEmpty { return addresses }
        // An ingress node that is down has no report, and comes last.
        let silent = nodes.filter { $0.value.value.isDoor && doors[$0.key] == nil }.keys.sorted()
        return (checkedIngressNodes.map(\.key) + silent).compactMap { nodes[$0]?.value.address }
    }

    /// Whether the engine keeps the cluster's addresses and its firewall in a cloud.
    var hasCloudAddress: Bool { hosts.entrance.map { $0.servers == nil } ?? false }

    /// The further addresses for DNS, beside ``outerAddresses``.
    package var outerIPv6Addresses: [String] { nodes.keys.sorted().compactMap { outerIPv6Address(of: $0) } }

    /// Returns the IPv6 address of an ingress node that DNS names by IPv4. A cloud's firewall admits no visitor there.
    func outerIPv6Address(of node: String) -> String? {
        guard !hasCloudAddress, let record = nodes[node]?.value, record.isDoor, let address = record.doorIPv6,
            address.contains(":"), IPNetwork.isAddress(address), let first = outerAddress(of: node),
            !first.contains(":")
        else { return nil }
        return address
    }

    /// Returns the address at which visitors reach an ingress node outside a cloud.
    func outerAddress(of node: String) -> String? {
        guard let publicAddress = hosts.entrance else { return nodes[node]?.value.address }
        return publicAddress.servers?[node]
    }

    /// Returns a route's URL with the ports of the first ingress node, such as `https://shop.example.com/api`.
    package func address(of route: RouteSpecification) -> String {
        let ingress = checkedIngressNodes.first
        if let port = route.tcp {
            guard let host = outerAddresses.first else { return route.address }
            return "tcp://\(host.contains(":") ? "[\(host)]" : host):\(port)"
        }
        let isPlain = route.tls == .off
        let usual = isPlain ? 80 : 443
        let port = (isPlain ? ingress?.value.httpPort : ingress?.value.httpsPort) ?? usual
        return
            "\(isPlain ? "http" : "https")://\(route.host ?? "")\(port == usual ? "" : ":\(port)")\(route.path ?? "")"
    }

    /// Returns the URLs of an assembly in the order of its file; nil if it has no route.
    func addresses(of specification: AssemblySpecification) -> [String]? {
        specification.routes.isEmpty ? nil : specification.routes.map(address)
    }

    /// Returns why the ingress nodes do not serve a route as wanted, and why its host lacks its certificate.
    package func problems(of route: RouteSpecification, in assembly: Assembly) -> [Cause] {
        let ingressNodes = checkedIngressNodes
        var causes = ingressNodes.isEmpty ? [Cause.noDoor] : []
        for (node, status) in ingressNodes {
            for problem in status.problems ?? [] where problem.concerns(route, of: assembly.name) {
                causes.append(problem.map { $0.node = node })
            }
        }
        if let port = route.tcp, hosts.entrance?.closedPorts?.contains(port) == true {
            causes.append(Cause.firewallPortClosed(port: port))
        }
        // The cloud's own words may name its accounts, so only `megam domain` shows them, to admins.
        if hosts.entrance?.cloudFailure != nil { causes.append(Cause.entranceFailed) }
        let record = record(of: route, in: assembly)
        for node in record?.served.map(self.doors(without:)) ?? [] {
            let reason = "it also covers the page, and this ingress node is a worker"
            causes.append(
                Cause.certificateRefused(
                    node: node, name: route.host, detail: reason, because: Cause.hostOfPage(name: hosts.pageName)))
        }
        return causes + [record?.dnsProblem, record?.problem].compactMap(\.self)
    }

    /// Returns the ingress nodes that do not get a certificate: the workers, if it could pose as the web UI.
    package func doors(without certificate: CertificateFacts) -> [String] {
        let namesOfPage = hosts.pageName.map(CertificateFacts.names(covering:)) ?? []
        guard certificate.hosts.contains(where: namesOfPage.contains) else { return [] }
        return checkedIngressNodes.map(\.key).filter { !admissions.isTrusted($0) }
    }

    /// Returns the record of a route's host, unless it is another organisation's.
    package func record(of route: RouteSpecification, in assembly: Assembly) -> HostRecord? {
        guard let host = route.host, let record = hosts.hosts[host] else { return nil }
        return record.organisation == assembly.organisation ?? Ownership.standard ? record : nil
    }

    /// Returns the first problems of an assembly's routes, each once.
    func routeFindings(of assembly: Assembly) -> [Explanation.Finding] {
        var seen: Set<Cause> = []
        let all = assembly.specification.routes.flatMap { problems(of: $0, in: assembly) }
        return all.filter { seen.insert($0).inserted }.prefix(20).map { cause in
            let isUnderWay = cause.kind == .certificatePending && cause.causes == nil
            let steps = cause.nextSteps.isEmpty ? [cause.stepForRoute] : nil
            return Explanation.Finding(isUnderWay ? .waiting : .notReachable, cause, steps: steps)
        }
    }
}

extension Cause {
    /// The advice for a route's problem that has none of its own.
    fileprivate var stepForRoute: NextStep {
        if kind == .noDoor || first(.certificateNeedsDoor) != nil { return NextStep(.listNodes) }
        if kind == .routeRefused || kind == .firewallPortClosed { return NextStep(.changeRoute) }
        return node == nil ? NextStep(.wait) : NextStep(.readAgentLog, node: node)
    }

    /// Whether an ingress node's problem is about this route, or about its whole ingress.
    fileprivate func concerns(_ route: RouteSpecification, of assembly: String) -> Bool {
        if let instance { return instance.assembly == assembly }
        if let names { return names == [assembly] && name == route.address.shortened }
        return name == nil || name == route.host
    }
}

extension LaunchStore {
    /// Reads the ingress nodes and returns the URLs of an assembly; nil if it has no route.
    package func addresses(of specification: AssemblySpecification) async throws -> [String]? {
        specification.routes.isEmpty ? nil : try await inventory(Inventory.ingressRanges).addresses(of: specification)
    }
}

extension AssemblySpecification {
    /// Whether a URL is just a host that the cluster has chosen for a route.
    ///
    /// No input is part of it. Hiding a password such as `shop` in it would break the link, and show the password.
    package func hasAutomaticAddress(_ url: String) -> Bool {
        // The cluster chooses all hosts of a preview.
        let isCopy: Bool = TrialID(ofAssembly: name) != nil
        return routes.contains { route in
            guard isCopy || route.isAutomatic == true, let host = route.host,
                let start = url.firstRange(of: "://\(host)")
            else {
                return false
            }
            let (scheme, port) = (url[..<start.lowerBound], url[start.upperBound...])
            let isPort: Bool = port.isEmpty || (port.first == ":" && port.dropFirst().allSatisfy(\.isNumber))
            return ["http", "https"].contains(scheme) && isPort
        }
    }
}

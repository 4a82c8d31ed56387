import EtcdClient
import HostPort
import IngressModel
import LaunchModel
import Refusals

extension RouteStore {
    package func domain() async throws -> DomainStatus {
        let inventory = try await store.inventory(Inventory.ingressRanges + [.key(HostKeys.acme)])
        let state = inventory.hosts
        let addresses = inventory.outerAddresses
        var status = DomainStatus(
            domain: state.domain.domain,
            wildcardService: state.domain.wildcardService ?? DomainSettings.standardService,
            ending: RouteNames(state.domain, addresses: addresses).endings.first, addresses: addresses,
            isLasting: state.entrance?.isLasting ?? false)
        status.ipv6 = state.domain.ipv6
        let further = inventory.outerIPv6Addresses
        status.ipv6Addresses = further.isEmpty ? nil : further
        if state.isBehindProxies {
            status.trustedProxies = state.domain.trustedProxies
            status.proxyProtocol = state.domain.proxyProtocol
        }
        if let domain = status.domain {
            let ingressNodes = PublicAddress(
                addresses: addresses.filter(IPNetwork.isAddress) + further, isLasting: status.isLasting)
            status.dns = ingressNodes.dnsRecords(for: "*." + domain)
        }
        for host in state.pageHosts where !state.pageAddresses.isEmpty {
            status.page.append(inventory.address(of: RouteSpecification(host: host.contains(":") ? "[\(host)]" : host)))
        }
        if let name = state.pageName {
            let record = try await store.inventory([.key(HostKeys.name(name))]).hosts.hosts[name]
            status.problems = [record?.dnsProblem, record?.problem].compactMap(\.self)
        }
        if let failure = state.entrance?.cloudFailure {
            status.problems.append(Cause.entranceFailed)
            if maySee(PageGateway.owner) { status.cloudFailure = failure }
        }
        status.messages = status.problems.map(\.fact)
        let warnings = state.domain.sharedLimitWarnings(with: state.settings)
        status.warnings = warnings.isEmpty ? nil : warnings
        return status
    }

    package func setDomain(_ wanted: DomainSettings) async throws -> DomainStatus {
        var settings = DomainSettings(domain: try Self.checked(wanted.domain, field: "domain"))
        settings.wildcardService = try Self.checked(wanted.wildcardService, field: "wildcardService")
        try Self.check(proxies: wanted.trustedProxies ?? [])
        let before = try await domain()
        let claims = KeyRange.prefix(HostKeys.claims)
        while true {
            let read = try await store.inventory([claims, .prefix(HostKeys.names), .key(HostKeys.domain)])
            // A client that knows nothing of proxies must not cut the cluster off from its balancer.
            settings.trustedProxies = wanted.trustedProxies ?? read.hosts.domain.trustedProxies
            let hasProxies = settings.trustedProxies?.isEmpty == false
            guard hasProxies || wanted.proxyProtocol != true else {
                throw OperationError(
                    .invalid, "the PROXY protocol needs trusted proxies; name their addresses too",
                    cause: RefusalCause(.invalid, .field, "proxyProtocol"))
            }
            let speaksProtocol = wanted.proxyProtocol ?? read.hosts.domain.proxyProtocol ?? false
            settings.proxyProtocol = hasProxies && speaksProtocol ? true : nil
            settings.ipv6 = wanted.ipv6 ?? read.hosts.domain.ipv6
            for host in settings.pageHost.map(CertificateFacts.names(covering:)) ?? [] {
                try Self.requireUnused(host, in: read.hosts)
            }
            let write = Transaction.if(.modRevision(claims, .less, read.revision + 1))
                .and([.modRevision(.key(HostKeys.domain), .less, read.revision + 1)])
                .then(.put(HostKeys.domain, settings.json))
            guard try await store.client.change(write, mayRepeat: true).succeeded else { continue }
            var status = try await domain()
            let served = read.hosts.hosts.values.filter { $0.organisation != PageGateway.owner }.compactMap(\.served)
            var warnings = try await workerWarnings(about: served)
            warnings += status.warnings ?? []
            if status.ending != before.ending, !read.hosts.claims.isEmpty {
                warnings.append("a route without a host keeps its old name until the next update of its assembly")
            }
            status.warnings = warnings.isEmpty ? nil : warnings
            return status
        }
    }

    /// Warns if some ingress nodes do not get one of these certificates of routes.
    func workerWarnings(about certificates: [CertificateFacts]) async throws -> [String] {
        let inventory = try await store.inventory(Inventory.ingressRanges)
        let workers = Set(certificates.flatMap(inventory.doors(without:))).sorted()
        guard !workers.isEmpty else { return [] }
        return [
            "workers get no certificate that also covers the page, so its routes lack HTTPS at the ingress nodes on "
                + "\(workers.prefix(5).joined(separator: ", ")); use one without that name, or `tls: acme`"
        ]
    }

    private static func checked(_ text: String?, field: String) throws(OperationError) -> String? {
        guard let text else { return nil }
        let domain = text.dropLast(text.hasSuffix(".") ? 1 : 0).lowercased()
        guard let complaint = DomainSettings.complaint(aboutDomain: domain) else { return domain }
        throw OperationError(.invalid, complaint, cause: RefusalCause(.invalid, .field, field))
    }

    private static func check(proxies: [String]) throws(OperationError) {
        func refusal(_ text: String) -> OperationError {
            OperationError(.invalid, text, cause: RefusalCause(.invalid, .field, "trustedProxies"))
        }
        guard proxies.count <= DomainSettings.maximumProxies else {
            throw refusal("there can be at most \(DomainSettings.maximumProxies) trusted proxies; write ranges")
        }
        for text in proxies {
            guard let range = IPNetwork(text), !text.contains(where: "+-\0".contains) else {
                throw refusal("\"\(text.shortened)\" is no IP address or range; write one such as 10.0.0.0/24")
            }
            if [["0.0.0.1", "255.0.0.1"], ["::1", "ff00::1"]].contains(where: { $0.allSatisfy(range.contains) }) {
                throw refusal("with \(text) every client could claim any address; name only your proxies")
            }
        }
    }

    private static func requireUnused(_ host: String, in state: HostState) throws(OperationError) {
        let isClaimed = state.claims.values.contains { $0.addresses.map(RouteClaim.host).contains(host) }
        let isReserved = state.hosts[host].map { $0.organisation != PageGateway.owner } ?? false
        guard isClaimed || isReserved else { return }
        throw OperationError(
            .refused, "the page needs the name \(host); remove its routes, and run megam routes release \(host)",
            cause: RefusalCause(.inUse, .host, host))
    }
}

extension HostState {
    /// Returns the records that lead a host to the public address; nil for an IP address or a name of the wildcard DNS
    /// service.
    func dnsRecords(for host: String, adding further: [String]) -> [String]? {
        let service = domain.wildcardService ?? DomainSettings.standardService
        guard var entrance, !IPNetwork.isAddress(host), !host.hasSuffix("." + service) else { return nil }
        entrance.addresses += further
        let wildcard = domain.domain.map { "*." + $0 }
        return entrance.dnsRecords(for: CertificateFacts.names(covering: host).first { $0 == wildcard } ?? host)
    }
}

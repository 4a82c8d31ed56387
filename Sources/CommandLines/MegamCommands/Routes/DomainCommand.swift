import ArgumentParser
import IngressModel
import Operations

struct DomainCommand: ParsableCommand {
    static let configuration = command(
        "domain", "Show or change the domain of the web UI and of routes without a host.", [Show.self, Choose.self])

    struct Show: StoreCommand {
        static let configuration = command("show", "Show the domain, the cluster's addresses and what to put into DNS.")

        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let status = try await session.routing.domain()
            try session.print(status) { status.text }
            session.warn(status.warnings ?? [])
        }
    }

    struct Choose: StoreCommand {
        static let configuration = command(
            "set", "Change the domain, the wildcard DNS service that stands in for one, or the trusted proxies.")

        @Argument(help: "A domain such as example.com, or none.") var domain: String?
        @Option(help: "The service that gives names without a domain (at first: \(DomainSettings.standardService)).")
        var wildcardService: String?
        @Option(
            help: "The addresses and ranges of the balancers in front of the ingress nodes, with commas; or none.")
        var trustedProxies: String?
        @Flag(inversion: .prefixedNo, help: "Whether the trusted proxies speak the PROXY protocol.")
        var proxyProtocol: Bool?
        @Flag(inversion: .prefixedNo, help: "Whether the ingress nodes also listen on IPv6.") var ipv6: Bool?
        @OptionGroup var global: GlobalOptions

        func validate() throws {
            if domain == nil, wildcardService == nil, trustedProxies == nil, proxyProtocol == nil, ipv6 == nil {
                throw ValidationError("give a domain, none, --wildcard-service, --trusted-proxies or --ipv6")
            }
        }

        func run(in session: Session) async throws {
            let before = try await session.routing.domain()
            var settings = DomainSettings(domain: domain == "none" ? nil : domain ?? before.domain)
            settings.wildcardService = wildcardService ?? before.wildcardService
            settings.trustedProxies = trustedProxies.map { $0 == "none" ? [] : Words.items($0) }
            settings.proxyProtocol = proxyProtocol
            settings.ipv6 = ipv6
            let status = try await session.routing.setDomain(settings)
            try session.print(status) { status.text }
            session.warn(status.warnings ?? [])
        }
    }
}

extension DomainStatus {
    fileprivate var text: String {
        var lines = ["domain    \(domain ?? "none; names come from \(wildcardService)")"]
        if let ending { lines.append("names     ASSEMBLY.\(ending)") }
        lines += addresses.map { "address   \($0)\(isLasting ? "" : " (of one machine)")" }
        if let ipv6 { lines.append("ipv6      \(ipv6 ? "on" : "off")") }
        if let trustedProxies {
            let manner = proxyProtocol == true ? " (PROXY protocol)" : ""
            lines.append("proxies   \(trustedProxies.joined(separator: ", "))\(manner)")
        }
        lines += page.map { "page      \($0)" }
        lines += dns.map { "dns       \($0)" }
        lines += messages.map { "problem   \($0)" }
        if let cloudFailure { lines.append("cloud     \(cloudFailure)") }
        return lines.map { printable($0) + "\n" }.joined()
    }
}

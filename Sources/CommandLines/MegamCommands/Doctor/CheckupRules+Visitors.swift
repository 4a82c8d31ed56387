import ClusterPlanning
import HostPort
import IngressModel
import LaunchModel
import Operations
import TLS

/// The checks of a visitor's network path from outside: names, ingress nodes and certificates.
extension CheckupRules {
    // MARK: Ingress nodes

    var ingressNodes: [Finding] {
        (facts.check?.doors ?? []).filter { !view.skipped.contains($0.address) }.flatMap { ingress in
            ingress.ports.map { finding(about: ingress, at: $0) }
        }
    }

    private var isBehindProxies: Bool { facts.domain.trustedProxies?.isEmpty == false }

    private func finding(about ingress: ClusterCheck.IngressNode, at port: Int) -> Finding {
        let place = "\(ingress.address) at port \(port)" + (ingress.node.map { " (\($0))" } ?? "")
        guard let answer = view.doors.first(where: { $0.address == ingress.address && $0.port == port })?.answer else {
            return Finding(.unknown, .door, "this computer has not tried \(place)", node: ingress.node)
        }
        if answer == .accepted { return Finding(.ok, .door, "this computer reaches \(place)", node: ingress.node) }
        func because(_ result: Checkup.Result, _ reason: String, fix: String? = nil) -> Finding {
            Finding(result, .door, "this computer does not reach \(place): \(reason)", fix: fix, node: ingress.node)
        }
        let isSix = ingress.address.contains(":")
        if answer == .noRoute {
            return because(
                .unknown, isSix ? "it has no route by IPv6" : "it has no route there", fix: "try from another network")
        }
        // No visitor comes by a further address of IPv6 until DNS names it.
        let isFurther = (facts.domain.ipv6Addresses ?? []).contains(ingress.address)
        let isInDNS = view.addresses.values.joined().contains { IPNetwork($0) == IPNetwork(ingress.address) }
        let result: Checkup.Result = isFurther && !isInDNS ? .warning : .failed
        let node = facts.check?.nodes.first { $0.name == ingress.node }
        if let broken = node?.ways.first(where: { $0.way.hop == .door && $0.state == .broken }) {
            return because(result, "HAProxy does not serve", fix: broken.next)
        }
        if node?.hasLocalTunnel == true { return because(.unknown, "visitors may come through the node's tunnel") }
        if let node, let verdict = self.verdict(onIngressOf: node, at: port, ipv6: isSix), let rule = verdict.rule {
            let fix = ServerFacts.Firewall.advice(toAdmit: port)
            if verdict.state == .limited {
                return because(.warning, "the node's firewall admits only some addresses", fix: fix)
            }
            return because(result, "the node's firewall has \(rule)", fix: fix)
        }
        if isBehindProxies { return because(.unknown, "the ingress nodes may admit only their balancer") }
        if view.usesProxy { return because(.unknown, "it may need its proxy", fix: "try from another network") }
        if view.ips(of: ingress.address).allSatisfy({ ServerFacts.isPrivate($0) }) {
            return because(.unknown, "the address is private", fix: "try from that network")
        }
        return because(
            result, answer == .refused ? "the connection is refused" : "no answer comes",
            fix: "open the port in your provider's firewall, unless your own network blocks it")
    }

    // MARK: Names

    var names: [Finding] {
        let hosts = facts.hosts
        guard facts.domain.domain == nil, !facts.domain.addresses.isEmpty,
            hosts.allSatisfy({ isOfWildcardService($0) })
        else { return hosts.flatMap { findings(aboutName: $0) } }
        let step = Finding(.todo, .dns, "the cluster has no domain", fix: "run megam domain set DOMAIN")
        return [step] + hosts.flatMap { findings(aboutName: $0) }
    }

    private func isOfWildcardService(_ host: String) -> Bool { host.hasSuffix("." + facts.domain.wildcardService) }

    /// The IP addresses that DNS should name.
    private var wantedAddresses: [String] {
        facts.domain.addresses.flatMap { view.ips(of: $0) } + (facts.domain.ipv6Addresses ?? [])
    }

    /// A private zone may answer with the nodes' inner addresses.
    private func isOwn(_ address: String) -> Bool {
        let own = wantedAddresses + (facts.check?.nodes ?? []).map(\.address)
        guard let network = IPNetwork(address) else { return false }
        return own.contains { IPNetwork($0) == network }
    }

    private func findings(aboutName host: String) -> [Finding] {
        guard let found = view.addresses[host] else {
            return [
                Finding(
                    .unknown, .dns, "no name server has answered for \(host)", fix: "check this computer's resolver")
            ]
        }
        func records(for addresses: [String]) -> String {
            guard !addresses.isEmpty, !isBehindProxies else {
                return "point it at the cluster's ingress nodes or their balancer"
            }
            let lines = PublicAddress(addresses: addresses, isLasting: false).dnsRecords(for: host)
            return "put this into DNS: " + lines.joined(separator: "; ")
        }
        let wanted = wantedAddresses
        if found.isEmpty, isOfWildcardService(host) {
            let fix = "use a resolver that does not filter such names, or set a domain"
            return [Finding(.warning, .dns, "this computer finds no address for \(host)", fix: fix)]
        }
        if found.isEmpty { return [Finding(.todo, .dns, "\(host) is not in DNS", fix: records(for: wanted))] }
        let stray = found.filter { !isOwn($0) }
        let strays = stray.joined(separator: ", ")
        if !stray.isEmpty, isBehindProxies {
            return [Finding(.unknown, .dns, "\(host) leads to \(strays), which may be the cluster's balancer")]
        }
        if stray.count == found.count {
            return [
                Finding(.todo, .dns, "\(host) leads to \(strays), and not to the cluster", fix: records(for: wanted))
            ]
        }
        if !stray.isEmpty {
            let kinds = Set(stray.map { $0.contains(":") ? "AAAA" : "A" }).sorted().joined(separator: " and ")
            let text = "\(host) also leads to \(strays), so some visitors miss the cluster"
            return [Finding(.failed, .dns, text, fix: "delete those \(kinds) records")]
        }
        var findings = [Finding(.ok, .dns, "\(host) leads to \(found.joined(separator: ", "))")]
        for (isSix, kind) in [(false, "A"), (true, "AAAA")] where !isOfWildcardService(host) {
            let missing = wanted.filter { $0.contains(":") == isSix }
            guard !missing.isEmpty, !found.contains(where: { $0.contains(":") == isSix }) else { continue }
            findings.append(Finding(.todo, .dns, "\(host) has no \(kind) record", fix: records(for: missing)))
        }
        return findings
    }

    private func leadsHere(_ host: String?) -> Bool {
        guard let host, let found = view.addresses[host], !found.isEmpty else { return false }
        return isBehindProxies || found.contains { isOwn($0) }
    }

    // MARK: Routes and certificates

    /// The causes that `megam routes`, `megam domain` and `megam certificates` show.
    var problems: [Finding] {
        let lists: [[Cause]] = [
            facts.domain.problems, facts.routes.flatMap(\.problems), facts.certificates.compactMap(\.problem),
        ]
        return lists.joined().compactMap { cause -> Finding? in
            let next = NextStep.describe(cause.nextSteps)
            func finding(_ result: Checkup.Result, _ topic: Checkup.Topic) -> Finding {
                Finding(result, topic, cause.fact, fix: next.isEmpty ? nil : next, node: cause.node)
            }
            switch cause.kind {
            case .hostPointsElsewhere, .hostPointsNowhere:
                // The engine's resolver decides about certificates, so it matters if that one disagrees.
                if leadsHere(cause.name) { return finding(.warning, .dns) }
                return view.addresses[cause.name ?? ""] == nil ? finding(.todo, .dns) : nil
            case .certificatePending, .certificateMissing: return finding(.todo, .certificate)
            case .certificateExpiring: return finding(.warning, .certificate)
            case .certificateExpired, .certificateRefused: return finding(.failed, .certificate)
            case .certificateFailed:
                let awaitsDNS = view.addresses[cause.name ?? ""] != nil && !leadsHere(cause.name)
                return finding(awaitsDNS ? .todo : .failed, .certificate)
            default: return finding(.failed, .route)
            }
        }
    }

    var certificates: [Finding] {
        facts.certificates.compactMap { summary -> Finding? in
            guard let host = summary.host, let certificate = summary.certificate else { return nil }
            let (start, end) = ("the certificate of \(host)", Words.time(certificate.notAfter))
            let isOwn = certificate.source == .own
            let fix = isOwn ? "add a new one by megam certificates add" : "run megam certificates renew \(host)"
            if certificate.notAfter < now {
                return Finding(.failed, .certificate, "\(start) expired at \(end)", fix: fix)
            }
            if isOwn, certificate.renewsAt < now {
                return Finding(.warning, .certificate, "\(start) expires at \(end)", fix: fix)
            }
            guard certificate.source == .authority else {
                return finding(aboutServing: host, "\(start) is from \(certificate.issuer), and valid until \(end)")
            }
            // Only an admin can see whether ACME is set.
            if facts.hasAcme == false {
                return Finding(
                    .todo, .certificate, "the cluster signs certificates itself, so browsers warn",
                    fix: "run megam certificates acme set letsencrypt --agree")
            }
            let text = "the cluster has signed \(start) itself, so browsers warn"
            return Finding(.todo, .certificate, text, fix: "megam certificates shows whether it waits for another")
        }
    }

    /// Judges a host's certificate by the TLS handshakes, because the records say only what the ingress nodes should serve.
    private func finding(aboutServing host: String, _ recorded: String) -> Finding {
        let made = view.handshakes.filter { $0.host == host }
        func door(rejectedFor reasons: TLSError.Reason...) -> String? {
            made.first { handshake in reasons.contains { handshake.outcome == .rejected($0) } }?.door
        }
        if let door = door(rejectedFor: .expired, .notYetValid, .wrongName, .wrongUsage, .badCertificate) {
            return Finding(
                .failed, .certificate, "\(recorded), but \(door) shows one that is not valid for it now",
                fix: "check this computer's clock, and that no other server has the ingress node's port")
        }
        if let door = door(rejectedFor: .unknownAuthority) {
            return Finding(
                .warning, .certificate, "\(recorded), but this computer does not trust the one that \(door) shows",
                fix: "unless it is from a private authority, add it with its whole chain, or leave ACME's staging")
        }
        guard made.contains(where: { $0.outcome == .trusted }) else {
            return Finding(.unknown, .certificate, "\(recorded), but no ingress node has shown it to this computer")
        }
        return Finding(.ok, .certificate, "\(recorded); this computer trusts it")
    }
}

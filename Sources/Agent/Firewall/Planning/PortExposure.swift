/// A rule or a policy of the machine's firewall.
package struct FirewallRule: Hashable, Sendable, Codable, CustomStringConvertible {
    /// Such as `inet filter`, or `legacy ip filter` for iptables-legacy.
    package var table: String
    package var chain: String
    /// The rule as `iptables-save` or `nft` prints it. A policy has neither this nor a handle.
    package var text: String?
    /// nftables' number for the rule.
    package var handle: Int?

    init(table: Ruleset.Table, chain: Ruleset.Chain, rule: Ruleset.Rule?) {
        self.table = table.title
        self.chain = chain.name
        text = rule?.line
        handle = rule?.handle
    }

    package var description: String {
        let what = text.map { "the rule `\($0)`" } ?? handle.map { "the rule with handle \($0)" } ?? "the policy"
        return "\(what) of chain \(chain) in table \(table)"
    }
}

/// The answer of the owner's firewall to a new connection from outside. It follows from the rules; no packet is sent.
package enum PortExposure: Hashable, Sendable, Codable {
    /// Most addresses get in. Some may be banned.
    case open
    /// Only the addresses that the owner has listed get in, and this rule drops the others.
    case limited(by: FirewallRule)
    /// - Parameter isCertain: false if a rule that gulpd does not understand may let some callers in.
    case closed(by: FirewallRule, isCertain: Bool)

    /// The rule that keeps callers out.
    package var rule: FirewallRule? {
        switch self {
        case .open: nil
        case .limited(let rule), .closed(let rule, _): rule
        }
    }

    /// - Parameter drops: the endings that keep some of the callers out.
    init(of callers: AddressSet, drops: [Trace.Ending], isCertain: Bool) {
        let admitted = drops.reduce(callers) { $0.subtracting($1.sources) }
        guard admitted.size <= callers.size / 2, let widest = drops.max(by: { $0.sources.size < $1.sources.size })
        else {
            self = .open
            return
        }
        self = admitted.isEmpty ? .closed(by: widest.place, isCertain: isCertain) : .limited(by: widest.place)
    }

    func naming(_ rule: FirewallRule) -> PortExposure {
        switch self {
        case .open: .open
        case .limited: .limited(by: rule)
        case .closed(_, let isCertain): .closed(by: rule, isCertain: isCertain)
        }
    }
}

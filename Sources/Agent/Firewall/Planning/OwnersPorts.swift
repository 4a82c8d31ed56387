import LaunchModel
import LocalNode

/// Applies the owner's rules to the calls that the tunnel and the containers make to the owner's own services.
///
/// The owner has written the rules for the machine's interfaces, and not for ours.
struct OwnersPorts {
    private let access: OutsideAccess
    private let facts: HostFacts

    init(_ ruleset: Ruleset, _ facts: HostFacts) {
        access = OutsideAccess(ruleset, facts)
        self.facts = facts
    }

    /// Returns a rule with the action for each service and the callers that the owner admits to it at an interface.
    func rules(admittingAsAt interface: String, _ action: String) -> [String] {
        let sixNodes: [String] = (facts.nodes ?? []).filter { $0.contains(":") && !$0.utf8.contains(0) }
        var all: [String] = []
        for port in facts.listening.ofOwner.sorted() {
            let match = "\(port.protocolName) dport \(port.number)"
            let callers: AddressSet = access.callers(ofPublished: port, at: interface)
            all += rule(over: callers.ranges.map(HostPlan.element)) { "\(match) ip saddr \($0) \(action)" }
            guard !sixNodes.isEmpty else { continue }
            // Containers have no IPv6, so only nodes call that way.
            let sixCallers: AddressSet = access.sixCallers(of: port, at: interface)
            let admitted: [String] = sixNodes.filter { !sixCallers.intersection(AddressSet(of: $0)).isEmpty }
            all += rule(over: admitted) { "\(match) ip6 saddr \($0) \(action)" }
        }
        return all
    }

    /// The rules that close the interfaces which gulpd has put into firewalld's zone `trusted`; none for any other firewall.
    ///
    /// A firewalld that locks its table takes no rule of ours, and that zone accepts everything. So our own table drops the
    /// calls that the default zone would refuse. An interface that the owner has given another zone is left to that.
    var closingTrustedZone: [String] {
        // Port 0 stands for one that no rule names.
        func isOpen(_ interface: String) -> Bool {
            access.callers(ofPublished: NetworkPort(0), at: interface) == .everybody(isSix: false)
        }
        guard access.ruleset.lockedFirewalld != nil, !isOpen("") else { return [] }
        let trusted: [String] = ([NetworkSettings.interface] + facts.bridgeNames).filter {
            $0 != "docker0" && isOpen($0.replacing("*", with: "0"))
        }
        return rules(admittingAsAt: "", "accept") + trusted.map { "iifname \"\($0)\" ct state new drop" }
    }
}

extension Ruleset {
    /// From release 2.2, firewalld locks its table.
    var lockedFirewalld: Table? { tables.first { $0.name == "firewalld" && $0.isLocked && !$0.chains.isEmpty } }
}

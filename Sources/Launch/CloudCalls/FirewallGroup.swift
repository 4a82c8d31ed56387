import CloudModel
import Digests
import HostPort

/// A security group that a driver makes.
///
/// All machines of a cluster share one group, in which they reach each other. A machine with public ports gets a second.
/// A group's name follows from its rules, so no rule is ever changed or taken away.
package struct FirewallGroup: Sendable {
    package enum Rule: Sendable {
        /// Any traffic from the machines of the same group.
        case members
        case tcp(port: Int, from: String)
    }

    package let name: String
    package let rules: [Rule]

    /// Returns the groups of a machine.
    package static func all(of owner: CloudOwner, publicPorts: [Int], from ranges: [String]) -> [FirewallGroup] {
        let shared = FirewallGroup(name: "megam-\(owner.id)", rules: [.members])
        let ports = Set(publicPorts).sorted()
        guard !ports.isEmpty else { return [shared] }
        let words = ports.map { String($0) } + ranges
        let digest = Digest.sha256(Array(words.joined(separator: " ").utf8)).prefix(4).hexadecimal
        let rules = ports.flatMap { port in ranges.map { Rule.tcp(port: port, from: $0) } }
        return [shared, FirewallGroup(name: "\(shared.name)-public-\(digest)", rules: rules)]
    }

    /// Reads the setting `allow-from`.
    package static func sourceRanges(in settings: DriverSettings) throws(CloudError) -> [String] {
        guard settings["allow-from"] != nil else { return ["0.0.0.0/0"] }
        guard settings["security-groups"] == nil else {
            throw CloudError(
                .setting, "allow-from", detail: "the driver changes no rule of your security-groups",
                advice: "leave one of the two settings out")
        }
        let ranges = settings.list("allow-from")
        guard !ranges.isEmpty, ranges.allSatisfy({ !$0.contains(":") && IPNetwork($0) != nil }) else {
            throw CloudError(.setting, "allow-from", detail: "it must list IPv4 ranges, such as 203.0.113.0/24")
        }
        return Set(ranges.map { $0.contains("/") ? $0 : $0 + "/32" }).sorted()
    }
}

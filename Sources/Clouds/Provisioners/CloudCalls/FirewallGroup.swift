import CloudModel
import Digests
import HostPort

/// A security group that a driver makes.
///
/// All machines of a cluster share one group, in which they reach each other. A machine with public ports gets a second.
/// Its name follows from its first rules, so a creation never takes a rule away. The public ingress nodes share a third,
/// whose rules follow the routes.
package struct FirewallGroup: Sendable {
    package enum Rule: Hashable, Sendable {
        /// Any traffic from the machines of the same group.
        case members
        case tcp(port: Int, from: String)
    }

    /// The IPv4 ranges that reach the ingress nodes. They have no host bits, so they equal those that a cloud lists.
    package struct IngressRanges: Sendable {
        /// From `routes-from`.
        let routes: [String]
        /// These also reach the web UI's port, or a narrow `routes-from` would lock the admins out.
        let admins: [String]
    }

    private static let pagePort = 443
    private static let everybody = "0.0.0.0/0"

    package let name: String
    package let rules: [Rule]

    /// Returns the groups of a machine apart from that of the ingress nodes.
    package static func all(of owner: CloudOwner, publicPorts: [Int], from ranges: [String]) -> [FirewallGroup] {
        let shared = FirewallGroup(name: "megam-\(owner.id)", rules: [.members])
        let ports = Set(publicPorts).sorted()
        guard !ports.isEmpty else { return [shared] }
        let words = ports.map { String($0) } + ranges
        let digest = Digest.sha256(Array(words.joined(separator: " ").utf8)).prefix(4).hexadecimal
        let rules = ports.flatMap { port in ranges.map { Rule.tcp(port: port, from: $0) } }
        return [shared, FirewallGroup(name: "\(shared.name)-public-\(digest)", rules: rules)]
    }

    /// Returns the group of the public ingress nodes. Its name is the same for any ports and ranges.
    ///
    /// A creation only adds these rules. ``Provisioner/setDoorPorts(_:)`` also deletes the group's other ones.
    package static func doors(of owner: CloudOwner, ports: [Int], from ranges: IngressRanges) -> FirewallGroup {
        let rules = Set(ports).sorted().flatMap { port in
            (ranges.routes + (port == pagePort ? ranges.admins : [])).map { Rule.tcp(port: port, from: $0) }
        }
        return FirewallGroup(name: "megam-\(owner.id)-doors", rules: rules)
    }

    /// Reads the setting `allow-from`.
    package static func sourceRanges(in settings: DriverSettings) throws(CloudError) -> [String] {
        try ranges("allow-from", in: settings)
    }

    /// Reads the settings `routes-from` and `allow-from`.
    package static func ingressRanges(in settings: DriverSettings) throws(CloudError) -> IngressRanges {
        guard settings["security-groups"] == nil || settings["routes-from"] == nil else {
            throw CloudError(
                .setting, "routes-from", detail: "the driver changes no rule of your security-groups",
                advice: "leave one of the two settings out")
        }
        let routes = try networks("routes-from", in: settings)
        guard settings["routes-from"] != nil, settings["allow-from"] != nil else {
            return IngressRanges(routes: routes, admins: [])
        }
        // An allow-from that admits everybody must not undo routes-from.
        let admins = try networks("allow-from", in: settings).filter { $0 != everybody && !routes.contains($0) }
        return IngressRanges(routes: routes, admins: admins)
    }

    /// Reads a setting's ranges, and clears their host bits.
    package static func networks(_ name: String, in settings: DriverSettings) throws(CloudError) -> [String] {
        Set(try ranges(name, in: settings).map(withoutHostBits)).sorted()
    }

    /// Returns the warnings for the person who adds the cloud. The ingress nodes read `allow-from` too, so it is not refused
    /// beside the user's own groups.
    package static func warnings(about settings: DriverSettings) -> [String] {
        if settings["routes-from"] != nil, settings["allow-from"] == nil {
            return ["only routes-from reaches the page and lets megam in; name your own addresses in allow-from"]
        }
        guard settings["security-groups"] != nil, settings["allow-from"] != nil else { return [] }
        return [
            "allow-from limits only the page behind the ingress nodes; your security-groups must limit SSH and all else"
        ]
    }

    private static func ranges(_ name: String, in settings: DriverSettings) throws(CloudError) -> [String] {
        guard settings[name] != nil else { return [everybody] }
        let ranges = settings.list(name)
        guard !ranges.isEmpty, ranges.allSatisfy({ !$0.contains(":") && IPNetwork($0) != nil }) else {
            throw CloudError(.setting, name, detail: "it must list IPv4 ranges, such as 203.0.113.0/24")
        }
        return Set(ranges.map { $0.contains("/") ? $0 : $0 + "/32" }).sorted()
    }

    private static func withoutHostBits(_ range: String) -> String {
        let numbers: [Int] = range.split { $0 == "." || $0 == "/" }.compactMap { Int($0) }
        guard let length = numbers.last else { return range }
        let octets = numbers.dropLast().enumerated().map { (index: Int, octet: Int) -> String in
            let hostBits = max(0, 8 * (index + 1) - length)
            return String((octet >> hostBits) << hostBits)
        }
        return octets.joined(separator: ".") + "/\(length)"
    }
}

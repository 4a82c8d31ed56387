import CloudModel
import HostPort
import LaunchRecords

/// A server's answers about itself, from before anything is installed.
package struct ServerFacts: Sendable {
    /// The program that filters the packets which arrive at a server.
    package enum Firewall: String, Codable, Sendable {
        case ufw, firewalld, iptables, nftables
    }

    /// Begins each line of the answer, so that the words of a login script do no harm.
    package static let mark = "megam-fact"
    /// The TCP ports at which servers reach each other beside the tunnel. A worker lacks the second.
    static let directPorts = [2379, 2380, 2390]
    /// The ports of the gateway and the analytics.
    private static let servicePorts = [9000, 9010]
    private static let leastFreeGiB = 5
    private static let leastMemoryMiB = 900
    private static let mostClockSeconds = 30
    private static let mostAddresses = 4
    private static let privateRanges = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "fc00::/7"]
        .compactMap { IPNetwork($0) }

    package let destination: String
    private var values: [String: [String]] = [:]
    /// This computer's clock before and after the question, in seconds since 1970.
    private let asked: ClosedRange<Int>
    /// The IP address to which this computer's SSH connects; nil behind a jump host.
    package var dialled: String?
    /// The address for its node, if a person has named one.
    package var wantedAddress: String?

    package init(of destination: String, answer: String, asked: ClosedRange<Int>) {
        self.destination = destination
        self.asked = asked
        for line in answer.split(whereSeparator: \.isNewline).prefix(10_000) {
            let words = line.split(separator: " ", maxSplits: 2)
            if words.count == 3, words[0] == Self.mark {
                values[String(words[1]), default: []].append(words[2].printable(limit: 100))
            }
        }
    }

    /// The TCP ports that other servers try.
    package static func ports(ofVoter isVoter: Bool) -> [Int] {
        directPorts.filter { isVoter || $0 != 2380 }
    }

    /// Whether an IP address is of a range that the internet does not route.
    package static func isPrivate(_ address: String) -> Bool { privateRanges.contains { $0.contains(address) } }

    func text(_ name: String) -> String? { values[name]?.first }

    private func number(_ name: String) -> Int? {
        text(name).flatMap { Int($0) }.flatMap { (0..<1 << 50).contains($0) ? $0 : nil }
    }

    package var hostName: String { text("host") ?? "" }
    /// Two destinations with one boot id are the same machine.
    var boot: String? { text("boot") }
    var filter: Firewall? { text("filter").flatMap(Firewall.init) }
    /// The ``ClusterRecord/serverMark`` of the cluster to which it belongs.
    package var clusterMark: String? { text("cluster") }

    /// Returns the program that listens at a port such as `80` or `2390/udp`.
    func program(atPort port: String) -> String? {
        values["port"]?.first { $0.prefix { $0 != " " } == port }.map {
            String($0.split(separator: " ").dropFirst().first ?? "another program")
        }
    }

    private var allAddresses: [String] { (values["address"] ?? []).filter(IPNetwork.isAddress) }

    /// Returns an address as the server spells it; nil if it does not have it.
    func own(_ address: String) -> String? { allAddresses.first { IPNetwork($0) == IPNetwork(address) } }

    /// Orders the kinds of addresses: private ones first, and then IPv4 first.
    static func rank(_ address: String) -> Int { (isPrivate(address) ? 0 : 2) + (address.contains(":") ? 1 : 0) }

    /// The addresses at which others may reach it, by their ``rank(_:)``.
    package var addresses: [String] {
        (0...3).flatMap { wanted in allAddresses.filter { Self.rank($0) == wanted }.prefix(Self.mostAddresses / 2) }
    }

    /// The address that a later server most likely reaches, while there is none to try it.
    ///
    /// A provider's private address may lead nowhere, so it counts only if SSH has come in by it, or behind NAT.
    var mostReachableAddress: String? {
        let tried = dialled.flatMap(own)
        if let tried, !tried.contains(":") { return tried }
        return addresses.first { !Self.isPrivate($0) && !$0.contains(":") } ?? tried ?? addresses.first
    }

    /// The address at which the internet reaches it. A machine behind NAT does not know it, but SSH does.
    var publicAddress: String? {
        let known = [dialled].compactMap(\.self).filter {
            IPNetwork.isAddress($0) && !$0.hasPrefix("127.") && $0 != "::1"
        }
        let all = (known + addresses).filter { !Self.isPrivate($0) }
        return all.first { !$0.contains(":") } ?? all.first
    }

    /// Returns all that keeps it from becoming a node, each with the fix.
    ///
    /// - Parameter architectures: those of the packages.
    package func complaints(joining record: ClusterRecord, asVoter isVoter: Bool, architectures: [String]) -> [String] {
        if let complaintAboutSystem { return [complaintAboutSystem] }
        if let mark = clusterMark {
            if mark == record.serverMark {
                return [
                    "it is or was a node of this cluster; start its gulpd, or if it was retired, install its system anew"
                ]
            }
            if mark.hasPrefix(record.owner.id + " ") {
                return ["it belongs to the lost cluster; megam clusters destroy \(record.asLost.name) frees it"]
            }
            return ["it belongs to another cluster; megam clusters destroy on that one's computer frees it"]
        }
        var found = (values["data"] ?? []).map {
            "it has \($0) from an earlier installation; purge gulp's packages, and move that away"
        }
        if text("init") != "systemd" { found.append("systemd does not run there; boot it with systemd") }
        if let own = text("architecture"), !architectures.contains(own) {
            found.append(
                "it needs packages for \(own); give --packages a release that has them, or add those of make deb on such a machine"
            )
        }
        if let time = number("time"), case let offset = time - min(max(time, asked.lowerBound), asked.upperBound),
            abs(offset) > Self.mostClockSeconds
        {
            found.append(
                "its clock is \(abs(offset)) s \(offset > 0 ? "ahead of" : "behind") this computer's; let both follow NTP, as by systemd-timesyncd"
            )
        }
        if let free = number("free-kib"), free >> 20 < Self.leastFreeGiB {
            found.append("/var/lib has only \(free >> 10) MiB free; make room for \(Self.leastFreeGiB) GiB")
        }
        if let memory = number("memory-kib"), memory >> 10 < Self.leastMemoryMiB {
            found.append("it has only \(memory >> 10) MiB of memory; take a machine with at least 1 GiB")
        }
        if addresses.isEmpty { found.append("it shows no address; bring its network up, and install iproute2") }
        if let wantedAddress, own(wantedAddress) == nil {
            found.append(
                "it lacks the address \(wantedAddress); give --address one of \(addresses.joined(separator: ", "))")
        }
        let tcp = Self.ports(ofVoter: isVoter) + (isVoter ? Self.servicePorts + MachineRequest.webPorts : [])
        for port in tcp.map(String.init) + ["\(NetworkSettings.port)/udp"] {
            guard let program = program(atPort: port) else { continue }
            found.append("\(program) uses its port \(port); stop that, or move it to another port")
        }
        return found
    }
}

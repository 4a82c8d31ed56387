import LaunchRecords

/// Turns the facts about new servers, and the connections that they could make, into their records.
package struct ServerSurvey: Sendable {
    /// A TCP connection or a datagram that one server has tried to send to another.
    package struct Probe: Hashable, Sendable {
        /// The destinations of both.
        package var from, to: String
        package var address: String
        package var port: Int
        /// A new server answers with a word of its own, because an unrelated machine may have the same private address.
        package var expectsAnswer: Bool
        package var isUDP = false
    }

    /// The reasons why nothing was installed, each after its server's destination.
    package struct Unfit: Error {
        package var complaints: [String]

        package init(_ complaints: [String]) { self.complaints = complaints }
    }

    /// The ports at which a node of any role is listening.
    private static let portsOfMembers = [2379, 2390]

    package let newcomers: [ServerFacts]
    private let record: ClusterRecord
    /// The servers of the cluster that answer.
    private let members: [Server]
    package let areVoters: Bool

    /// - Throws: all complaints that need no probe.
    package init(
        _ newcomers: [ServerFacts], for record: ClusterRecord, joining members: [Server], asVoters: Bool,
        architectures: [String]
    )
        throws(Unfit)
    {
        self.newcomers = newcomers
        self.record = record
        self.members = members
        areVoters = asVoters
        var complaints: [String] = []
        for (index, facts) in newcomers.enumerated() {
            var own = facts.complaints(joining: record, asVoter: asVoters, architectures: architectures)
            if let twin = newcomers.prefix(index).first(where: { $0.boot != nil && $0.boot == facts.boot }) {
                own = ["it is the same machine as \(twin.destination); name each one once"]
            }
            complaints += own.map { "\(facts.destination): \($0)" }
        }
        guard complaints.isEmpty else { throw Unfit(complaints) }
    }

    package var probes: [Probe] {
        let inwards = newcomers.flatMap { facts in facts.addresses.flatMap { probes(to: facts, at: $0) } }
        return inwards + probesToMembers
    }

    private func probes(to facts: ServerFacts, at address: String) -> [Probe] {
        (newcomers.map(\.destination) + members.map(\.destination)).filter { $0 != facts.destination }.flatMap {
            other in
            let tunnel = Probe(
                from: other, to: facts.destination, address: address, port: NetworkSettings.port, expectsAnswer: false,
                isUDP: true)
            return ServerFacts.ports(ofVoter: areVoters).map {
                Probe(from: other, to: facts.destination, address: address, port: $0, expectsAnswer: true)
            } + [tunnel]
        }
    }

    private var probesToMembers: [Probe] {
        newcomers.flatMap { facts in
            members.flatMap { member in
                Self.portsOfMembers.map {
                    Probe(
                        from: facts.destination, to: member.destination, address: member.address, port: $0,
                        expectsAnswer: false)
                }
            }
        }
    }

    /// Returns the records of the newcomers.
    package func servers(after reached: Set<Probe>) throws(Unfit)
        -> [Server]
    {
        var complaints = Self.complaints(about: probesToMembers.filter { !reached.contains($0) })
        var taken = Set((record.servers ?? []).map(\.name))
        let hasPublic =
            newcomers.contains { $0.publicAddress != nil }
            || members.contains { $0.publicAddress.map(ServerFacts.isPrivate) == false }
        var servers: [Server] = []
        for facts in newcomers {
            // An address counts if everybody gets through to it. A closed port must not lead to the next one, which may be public.
            let shared = facts.addresses.first { address in
                Dictionary(grouping: probes(to: facts, at: address), by: \.from).values.allSatisfy {
                    $0.contains(where: reached.contains)
                }
            }
            guard let address = shared ?? facts.addresses.first else { continue }
            let failed = probes(to: facts, at: address).filter { !reached.contains($0) }
            complaints += Self.complaints(about: failed.filter { $0.port != ServerFacts.innerPort })
            let name = record.nodeName(forHost: facts.hostName, besides: taken)
            taken.insert(name)
            // DNS must not mix addresses that the internet reaches with others.
            let own = facts.dialled.flatMap { facts.addresses.contains($0) ? $0 : nil } ?? address
            let outer = hasPublic ? facts.publicAddress : own
            servers.append(
                Server(
                    destination: facts.destination, name: name, address: address,
                    publicAddress: areVoters ? outer : nil, isVoter: areVoters))
        }
        guard complaints.isEmpty else { throw Unfit(complaints) }
        return servers
    }

    private static func complaints(about failed: [Probe]) -> [String] {
        Dictionary(grouping: failed) { [$0.to, $0.from, $0.address] }.map { way, probes in
            let ports = probes.map { "\($0.isUDP ? "UDP" : "TCP") \($0.port)" }.sorted()
            return
                "\(way[0]): \(way[1]) cannot reach it at \(way[2]), \(ports.joined(separator: ", ")); open that between the servers"
        }.sorted()
    }
}

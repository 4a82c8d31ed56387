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
    /// The former nodes of the newcomers that were installed anew, by destination.
    package let predecessors: [String: Predecessor]
    /// The only predecessor that the cluster still has. A person has named it, and it must be forgotten after the probes.
    package let nodeToForget: Predecessor?
    private let record: ClusterRecord
    private let roster: NodeRoster
    /// The servers of the cluster that answer.
    private let members: [Server]
    private let areVoters: Bool

    /// - Parameter replaced: the node whose place a person gives to the only newcomer.
    /// - Throws: all complaints that need no probe.
    package init(
        _ newcomers: [ServerFacts], for record: ClusterRecord, joining members: [Server], asVoters: Bool,
        architectures: [String], roster: NodeRoster = NodeRoster(), replacing replaced: String? = nil
    )
        throws(Unfit)
    {
        var predecessors: [String: Predecessor] = [:]
        var complaints: [String] = []
        for (index, facts) in newcomers.enumerated() {
            let former = Predecessor(of: facts, in: record, roster, replacing: replaced)
            if let former, !predecessors.values.contains(former) { predecessors[facts.destination] = former }
            let isVoter = asVoters || predecessors[facts.destination]?.leavesVotersPlace == true
            var own = facts.complaints(joining: record, asVoter: isVoter, architectures: architectures)
            if let twin = newcomers.prefix(index).first(where: { $0.boot != nil && $0.boot == facts.boot }) {
                own = ["it is the same machine as \(twin.destination); name each one once"]
            }
            if own.isEmpty,
                let complaint = Self.complaint(about: facts, after: former, replacing: replaced, in: record, roster)
            {
                own = [complaint]
            }
            complaints += own.map { "\(facts.destination): \($0)" }
        }
        guard complaints.isEmpty else { throw Unfit(complaints) }
        self.newcomers = newcomers
        self.predecessors = predecessors
        nodeToForget = predecessors.values.first { $0.name == replaced && roster.knows($0.name) }
        self.record = record
        self.roster = roster
        self.members = members
        areVoters = asVoters
    }

    /// Returns why a new server cannot replace the node whose address or destination it has, or the node that `--replace`
    /// names; nil if nothing is wrong.
    private static func complaint(
        about facts: ServerFacts, after former: Predecessor?, replacing replaced: String?, in record: ClusterRecord,
        _ roster: NodeRoster
    ) -> String? {
        if let former, former.name != replaced, roster.knows(former.name) {
            let request = Predecessor.requestToReplace(former.name, by: facts.destination)
            return "it answers at the address of the node \(former.name), but lacks its data. "
                + "If only the address has moved, give it back to \(former.name)'s machine. \(request)"
        }
        // The name may lead to another machine now, while the former one is only switched off.
        let namesake = record.servers?.last {
            $0.destination == facts.destination && $0.name != replaced && roster.knows($0.name)
        }
        if let namesake {
            let request = Predecessor.requestToReplace(namesake.name, by: facts.destination)
            return "it was the node \(namesake.name), but has neither that one's data nor its address. \(request)"
        }
        guard let replaced else { return nil }
        if roster.isUp(replaced) {
            return "the node \(replaced) is up, so it cannot be replaced; repeat this when megam nodes shows it as down"
        }
        // A mistyped name must not cost another node its identity.
        if former?.name == replaced { return nil }
        guard roster.knows(replaced) else { return "the cluster has no node \(replaced); leave --replace out" }
        return
            "SSH reaches it neither by the name nor at the public address of the node \(replaced); leave --replace out. "
            + "If that machine is gone for good, run megam nodes forget \(replaced)"
    }

    /// Whether a newcomer may vote.
    package func isVoter(_ destination: String) -> Bool {
        areVoters || predecessors[destination]?.leavesVotersPlace == true
    }

    private var isAlone: Bool { newcomers.count == 1 && members.isEmpty }

    /// Returns the addresses that a newcomer's node may get, the best first.
    private func candidates(of facts: ServerFacts) -> [String] {
        if let wanted = facts.wantedAddress { return [facts.own(wanted)].compactMap(\.self) }
        if isAlone { return [facts.mostReachableAddress].compactMap(\.self) }
        // Nodes should not call each other partly in a private network and partly across the internet.
        let kinds = Set(members.map { ServerFacts.rank($0.address) })
        let alike = facts.addresses.filter { kinds.contains(ServerFacts.rank($0)) }
        return alike + facts.addresses.filter { !alike.contains($0) }
    }

    package var probes: [Probe] {
        let inwards = newcomers.flatMap { facts in candidates(of: facts).flatMap { probes(to: facts, at: $0) } }
        return inwards + probesToMembers
    }

    private func probes(to facts: ServerFacts, at address: String) -> [Probe] {
        let ports = ServerFacts.ports(ofVoter: isVoter(facts.destination))
        func connections(from origin: String) -> [Probe] {
            ports.map { Probe(from: origin, to: facts.destination, address: address, port: $0, expectsAnswer: true) }
        }
        // The programs of one server call each other at its address too.
        if isAlone { return connections(from: facts.destination) }
        return (newcomers.map(\.destination) + members.map(\.destination)).filter { $0 != facts.destination }.flatMap {
            other in
            let tunnel = Probe(
                from: other, to: facts.destination, address: address, port: NetworkSettings.port, expectsAnswer: false,
                isUDP: true)
            return connections(from: other) + [tunnel]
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
        var complaints = self.complaints(about: probesToMembers.filter { !reached.contains($0) }, reached)
        var taken = Set((record.servers ?? []).map(\.name)).union(roster.names)
        let hasPublic =
            newcomers.contains { $0.publicAddress != nil }
            || members.contains { $0.publicAddress.map(ServerFacts.isPrivate) == false }
        var servers: [Server] = []
        for facts in newcomers {
            // Take the first address that every probing server reaches on at least one port. A single closed port must be
            // reported, and must not select the next address, which may be public.
            let shared = candidates(of: facts).first { address in
                Dictionary(grouping: probes(to: facts, at: address), by: \.from).values.allSatisfy {
                    $0.contains(where: reached.contains)
                }
            }
            let likeliest = members.isEmpty && facts.wantedAddress == nil ? facts.mostReachableAddress : nil
            guard let address = shared ?? likeliest ?? candidates(of: facts).first else { continue }
            let former = predecessors[facts.destination]
            let staying = roster.nodes.filter { $0.record.name != nodeToForget?.name }
            if let holder = staying.first(where: { $0.record.address == address }) {
                let name = holder.record.name
                complaints.append(
                    "\(facts.destination): the node \(name) has its address \(address) too; "
                        + (holder.up
                            ? "" : "if that machine is gone for good, run megam nodes forget \(name), or else ")
                        + "give it another one by --address")
                continue
            }
            let failed = probes(to: facts, at: address).filter { !reached.contains($0) }
            complaints += self.complaints(about: failed, reached)
            let name = former?.name ?? record.nodeName(forHost: facts.hostName, besides: taken)
            taken.insert(name)
            // DNS must not mix addresses that the internet reaches with others.
            let own = facts.dialled.flatMap { facts.addresses.contains($0) ? $0 : nil } ?? address
            let outer = hasPublic ? facts.publicAddress : own
            servers.append(
                Server(
                    destination: facts.destination, name: name, address: address,
                    publicAddress: isVoter(facts.destination) ? outer : nil, isVoter: isVoter(facts.destination),
                    inheritsVote: former?.leavesVotersPlace == true ? true : nil,
                    architecture: facts.text("architecture")))
        }
        guard complaints.isEmpty else { throw Unfit(complaints) }
        return servers
    }

    private func complaints(about failed: [Probe], _ reached: Set<Probe>) -> [String] {
        Dictionary(grouping: failed) { [$0.to, $0.from, $0.address] }.values.compactMap { probes -> String? in
            guard let way = probes.first else { return nil }
            let ports = probes.map { "\($0.isUDP ? "UDP" : "TCP") \($0.port)" }.sorted().joined(separator: ", ")
            let who = way.from == way.to ? "it cannot reach itself" : "\(way.from) cannot reach it"
            return "\(way.to): \(who) at \(way.address), \(ports); \(advice(for: way, reached))"
        }.sorted()
    }

    private func advice(for way: Probe, _ reached: Set<Probe>) -> String {
        if way.from == way.to { return "let its firewall accept all on the interface lo" }
        let newcomer = newcomers.first { $0.destination == way.to }
        let isCut = !reached.contains { $0.from == way.from && $0.to == way.to && $0.address == way.address }
        if isCut, ServerFacts.isPrivate(way.address), newcomer?.filter == nil {
            return
                "nothing gets through to this private address, so put both servers into its network, or open that between them"
        }
        // A node's WireGuard has its UDP port, so that one cannot be tried.
        guard let newcomer else { return "open that and UDP 2390 in its own firewall, and at your provider" }
        return "open that between the servers, "
            + (newcomer.filter.map { "in its \($0.rawValue) and at your provider" }
                ?? "at your provider: no firewall was found on it")
    }
}

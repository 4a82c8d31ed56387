import CloudModel
import HostPort
import LaunchRecords

/// A machine that a person rents or owns, and that their own SSH reaches.
package struct Server: Record {
    /// `[USER@]HOST[:PORT]`, or a host of the person's SSH configuration.
    package var destination: String
    /// The name of its node.
    package var name: String
    /// The address at which the other servers reach it.
    package var address: String
    /// The address for DNS and the web UI; nil if clients do not reach it.
    package var publicAddress: String?
    /// A voter also is an ingress node, and runs the engine, a gateway and the analytics.
    package var isVoter: Bool
    package var hasJoined = false
    /// Set once its node is forgotten or retired. It still has the packages and its data, so `destroy` must know it.
    package var hasLeft: Bool?
    /// Set if it has taken a former voter's place, for which it needs no `--voter`.
    package var inheritsVote: Bool?
    /// Debian's name for its CPU; nil in records of 0.5.
    package var architecture: String?

    /// Whether it is sent this package. A voter gets all, because its engine and its gateway pass them on to new machines.
    package func needs(_ packageName: String, builtFor builtArchitecture: String) -> Bool {
        if isVoter { return true }
        return packageName == PackageSet.agent && (architecture == nil || architecture == builtArchitecture)
    }

    /// Whether a repeated command asks for no other role for it.
    package func agrees(asVoter: Bool) -> Bool { isVoter == asVoter || inheritsVote == true }

    /// Whether a repeated command names no other address for it.
    ///
    /// - Parameter addresses: by destination.
    package func agrees(with addresses: [String: String]) -> Bool {
        addresses[destination].map { IPNetwork($0) == IPNetwork(address) } ?? true
    }
}

extension Cloud {
    /// Stands for the cloud in the record of a cluster of servers. No driver is made for it.
    package static let ofServers = Cloud(name: "ssh", kind: .command)
}

extension ClusterRecord {
    /// The text by which a server knows its cluster. A restored cluster has the id of the lost one, but not this.
    package var serverMark: String { "\(owner.id) \(created.milliseconds)" }

    /// Returns this record under another name, by which a person can free the servers that have outlasted the cluster's loss.
    package var asLost: ClusterRecord {
        var lost = self
        lost.order.name = name.prefix(ClusterOrder.longestName - 5) + "-lost"
        (lost.step, lost.isDestroyOrdered, lost.link) = (.deleting, true, nil)
        return lost
    }

    /// Adds the servers that another computer has added to the same cluster.
    package mutating func learnServers(from other: ClusterRecord) {
        guard let own = servers, other.serverMark == serverMark else { return }
        servers = own + (other.servers ?? []).filter { server in !own.contains { $0.name == server.name } }
    }

    /// Notes that a server's node was forgotten or retired.
    package mutating func noteDeparture(of name: String) {
        guard let index = servers?.firstIndex(where: { $0.name == name && $0.hasJoined }) else { return }
        servers?[index].hasLeft = true
        let present = (servers ?? []).filter { $0.hasLeft != true }.compactMap(\.publicAddress)
        if let address = servers?[index].publicAddress, !present.contains(address) {
            doorAddresses?.removeAll { $0 == address }
        }
    }

    /// Notes the departures that were ordered elsewhere, and the retirements that were taken back.
    package mutating func follow(_ roster: NodeRoster) {
        for (index, server) in (servers ?? []).enumerated() {
            if roster.knows(server.name) { servers?[index].hasLeft = nil } else { noteDeparture(of: server.name) }
        }
    }

    /// Adds servers. Each takes the place of the entry with its name, and ends others with its destination.
    package mutating func enter(_ admitted: [Server]) {
        var all = servers ?? []
        for server in admitted {
            all.removeAll { $0.destination == server.destination && $0.name != server.name }
            if let index = all.firstIndex(where: { $0.name == server.name }) {
                all[index] = server
            } else {
                all.append(server)
            }
        }
        servers = all
    }

    /// The flags of `megam clusters create` that say what the cluster is.
    package var flags: String {
        guard let servers else { return order.flags }
        return "--ssh " + servers.prefix(order.machineCount).map(\.destination).joined(separator: ",")
            + (order.domain.map { " --domain \($0)" } ?? "")
    }

    /// Returns a name for a server's node: its host name, unless that is unfit or has been used.
    package func nodeName(forHost host: String, besides taken: Set<String>) -> String {
        let label = String(host.prefix { $0 != "." }).lowercased()
        let stem =
            (ClusterOrder.isName(label) && label != "localhost" ? label : name) + (founderSuffix.map { "-" + $0 } ?? "")
        return ([stem] + (2...taken.count + 2).map { "\(stem)-\($0)" }).first { !taken.contains($0) } ?? stem
    }
}

/// The settings with which a cluster of servers begins. The first server stores them before its engine starts.
package struct ServerHandover: Record {
    package var owner: CloudOwner
    package var order: ClusterOrder
    package var caller: String?
    /// Set if the store is a restored one.
    package var bucket: BucketAccess?
    /// The server whose address is to be advertised.
    package var server: Server

    package init(_ record: ClusterRecord, advertising server: Server) {
        owner = record.owner
        order = record.order
        caller = record.caller
        bucket = record.restoration?.bucket
        self.server = server
    }
}

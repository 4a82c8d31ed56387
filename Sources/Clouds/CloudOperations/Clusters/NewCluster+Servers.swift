import CloudModel
import ClusterPlanning
import EtcdClient
import IngressModel
import LaunchModel
import Operations

/// The store of a cluster on a person's own servers. It has no cloud and no pool.
extension NewCluster {
    /// Stores the cluster's settings at the first call, and a server's address at each.
    package func advertise(_ handover: ServerHandover) async throws {
        if try await entrance() == nil {
            if let bucket = handover.bucket { try await use(bucket) }
            var entrance = PublicAddress(addresses: [], isLasting: false)
            entrance.servers = [:]
            let settings = try await settings(
                of: handover.order, by: handover.caller, isRestore: handover.bucket != nil)
            _ = try await client.commit(
                Transaction.if(.isAbsent(HostKeys.entrance))
                    .then(.put(HostKeys.entrance, entrance.json), .put(CloudKeys.owner, handover.owner.json)).then(
                        settings))
        }
        try await LaunchStore(client: client).advertise(handover.server.publicAddress, of: handover.server.name)
    }

    func entrance() async throws -> PublicAddress? {
        try await client.get(.key(HostKeys.entrance)).first.map { try PublicAddress(json: $0.value) }
    }

    /// Describes the nodes that are alive.
    func liveServers() async throws -> [KnownMachine] {
        let cluster = try await LaunchStore(client: client).inventory(Inventory.clusterRanges)
        return cluster.nodes.filter { cluster.presences[$0.key] != nil }.sorted { $0.key < $1.key }.map {
            name, stored in
            var known = KnownMachine(
                name: name, address: stored.value.address.printable(limit: 100),
                isVoter: cluster.admissions.isTrusted(name))
            known.runsContainers = stored.value.features?.contains(Feature.containers.rawValue) == true
            return known
        }
    }
}

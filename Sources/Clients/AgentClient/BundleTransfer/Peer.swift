import Bundles
import Digests
import EtcdClient
import LaunchRecords

/// A live agent that can have bundles.
package struct Peer: Hashable, Sendable {
    package var name: String
    package var address: String
    /// Changes when the agent registers again, perhaps with an empty disk.
    var registration: Int64
    /// Whether it keeps copies for the cluster. The workers of a secure cluster do not.
    package var isHolder: Bool
    /// Whether it lists ``BundleTransfer/knowsParts``.
    var knowsParts = false

    /// Reads the peers that keep copies for the cluster.
    package static func holders(in client: EtcdClient) async throws -> [Peer] {
        try await all(in: client).filter(\.isHolder)
    }

    /// Reads the holders, live or not. A worker may not read which nodes are up.
    package static func recordedHolders(in client: EtcdClient) async throws -> [Peer] {
        try await records(in: client).map { Peer($0, registration: 0) }.filter(\.isHolder)
    }

    /// Reads all peers from the store, in the order of their names.
    package static func all(in client: EtcdClient) async throws -> [Peer] {
        var rest = try await records(in: client)[...]
        var peers: [Peer] = []
        while !rest.isEmpty {
            // A transaction has at most 128 operations.
            let batch = rest.prefix(100)
            rest = rest.dropFirst(batch.count)
            let read = try await client.commit(Transaction().then(batch.map { .get(.key(Keys.alive($0.name))) }))
            for (index, node) in batch.enumerated() {
                guard let presence = read.get(index)?.first else { continue }
                peers.append(Peer(node, registration: presence.modRevision))
            }
        }
        return peers
    }

    /// Returns whether each of the peers is still registered as it was when it was read.
    package static func areUnchanged(_ peers: [Peer], in client: EtcdClient) async throws -> Bool {
        // A transaction has at most 128 compares.
        for start in stride(from: 0, to: peers.count, by: 100) {
            let compares = peers[start...].prefix(100).map { peer in
                Transaction.Compare.modRevision(.key(Keys.alive(peer.name)), .equal, peer.registration)
            }
            guard try await client.commit(.if(compares)).succeeded else { return false }
        }
        return true
    }

    private init(_ node: NodeRecord, registration: Int64) {
        name = node.name
        address = node.agentAddress
        self.registration = registration
        isHolder = node.features?.contains(BundleTransfer.holdsNoCopies) != true
        knowsParts = node.features?.contains(BundleTransfer.knowsParts) == true
    }

    private static func records(in client: EtcdClient) async throws -> [NodeRecord] {
        try await client.get(.prefix(Keys.nodes)).kvs.compactMap { try? NodeRecord(json: $0.value) }
            .filter { $0.has(.revisions) }
    }
}

extension [Peer] {
    /// Orders the peers by rendezvous hashing, so a node that comes or goes does not change the order of the others.
    /// The holders are first.
    package func ranked(for digest: String) -> [Peer] {
        let scored: [(score: [UInt8], peer: Peer)] = map { peer in
            let hash = SHA256()
            hash.add([UInt8]((digest + peer.name).utf8))
            return (hash.finish(), peer)
        }
        let ranking = scored.sorted { $0.score.lexicographicallyPrecedes($1.score) }.map(\.peer)
        return ranking.filter(\.isHolder) + ranking.filter { !$0.isHolder }
    }
}

import Bundles
import Digests
import EtcdClient
import LaunchModel

/// A live agent that can hold bundles.
package struct Peer: Hashable, Sendable {
    package var name: String
    package var address: String
    /// Changes when the agent registers again, perhaps with an empty disk.
    var registration: Int64

    /// Reads all peers from the store, in the order of their names.
    package static func all(in client: EtcdClient) async throws -> [Peer] {
        let records = try await client.get(.prefix(Keys.nodes)).kvs.compactMap { try? NodeRecord(json: $0.value) }
        var rest = records.filter { $0.has(.revisions) }[...]
        var peers: [Peer] = []
        while !rest.isEmpty {
            // A transaction has at most 128 operations.
            let batch = rest.prefix(100)
            rest = rest.dropFirst(batch.count)
            let read = try await client.commit(Transaction().then(batch.map { .get(.key(Keys.alive($0.name))) }))
            for (index, node) in batch.enumerated() {
                guard let presence = read.get(index)?.first else { continue }
                peers.append(Peer(name: node.name, address: node.agentAddress, registration: presence.modRevision))
            }
        }
        return peers
    }
}

extension [Peer] {
    /// Orders the peers by rendezvous hashing, so a node that comes or goes does not change the order of the others.
    package func ranked(for digest: String) -> [Peer] {
        let scored: [(score: [UInt8], peer: Peer)] = map { peer in
            let hash = SHA256()
            hash.add([UInt8]((digest + peer.name).utf8))
            return (hash.finish(), peer)
        }
        return scored.sorted { $0.score.lexicographicallyPrecedes($1.score) }.map(\.peer)
    }
}

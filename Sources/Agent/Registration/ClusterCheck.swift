import AgentCore
import EtcdClient
import LaunchModel
import LocalNode
import Logging

/// Checks that the store belongs to the same cluster as this node's runs and directories.
///
/// A store may have been emptied or replaced. An agent that trusted such a store would stop all of its runs.
struct ClusterCheck: Sendable {
    let client: EtcdClient
    let configuration: AgentConfiguration
    let data: DataDirectory
    let logger: Logger

    private var node: String { configuration.nodeName }

    /// Returns the store's cluster, after saving it on disk. If the node has data of another cluster, this waits until
    /// a person adopts the node.
    func cluster(for record: NodeRecord, _ keeper: LeaseKeeper) async throws -> ClusterNote {
        var told: String?
        while true {
            let read = try await client.commit(
                Transaction().then(
                    .get(.key(Keys.cluster)), .get(.key(Keys.adoption(node))), .get(.key(Keys.refusal(node))),
                    .get(.prefix(Keys.assignments(node)))))
            let stored = try read.get(0)?.first.map { try ClusterIdentity(json: $0.value) }
            let adoption = read.get(1)?.first
            let noted = try data.readCluster()
            if let stored, noted?.id == stored.id {
                // Both keys are obsolete, and a stale adoption would settle the next conflict without asking anybody.
                if adoption != nil || read.get(2)?.first != nil {
                    _ = try await client.commit(
                        Transaction().then(.delete(.key(Keys.adoption(node))), .delete(.key(Keys.refusal(node)))),
                        mayRepeat: true)
                }
                return noted ?? ClusterNote(id: stored.id)
            }
            if let doubt = adoption != nil ? nil : doubt(noted, stored, assigned: read.get(3)?.kvs ?? []) {
                if told != doubt {
                    told = doubt
                    try await refuse(doubt, noted, record, keeper)
                }
                try await waitForChange(after: read.header.revision, keeper)
                continue
            }
            guard let stored else {
                // The first agent names the cluster. The next read returns that name.
                let identity = ClusterIdentity(id: randomHexName(), since: .now)
                _ = try await client.commit(
                    Transaction.if(.isAbsent(Keys.cluster)).then(.put(Keys.cluster, identity.json)), mayRepeat: true)
                continue
            }
            logger.info("the node works for this cluster from now on", metadata: ["cluster": "\(stored.id)"])
            try data.write(ClusterNote(id: stored.id, first: noted?.first))
        }
    }

    /// Returns why the node must not join the store's cluster without a person's consent, or nil if it may.
    private func doubt(_ noted: ClusterNote?, _ stored: ClusterIdentity?, assigned: [KeyValue]) -> String? {
        let here = data.tokens()
        let volumes = VolumeStore(data: data).findAll().count
        // A node without data has nothing to lose, so it may join any cluster.
        guard !here.isEmpty || !data.movedAway().isEmpty || volumes > 0 else { return nil }
        let remedy =
            "nothing here is touched; check --agent-endpoints, or let the node work for that store: \"megam nodes adopt \(node)\""
        var count = here.count == 1 ? "1 instance" : "\(here.count) instances"
        if volumes > 0 { count += volumes == 1 ? " and 1 volume" : " and \(volumes) volumes" }
        if let noted {
            let other = stored.map { "is of cluster \($0.id)" } ?? "has no cluster's name: it is new, or was emptied"
            return "this node has \(count) of cluster \(noted.id), and the store \(other); \(remedy)"
        }
        // An earlier release saved no cluster ID. Trust the store only if it has an assignment that is used here.
        let isKnown = assigned.contains { kv in
            guard case .assignment(_, let instance) = StoreKey(key: kv.key) else { return false }
            return here[instance] == .some(kv.createRevision)
        }
        return isKnown ? nil : "this node has \(count), and the store has assigned none of them to it; \(remedy)"
    }

    private func refuse(
        _ reason: String, _ noted: ClusterNote?, _ record: NodeRecord, _ keeper: LeaseKeeper
    ) async throws {
        logger.error("the node is not registered: the store is another cluster's", metadata: ["reason": "\(reason)"])
        let refusal = NodeRefusal(ownCluster: noted?.id, reason: reason, address: record.agentAddress, since: .now)
        try await client.put(Keys.refusal(node), refusal.json, lease: keeper.lease)
    }

    /// Returns when a person has adopted this node, or the store's cluster identity has changed.
    private func waitForChange(after revision: Int64, _ keeper: LeaseKeeper) async throws {
        try await keeper.waitForChange(of: [Keys.adoption(node), Keys.cluster], after: revision, by: client)
        if let loss = keeper.loss { throw AgentError("the lease was lost while waiting: \(loss)") }
    }
}

import EtcdClient
import LaunchModel
import LocalNode
import Voters

extension Registrar {
    /// The key that keeps this node from registering.
    var retirementKey: String { RepairRecords.retirementKey(of: configuration.nodeName) }

    /// Returns at once unless a person has retired the node. Otherwise it ends the node's runs, says so in the store,
    /// and waits until a person takes the node back.
    func waitWhileRetired(_ record: NodeRecord, _ keeper: LeaseKeeper) async throws {
        var read = try await client.get(.key(retirementKey))
        guard read.first != nil else { return }
        let node = configuration.nodeName
        let reason = "it is retired; \"megam nodes adopt \(node)\" takes it back"
        logger.warning("the node is not registered", metadata: ["reason": "\(reason)"])
        tell(.retired)
        let refusal = NodeRefusal(ownCluster: nil, reason: reason, address: record.agentAddress, since: .now)
        try await client.put(Keys.refusal(node), refusal.json, lease: keeper.lease)
        while read.first != nil {
            try await keeper.waitForChange(of: [retirementKey], after: read.header.revision, by: client)
            read = try await client.get(.key(retirementKey))
        }
        try await client.delete(.key(Keys.refusal(node)))
    }
}

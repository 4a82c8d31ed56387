import EtcdClient
import LaunchModel
import Voters

/// How far the retirement of a machine has come.
public struct Retiring: Codable, Sendable {
    /// The stages of a retirement, in their order.
    public enum Stage: String, Codable, Sendable, CaseIterable {
        case draining
        /// The agent has not yet deleted the volumes that a person has ordered deleted.
        case deletingVolumes = "deleting-volumes"
        /// The machine is still a member of the store.
        case leavingStore = "leaving-store"
        /// Its agent is of a release that would register again, so a person must stop it.
        case awaitingAgent = "awaiting-agent"
        case retired
    }

    public var node: String
    public var stage: Stage
    /// The instances that are still on the node.
    public var instances: [InstanceID]
    /// The instances that cannot leave now.
    public var staying: [Draining.Stay]
    /// The volumes that stay on the machine's disk.
    public var abandonedVolumes: [String]
    public var store: VoterStatus
}

extension LaunchStore {
    /// Takes a machine's retirement as far as it can go without waiting. Call it again until the stage is `retired`.
    /// In a secure cluster the machine is then revoked.
    ///
    /// - Parameter abandonsVolumes: the person's word that unused volumes may stay behind on the machine.
    public func retire(node: String, abandonsVolumes: Bool) async throws -> Retiring {
        try await retire(node: node, abandonsVolumes: abandonsVolumes, while: [])
    }

    /// - Parameter conditions: each step needs them to hold, such as an engine's leadership.
    package func retire(node: String, abandonsVolumes: Bool, while conditions: [Transaction.Compare]) async throws
        -> Retiring
    {
        // A member that has not started has the empty name.
        guard !node.isEmpty else { throw OperationError(.invalid, "the node's name is empty; megam nodes lists them") }
        while true {
            let inventory = try await inventory(Inventory.clusterRanges)
            // The list is read last, so it has every member that the records name and that was not removed.
            let records = try await RepairRecords(client).read()
            let planner = RetirementPlanner(
                node: node, inventory: inventory, records: records, members: try await client.members(),
                abandonsVolumes: abandonsVolumes, isAdmitted: try await isAdmitted(node))
            if !conditions.isEmpty, try await !client.commit(.if(conditions), mayRepeat: true).succeeded {
                throw CancellationError()
            }
            switch try planner.nextStep() {
            case .drain: _ = try await drain(node)
            case .mark: try await markRetired(planner, conditions)
            case .dismiss: try await dismiss(planner)
            case .forget: try await forgetRetired(planner, conditions)
            case .report(let stage): return try await report(stage, planner)
            }
        }
    }

    /// Takes a retired machine back, also in the middle of its retirement. Returns false if it is not retired.
    func endRetirement(of node: String) async throws -> Bool {
        let key = RepairRecords.retirementKey(of: node)
        let keys = [key, RepairRecords.demotionKey(of: node), Keys.drain(node)]
        let end = Transaction.if(.exists(key)).then(keys.map { .delete(.key($0)) })
        return try await client.change(end).succeeded
    }

    /// Holds while the node has got no instance, no volume and no new record since the planner's read, and is drained.
    private func stillEmpty(_ planner: RetirementPlanner) -> Transaction {
        let node = planner.node
        let ranges: [KeyRange] = [.prefix(Keys.assignments(node)), .prefix(Keys.volumes(node)), .key(Keys.node(node))]
        let unchanged = Transaction.if(ranges.map { .modRevision($0, .less, planner.inventory.revision + 1) })
        return planner.inventory.nodes[node] == nil ? unchanged : unchanged.and([.exists(Keys.drain(node))])
    }

    private func markRetired(_ planner: RetirementPlanner, _ conditions: [Transaction.Compare]) async throws {
        let retirement = Exclusion(of: planner.member.map { HexID($0.id) }, in: planner.records.cluster, by: caller)
        let key = RepairRecords.retirementKey(of: planner.node)
        let mark = stillEmpty(planner).and(conditions).then(.put(key, try RepairRecords.encode(retirement)))
        _ = try await client.change(mark, mayRepeat: true)
    }

    private func dismiss(_ planner: RetirementPlanner) async throws {
        guard let member = planner.member else { return }
        do {
            try await RoleChanges(client).dismiss(member, among: planner.members)
        } catch let failure as RoleChanges.Failure {
            throw OperationError(
                .refused, "\(failure); then repeat this, or cancel it by megam nodes adopt \(planner.node)")
        }
    }

    /// Deleting its presence makes a living agent register again, and so find that it is retired.
    private func forgetRetired(_ planner: RetirementPlanner, _ conditions: [Transaction.Compare]) async throws {
        let node = planner.node
        let forget = stillEmpty(planner).and(conditions + [.exists(RepairRecords.retirementKey(of: node))])
            .then([Keys.alive(node), Keys.node(node), Keys.drain(node)].map { .delete(.key($0)) })
        _ = try await client.change(forget, mayRepeat: true)
    }

    private func report(_ stage: Retiring.Stage, _ planner: RetirementPlanner) async throws -> Retiring {
        var staying: [Draining.Stay] = []
        if stage == .draining { staying = try await foresee(drainOf: planner.node, planner.inventory).1 }
        if stage == .retired { try await RepairRecords(client).revokeOffers(of: planner.node) }
        // This comes last: the machine needs its identity to hand over its instances and its voter's place, and the caller
        // may run on it.
        if stage == .retired, planner.isAdmitted { try await revoke(planner.node) }
        return Retiring(
            node: planner.node, stage: stage, instances: planner.instances, staying: staying,
            abandonedVolumes: planner.volumes.map(\.directory),
            store: VoterStatus(planner.records, members: planner.members))
    }
}

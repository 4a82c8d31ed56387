import EtcdClient
import Foundation
import LaunchModel
import Scheduler
import Voters

/// Decides the next step of a retirement from what the store says. It does no I/O and remembers nothing, so an
/// interrupted retirement goes on where it was.
struct RetirementPlanner {
    enum Step: Equatable {
        case drain
        /// Records the retirement. From then on the agent does not register, and the proxy does not offer itself.
        case mark
        /// Removes the member without a successor.
        case dismiss
        case forget
        /// Nothing can be done now, or nothing is left to do.
        case report(Retiring.Stage)
    }

    let node: String
    let inventory: Inventory
    let records: RepairRecords.Contents
    let members: [ClusterMember]
    let abandonsVolumes: Bool
    /// Whether the authority of a secure cluster has a record of the machine. It may have no other.
    var isAdmitted = false

    var member: ClusterMember? { members.first { $0.name == node } }

    /// The volumes that would stay on the machine.
    var volumes: [NodeData] { inventory.volumeRows.filter { $0.node == node && $0.state != .deleting } }

    /// The instances that are assigned to the node and have not ended, or that its agent is still stopping.
    var instances: [InstanceID] {
        let dryRun = inventory.dryRun
        let held = inventory.assignments.keys.filter { slot in
            slot.node == node
                && dryRun.assignedInstances(of: slot.instance).contains { $0.node == node && !$0.hasEnded }
        }
        let stopping = inventory.reports.keys.filter { isUp && $0.node == node && inventory.assignments[$0] == nil }
        return Set((held + stopping).map(\.instance)).sorted()
    }

    private var isUp: Bool { inventory.presences[node] != nil }

    /// Whether a proxy could take the voter's place. A proxy that is already a learner may be about to take it.
    private var hasSuccessor: Bool {
        records.standbys.contains { standby in
            !records.exclusions.bars(standby) && !members.contains { !$0.isLearner && $0.name == standby.name }
        }
    }

    func nextStep() throws(OperationError) -> Step {
        let record = inventory.nodes[node]?.value
        let retirement = records.exclusions.retired[node]
        let isProxy = records.standbys.contains { $0.name == node } || records.exclusions.demoted[node] != nil
        if member == nil, !isProxy, retirement == nil, !isAdmitted { try inventory.requireNode(node) }
        if record != nil || retirement == nil { try checkVolumes() }
        if member?.isLearner == false, members.count(where: { !$0.isLearner }) == 1, !hasSuccessor {
            throw OperationError(
                .refused,
                "\(node) is the store's last voter, and no proxy can take its place; start another gulpd first",
                cause: .init(.protected, .node, node))
        }

        if record != nil, inventory.drains[node] == nil { return .drain }
        guard instances.isEmpty else { return .report(.draining) }
        if isUp, inventory.volumeRows.contains(where: { $0.node == node && $0.state == .deleting }) {
            return .report(.deletingVolumes)
        }
        guard let retirement, member == nil || retirement.member?.rawValue == member?.id else { return .mark }
        if let member {
            // The leader chooses the successor, and knows whether one is wanted.
            let isLeftToLeader = hasSuccessor || records.repair?.member.rawValue == member.id
            return isLeftToLeader && !member.isLearner ? .report(.leavingStore) : .dismiss
        }
        if records.repair?.successor?.name == node { return .report(.leavingStore) }
        return record == nil ? .report(.retired) : .forget
    }

    private func checkVolumes() throws(OperationError) {
        let tied = inventory.assignments.filter { $0.key.node == node && $0.value.value.component.hasVolumes }
        if let instance = tied.keys.map(\.instance).min() {
            throw OperationError(
                .refused,
                "\(instance) has volumes on \(node); first run megam move \(instance) --with-data, or megam destroy \(instance.assembly). "
                    + "If the machine is lost, megam why \(instance.assembly) has the next step",
                cause: .init(.inUse, .instance, "\(instance)"))
        }
        guard !abandonsVolumes, !volumes.isEmpty else { return }
        throw OperationError(
            .refused,
            "\(node) keeps the volumes \(volumes.map(\.directory).joined(separator: ", ")); delete them by "
                + "megam volumes rm, or leave them on its disk by --abandon-volumes",
            cause: .init(.inUse, .volume, volumes.first?.directory))
    }
}

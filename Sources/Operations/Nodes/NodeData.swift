import EtcdClient
import LaunchModel

/// A volume, or the working directory that an instance has left on a node.
public struct NodeData: Codable, Sendable {
    public enum Kind: String, Codable, Sendable, CaseIterable { case volume, directory }

    public enum State: String, Codable, Sendable, CaseIterable {
        /// An instance has the volume, even if it is stopped or its node is lost.
        case inUse = "in-use"
        case kept
        /// A person has ordered its deletion, and its node has not carried that out yet.
        case deleting
        /// It is of another cluster than the store, or a worker has it of an instance that was never assigned there.
        case foreign
        /// The node's disk has lost the volume. Its instance waits until it is back or a person deletes it.
        case missing
    }

    public var kind: Kind
    /// `INSTANCE:VOLUME` or `INSTANCE@TOKEN`.
    public var directory: String
    public var instance: InstanceID
    public var node: String
    public var bytes: Int64?
    public var since: Timestamp
    /// When the agent deletes a directory that an update or a scale-down has left.
    public var until: Timestamp?
    public var state: State
}

extension Inventory {
    static let dataRanges: [KeyRange] =
        [Keys.volumes, Keys.kept, Keys.agents, Keys.reports].map { .prefix($0) } + [.key(Keys.cluster)]

    /// The volumes, then the kept directories.
    public var data: [NodeData] { volumeRows + directoryRows }

    package var volumeRows: [NodeData] {
        volumes.sorted { $0.key < $1.key }.flatMap { node, volumes in
            volumes.sorted { $0.key < $1.key }.map { id, volume in
                NodeData(
                    kind: .volume, directory: "\(id)", instance: id.instance, node: node, bytes: volume.bytes,
                    since: volume.since,
                    state: state(of: id, volume, on: node))
            }
        }
    }

    var directoryRows: [NodeData] {
        kept.sorted { $0.key < $1.key }.flatMap { node, directories in
            directories.sorted { $0.key < $1.key }.map { id, directory in
                let orders = deletions[node] ?? []
                let isForeign =
                    (directory.cluster != nil && directory.cluster != cluster?.id)
                    || foreignKeys.contains(Keys.kept(node, id))
                let isOrdered =
                    orders.contains(.directory(id)) || (!isForeign && orders.contains(.assembly(id.instance.assembly)))
                return NodeData(
                    kind: .directory, directory: "\(id)", instance: id.instance, node: node, bytes: directory.bytes,
                    since: directory.since, until: directory.until,
                    state: isOrdered ? .deleting : isForeign ? .foreign : .kept)
            }
        }
    }

    /// Whether a person has ordered the volume's deletion.
    func isDoomed(_ volume: VolumeRecord.ID, on node: String) -> Bool {
        deletions[node]?.isDisjoint(with: [.volume(volume), .volumes(assembly: volume.instance.assembly)]) == false
    }

    private func state(of id: VolumeRecord.ID, _ volume: VolumeRecord, on node: String) -> NodeData.State {
        if volume.isMissing != true, isInUse(id, on: node) { return .inUse }
        if foreignKeys.contains(Keys.volume(node, id)), !isDoomed(id, on: node) { return .foreign }
        return isDoomed(id, on: node) ? .deleting : volume.isMissing == true ? .missing : .kept
    }

    /// Returns the first instance whose assignment mounts a volume, on this node or on any.
    func user(of volume: VolumeRecord.ID, on node: String? = nil) -> InstanceID? {
        assignments.lazy.filter { slot, stored in
            slot.instance.assembly == volume.instance.assembly && slot.node == node ?? slot.node
                && stored.value.component.volumeIDs(of: slot.instance).contains(volume)
        }.map(\.key.instance).min()
    }

    private func isInUse(_ volume: VolumeRecord.ID, on node: String) -> Bool {
        let slot = Slot(instance: volume.instance, node: node)
        let assignment = assignments[slot]?.value
        if assignment?.component.volumeIDs(of: volume.instance).contains(volume) == true { return true }
        if volumes[node]?[volume]?.user != nil, user(of: volume, on: node) != nil { return true }
        // A run that has not ended yet may still have a volume that its assignment has lost.
        guard let report = reports[slot], report.state == .running || report.state == .starting else { return false }
        return assignment == nil || assignment?.revision ?? 1 != report.revision ?? 1
    }
}

extension LaunchStore {
    /// Lists the volumes, then the kept directories.
    public func data() async throws -> [NodeData] {
        try await inventory(Inventory.dataRanges).data
    }
}

import CloudModel
import LaunchModel
import Release

/// Foresees the node of a pool's next machine.
///
/// Each fact comes from the pool's own newest node, or else from another pool that shares the fact's origin: the size gives
/// the capacity, and the image with the boot script gives the features. Only the rest is assumed.
struct ExpectedNode {
    /// It lacks the machine's name, zone and labels.
    private(set) var record: NodeRecord
    /// The machines that have shown the features, and the full disk.
    private var featureWitness: String?
    private var diskWitness: String?

    /// The firmware and the kernel keep part of the memory that a cloud names. Karpenter allows the same 7.5 % for EC2.
    private static let overheadPerMille: Int64 = 75

    init(of pool: Pool, in clouds: CloudView) {
        let template = pool.template
        let shapes = Self.shapes(for: pool, in: clouds)
        record = NodeRecord(name: "", address: "", agentAddress: "", capacity: pool.capacity, version: "")

        let ofSize = shapes.filter { $0.template.size == template.size }
        let ofImage = shapes.filter { $0.template.image == template.image }
        record.capacity.memoryBytes -= record.capacity.memoryBytes / 1_000 * Self.overheadPerMille
        record.capacity = ofSize.first?.capacity ?? record.capacity
        record.architecture = pool.architecture ?? (ofSize + ofImage).compactMap(\.architecture).first
        record.onlyUser = ofImage.first?.onlyUser
        if template.labels[NodeRecord.doorLabel] == "true" { record.doorPorts = MachineRequest.webPorts }

        // Another release's boot script installed other packages, so its machines say nothing about these.
        let current = ofImage.filter { $0.release == Release.version }
        let everything = Feature.allCases.map(\.rawValue) + Capability.names(of: .agent)
        record.features = current.isEmpty ? everything : current.first?.features
        featureWitness = current.first?.machine
        let ofDisk = current.first { $0.template == template }
        record.fullDisk = ofDisk?.fullDisk
        diskWitness = ofDisk?.machine
    }

    /// Returns the machine that has shown an obstacle, if a later machine might not have it.
    func witness(of obstacle: Cause?) -> String? {
        switch obstacle?.kind {
        case .noContainerEngine, .servesNoNames, .enforcesNoLimits: featureWitness
        case .diskFull: diskWitness
        default: nil
        }
    }

    /// Returns the pool's own shape, and then the others of its cloud, the newest first.
    private static func shapes(for pool: Pool, in clouds: CloudView) -> [NodeShape] {
        // Another pool's shape counts only while its machine exists, so that an old fault does not block every pool.
        let others: [(shape: NodeShape, machine: PoolMachine)] = clouds.statuses.compactMap { name, status in
            guard name != pool.name, let shape = status.node, let machine = clouds.machines[shape.machine ?? ""],
                machine.cloud == pool.cloud
            else { return nil }
            return (shape, machine)
        }
        let sorted = others.sorted { ($0.machine.created, $0.machine.name) > ($1.machine.created, $1.machine.name) }
        return [clouds.statuses[pool.name]?.node].compactMap(\.self) + sorted.map(\.shape)
    }
}

extension CloudView {
    /// The node that each pool would make in each of its zones. It has no name.
    package var expectedNodes: [(record: NodeRecord, mayVote: Bool)] {
        var nodes: [(record: NodeRecord, mayVote: Bool)] = []
        for pool in pools.values where pool.maximum > 0 {
            var record = ExpectedNode(of: pool, in: self).record
            record.labels = pool.template.labels
            record.labels[NodeRecord.poolLabel] = pool.name
            let zones: [String?] = pool.zones.isEmpty ? [nil] : pool.zones
            for zone in zones {
                record.zone = zone ?? pool.template.labels["zone"]
                record.labels["zone"] = record.zone
                nodes.append((record: record, mayVote: pool.template.mayVote))
            }
        }
        return nodes
    }
}

extension ComponentSpecification {
    /// The first field that names something which a person must have put on the node.
    var fieldNeedingPreparedNode: String? {
        if let container, container.imageBuild == nil, container.pull == .never || ImageName(container.image).isLocal {
            return "components.\(name).image"
        }
        return secrets?.first { $0.source == .file }.map { "components.\(name).secrets.\($0.variable)" }
    }
}

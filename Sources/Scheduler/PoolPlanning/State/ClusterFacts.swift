import LaunchModel
import Scheduler

/// The facts about a cluster's nodes and voters that decide whether a machine may go.
package struct ClusterFacts: Sendable {
    package struct Node: Sendable {
        /// Nil before its agent has registered, and after its retirement.
        package var record: NodeRecord?
        package var isAlive = false
        /// The first of its instances that have not ended.
        package var instance: InstanceID?
        /// The first instance that is assigned to it with volumes, even if the agent has not made them yet.
        package var instanceWithVolumes: InstanceID?
        /// Each is `INSTANCE:VOLUME`.
        package var volumes: Set<String> = []
        /// The assemblies whose backups go to it.
        package var backups: Set<String> = []

        package init() {}
    }

    /// The store's voters, by their names.
    package struct VoterSlots: Sendable {
        /// Learners count too, since they are about to vote.
        package var members: Set<String>
        package var idleProxies: Set<String>
        package var wanted: Int
        package var isRepairing: Bool

        package init(members: Set<String>, idleProxies: Set<String>, wanted: Int, isRepairing: Bool) {
            self.members = members
            self.idleProxies = idleProxies
            self.wanted = wanted
            self.isRepairing = isRepairing
        }
    }

    package var nodes: [String: Node] = [:]
    /// The engine moves nothing, because too many nodes seem dead.
    package var isBraked = false
    /// The reservations that the assemblies' specifications have.
    package var reservations: Set<Reservation> = []

    package init() {}

    package init(_ view: ClusterView) {
        isBraked = view.status?.value?.brake != nil
        for (name, stored) in view.nodes {
            nodes[name, default: Node()].record = stored.value.map { view.admissions.checked($0, of: name) }
        }
        for name in view.alive.keys { nodes[name, default: Node()].isAlive = true }
        // A trial copy keeps no machine. The machine's drain ends its trial.
        for (name, assembly) in view.assemblies where assembly.mark(asCopy: name) == nil { add(assembly) }
    }

    private mutating func add(_ assembly: AssemblyView) {
        // Volumes count as the nodes report them, also those that the authority cannot confirm after a restore.
        for (id, holders) in assembly.volumes {
            for (node, stored) in holders {
                nodes[node, default: Node()].volumes.insert(id.description)
                guard let holder = stored.value?.backupHolder else { continue }
                nodes[holder, default: Node()].backups.insert(id.instance.assembly)
            }
        }
        for (instance, stored) in assembly.assignments {
            let assignedInstances = assembly.assignedInstances(of: instance)
            for name in stored.keys {
                // An assignment that cannot be read may run, and may have volumes.
                let assigned = assignedInstances.first { $0.node == name }
                var node = nodes[name] ?? Node()
                if assigned?.hasEnded != true { node.instance = min(node.instance ?? instance, instance) }
                if assigned?.component.hasVolumes != false {
                    node.instanceWithVolumes = min(node.instanceWithVolumes ?? instance, instance)
                }
                nodes[name] = node
            }
        }
        guard let stored = assembly.specification?.value, assembly.wanted?.value?.state != .destroyed else { return }
        // The backups matter most when the volumes are lost, and their records with them.
        for holder in stored.components.compactMap(\.backup?.holder) {
            nodes[holder, default: Node()].backups.insert(stored.name)
        }
        guard stored.components.contains(where: { $0.requirements.machine != nil }), stored.complaint() == nil
        else { return }
        for component in stored.steered(by: assembly.currentSteering).withOpenRuns(of: assembly.currentRecord)
            .components
        {
            for index in 0..<max(0, component.count) {
                let instance = InstanceID(assembly: stored.name, component: component.name, index: index)
                if let reservation = Reservation(of: instance, component) { reservations.insert(reservation) }
            }
        }
    }

    subscript(name: String) -> Node { nodes[name] ?? Node() }
}

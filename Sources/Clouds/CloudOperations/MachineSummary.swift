import CloudModel
import LaunchModel
import Operations

/// A machine as people see it.
package struct MachineSummary: Codable, Sendable {
    package var machine: PoolMachine
    /// Why it exists.
    package var reason: String
    /// Why it stays, goes or has failed, with the next step; nil if all is as wanted.
    package var note: String?
    /// Whether its agent is registered.
    package var up: Bool
    package var instances: [InstanceID]
    /// The volumes that its deletion would lose, as `INSTANCE:VOLUME`.
    package var volumes: [String]
    /// The assemblies whose backups its deletion would lose; nil if there are none.
    package var backups: [String]?
    /// The consequences of its deletion, for the question before it.
    package var losses: [String] = []
    /// An order that the engine has not carried out yet.
    package var order: MachineOrder?

    /// Lists the machines by name.
    package static func all(in inventory: Inventory) -> [MachineSummary] {
        let volumes = Dictionary(grouping: inventory.volumeRows.filter { $0.state != .deleting }, by: \.node)
        let slots = Dictionary(grouping: inventory.assignments.keys, by: \.node)
        let backups = assembliesByBackupHolder(in: inventory)
        return inventory.cloud.machines.sorted { $0.key < $1.key }.map { name, machine in
            var summary = MachineSummary(
                machine: machine, reason: machine.purpose.description, up: inventory.presences[name] != nil,
                instances: slots[name]?.map(\.instance).sorted() ?? [], volumes: volumes[name]?.map(\.directory) ?? [],
                backups: backups[name]?.sorted(), order: inventory.cloud.orders[name])
            summary.note = summary.explanation
            summary.losses = summary.consequencesOfDeletion
            return summary
        }
    }

    private static func assembliesByBackupHolder(in inventory: Inventory) -> [String: Set<String>] {
        var assemblies: [String: Set<String>] = [:]
        for (slot, assignment) in inventory.assignments {
            guard let holder = assignment.value.component.backup?.holder else { continue }
            assemblies[holder, default: []].insert(slot.instance.assembly)
        }
        for (id, volume) in inventory.volumes.values.joined() {
            if let holder = volume.backupHolder { assemblies[holder, default: []].insert(id.instance.assembly) }
        }
        return assemblies
    }

    private var consequencesOfDeletion: [String] {
        var lines = ["\(machine.name) will be deleted with its disk."]
        if !instances.isEmpty { lines.append("These instances must move: \(some(instances.map(\.description))).") }
        if !volumes.isEmpty { lines.append("These volumes will be lost: \(volumes.joined(separator: ", ")).") }
        if let backups { lines.append("The backups of \(backups.joined(separator: ", ")) will be lost.") }
        if machine.holdsAccounts {
            lines.append("It founded the cluster, so the gateway's database of people and keys may be on it.")
        }
        if machine.state == .unclaimed || machine.isUnverified == true {
            lines.append(
                "It may have volumes that the store does not know, as after a restore. Look at its disk first.")
        }
        return lines
    }

    private var explanation: String? {
        let wish = order.map { "\($0.caller ?? "an admin") has ordered to \($0.kind.rawValue) it" }
        let going = wish ?? (machine.failure == nil ? machine.leaving?.sentence : nil)
        let parts = [machine.failure?.description, going, machine.reason?.description].compactMap(\.self)
        return parts.isEmpty ? nil : parts.joined(separator: "; ")
    }
}

extension MachineSummary {
    package init(_ name: String, in inventory: Inventory) throws {
        var narrowed = inventory
        narrowed.cloud.machines = [name: try inventory.cloud.requireMachine(name)]
        self = Self.all(in: narrowed)[0]
    }
}

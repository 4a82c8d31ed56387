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
    /// The consequences of its deletion, for the question before it.
    package var losses: [String] = []
    /// An order that the engine has not carried out yet.
    package var order: MachineOrder?

    /// Lists the machines by name.
    package static func all(in inventory: Inventory) -> [MachineSummary] {
        let volumes = Dictionary(grouping: inventory.volumeRows.filter { $0.state != .deleting }, by: \.node)
        let slots = Dictionary(grouping: inventory.assignments.keys, by: \.node)
        return inventory.cloud.machines.sorted { $0.key < $1.key }.map { name, machine in
            var summary = MachineSummary(
                machine: machine, reason: machine.purpose.wording, up: inventory.presences[name] != nil,
                instances: slots[name]?.map(\.instance).sorted() ?? [], volumes: volumes[name]?.map(\.directory) ?? [],
                order: inventory.cloud.orders[name])
            summary.note = summary.explanation(in: inventory.cloud)
            summary.losses = summary.consequencesOfDeletion
            return summary
        }
    }

    private var consequencesOfDeletion: [String] {
        var lines = ["\(machine.name) will be deleted with its disk."]
        if !instances.isEmpty { lines.append("These instances must move: \(some(instances.map(\.description))).") }
        if !volumes.isEmpty { lines.append("These volumes will be lost: \(volumes.joined(separator: ", ")).") }
        if machine.purpose.kind == .founder {
            lines.append("It founded the cluster, so the gateway's database of people and keys may be on it.")
        }
        if machine.state == .unclaimed { lines.append("The store may not know all volumes that it has.") }
        return lines
    }

    private func explanation(in records: CloudRecords) -> String? {
        let name = machine.name
        if machine.state == .unclaimed, order == nil {
            return "the engine leaves it alone; megam machines adopt \(name) keeps it, and megam machines rm deletes it"
        }
        let going = machine.state == .deleting ? nil : wishToGo(in: records)
        let blocked = going.flatMap { _ in blocker }
        let parts = [machine.failure.map { "it \($0.wording)" }, going, blocked].compactMap(\.self)
        return parts.isEmpty ? nil : parts.joined(separator: "; ")
    }

    private func wishToGo(in records: CloudRecords) -> String? {
        if let order { return "\(order.caller ?? "an admin") has ordered to \(order.kind.rawValue) it" }
        if machine.failure != nil { return "it is to be replaced" }
        guard let pool = records.pools[machine.pool] else { return "its pool was removed" }
        return switch machine.leaving {
        case .idle: "it was idle"
        case .surplus: "its pool has too many machines"
        case .ordered: "an admin has ordered to delete it"
        case .failed: "it is to be replaced"
        case .outdated, nil: machine.template == pool.template ? nil : "it differs from its pool's template"
        }
    }

    private var blocker: String? {
        guard order?.kind != .adopt else { return nil }
        let kept = volumes.filter { order?.lostVolumes.contains($0) != true }
        if !kept.isEmpty {
            return "it stays for the volumes \(some(kept)); megam machines rm \(machine.name) --volumes gives them up"
        }
        if machine.purpose.kind == .founder, order == nil {
            return "it stays for the gateway's database; only megam machines rm deletes it"
        }
        guard machine.state == .draining, !instances.isEmpty else { return nil }
        return "it waits for \(some(instances.map(\.description))) to move; megam why says what keeps them"
    }
}

extension MachineSummary {
    package init(_ name: String, in inventory: Inventory) throws {
        var narrowed = inventory
        narrowed.cloud.machines = [name: try inventory.cloud.requireMachine(name)]
        self = Self.all(in: narrowed)[0]
    }
}

extension PoolMachine.Purpose {
    fileprivate var wording: String {
        switch kind {
        case .founder: "it founded the cluster"
        case .minimum: "the pool's minimum"
        case .demand: "\(subject ?? "an instance") waited for capacity"
        case .replacement: "it replaces \(subject ?? "another")"
        case .reserved: "reserved for \(subject ?? "an instance")"
        case .found: "found in the cloud without a record"
        }
    }
}

extension MachineFailure {
    /// The rest of a sentence about the machine.
    var wording: String {
        let finding =
            switch kind {
            case .refused: "was not made"
            case .neverJoined: "did not join in time; read its console, and see that it can reach the cluster"
            case .died: "has stopped or vanished at the cloud"
            case .lost: "runs at the cloud, but its node is lost"
            }
        return finding + (error.map { ": \($0)" } ?? "")
    }
}

// This folder has the operations that read or replace the content of volumes.
//
// A restore, an import and a move with data are one kind of order: a `MoveOrder` with a `VolumeSeed`. The engine ends the
// run and makes a new assignment, and its agent fills the volumes before the next run. The list of backups comes from the
// volumes' records in the store, so it outlasts their node. megam and the gateway share this code.

import AgentClient
import EtcdClient
import LaunchModel

/// A volume's record with its node.
struct PlacedVolume {
    var node: String
    var record: VolumeRecord
    var state: NodeData.State
}

extension Inventory {
    /// Returns the nodes that have a volume, the one with the newest data first.
    func places(of id: VolumeRecord.ID) -> [PlacedVolume] {
        let rows = volumeRows.filter { $0.directory == "\(id)" && $0.state != .foreign }
        return rows.compactMap { row in
            volumes[row.node]?[id].map { PlacedVolume(node: row.node, record: $0, state: row.state) }
        }.sorted { $0.record.token > $1.record.token }
    }

    /// Returns the node of an instance's newest assignment.
    func node(of instance: InstanceID) -> String? {
        assignments.filter { $0.key.instance == instance }.max { $0.value.createRevision < $1.value.createRevision }?
            .key.node
    }

    func requireUp(_ node: String, with what: String) throws(OperationError) {
        guard presences[node] == nil else { return }
        throw OperationError(.refused, "\(what) is on \(node), which is down", cause: .init(.conflict, .node, node))
    }
}

extension LaunchStore {
    static let volumeRanges: [KeyRange] = [Keys.volumes, Keys.agents, Keys.reports, Keys.drains].map { .prefix($0) }

    /// Calls a node's agent, and turns its failures into ``OperationError``s.
    func withAgent<Value>(of node: String, _ body: (VolumeLink) async throws -> Value) async throws -> Value {
        do { return try await VolumeLink.open(.control, on: node, as: client, body) } catch let error
            as VolumeLink.Failure
        {
            throw OperationError(error.code == .notFound ? .notFound : .refused, error.description)
        }
    }

    /// Reads an instance's component, and the records of all nodes' assignments and volumes.
    func component(of instance: InstanceID, with ranges: [KeyRange] = []) async throws -> (
        ComponentSpecification, Assembly, Inventory
    ) {
        let (assembly, inventory) = try await read(instance.assembly, with: Self.volumeRanges + ranges)
        let component = try assembly.steered.requireComponent(instance.component)
        guard instance.index < component.count else {
            throw OperationError(
                .notFound, "there is no \(instance); megam show \(assembly.name) lists the instances",
                cause: .init(.notFound, .instance, "\(instance)"))
        }
        guard component.hasVolumes else {
            throw OperationError(.refused, "\(instance) has no volumes", cause: .init(.notFound, .volume))
        }
        return (component, assembly, inventory)
    }

    /// Moves an instance, and copies its volumes while no run is alive. The originals stay on their node.
    public func moveWithData(_ instance: InstanceID, to node: String?) async throws -> Moving {
        try await moveWithData(instance, to: node, mayWait: true)
    }

    /// - Parameter mayWait: if no node fits, the order waits for a pool to make one.
    package func moveWithData(_ instance: InstanceID, to node: String?, mayWait: Bool) async throws -> Moving {
        try OperationError.refuseCopy(instance.assembly)
        if try await assembly(instance.assembly).specification.component(instance.component)?.hasVolumes != true {
            return try await move(instance, to: node)
        }
        let (_, assembly, _) = try await component(of: instance)
        guard assembly.wanted?.state != .stopped else {
            throw OperationError(.refused, "\(assembly.name) is stopped, so nothing would be copied; start it first")
        }
        return try await reseed(instance, to: node, mayStay: false, deferral: mayWait ? .init(restores: false) : nil) {
            inventory, target, members in
            var sources: [VolumeRecord.ID: VolumeSeed.Source] = [:]
            for id in Set(members.flatMap(\.volumeIDs)).sorted() {
                guard let place = inventory.places(of: id).first(where: { $0.state != .deleting }),
                    case let origin = place.node, origin != target
                else { continue }
                try inventory.requireUp(origin, with: "\(id)")
                try await withAgent(of: origin) { _ = try await $0.send(VolumeCall(.lend, id, name: target)) }
                sources[id] = .init(volume: id.name, node: origin)
                // Only the original of a drain with data may be deleted later.
                if inventory.drains[origin]?.withData == true { sources[id]?.token = place.record.token }
            }
            let note = sources.values.compactMap(\.node).min().map {
                "\(instance) is down while its volumes are copied; they also stay on \($0) until megam volumes rm"
            }
            return ({ VolumeSeed($0.volumeIDs.compactMap { sources[$0] }) }, note.map { [$0] } ?? [])
        }
    }

    /// Gives up a restore, an import or a move that has not filled the volumes yet.
    public func cancelSeed(of instance: InstanceID) async throws -> Moving {
        try OperationError.refuseCopy(instance.assembly)
        if let cancelled = try await cancelWaitingOrder(of: instance) { return cancelled }
        let (component, assembly, inventory) = try await component(of: instance)
        let places = component.volumeIDs(of: instance).flatMap(inventory.places)
        let newest = places.filter { $0.state != .deleting }.max { $0.record.token < $1.record.token }
        let isAssigned = inventory.assignments.contains { $0.key.instance == instance && $0.value.value.seed != nil }
        let order = assembly.wanted?.moves?["\(instance)"]
        guard isAssigned || (order?.seed != nil && newest?.record.token ?? 0 <= order?.groupSince ?? order?.token ?? 0)
        else {
            throw OperationError(
                .refused,
                "no restore, import or move of \(instance) is under way; megam backups restore \(instance) --undo takes a finished one back",
                cause: .init(.conflict, .instance, "\(instance)"))
        }
        if let node = newest?.node, try await client.get(.key(Keys.node(node))).first == nil {
            throw OperationError(
                .refused,
                "the data of \(instance) was on \(node), which is gone; megam move \(instance) --without-data starts it empty",
                cause: .init(.conflict, .instance, "\(instance)"))
        }
        return try await reseed(instance, to: newest?.node, mayStay: true) { _, _, _ in ({ _ in VolumeSeed([]) }, []) }
    }
}

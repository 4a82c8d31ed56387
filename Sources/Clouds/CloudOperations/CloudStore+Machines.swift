import CloudModel
import EtcdClient
import LaunchModel
import Operations
import PoolPlanning

extension CloudStore {
    /// Reads the machines, and whatever their nodes hold.
    func fleet() async throws -> Inventory {
        let prefixes = [Keys.nodes, Keys.agents, Keys.reports, Keys.volumes, Keys.drains]
        return try await store.inventory(CloudView.ranges + prefixes.map { .prefix($0) })
    }

    package func machines() async throws -> [MachineSummary] { MachineSummary.all(in: try await fleet()) }

    package func machine(_ name: String) async throws -> MachineSummary { try MachineSummary(name, in: await fleet()) }

    package func removeMachine(_ name: String, losing volumes: [String]) async throws -> MachineSummary {
        let inventory = try await fleet()
        let summary = try MachineSummary(name, in: inventory)
        let tied = inventory.assignments.filter { $0.key.node == name && $0.value.value.component.hasVolumes }
        if let instance = tied.keys.map(\.instance).min() {
            throw OperationError(
                .refused,
                "\(instance) has volumes on \(name); first run megam move \(instance) --with-data, "
                    + "or megam destroy \(instance.assembly). If the machine is lost, megam why \(instance.assembly) has the next step",
                cause: .init(.inUse, .instance, "\(instance)"))
        }
        let kept = summary.volumes.filter { !volumes.contains($0) }
        guard kept.isEmpty else {
            throw OperationError(
                .refused,
                "\(name) has the volumes \(some(kept)), which would be lost; save their data, then add --volumes",
                cause: .init(.inUse, .volume, kept.first))
        }
        return try await give(MachineOrder(.delete, lostVolumes: summary.volumes, caller: store.caller), to: name)
    }

    package func adoptMachine(_ name: String) async throws -> MachineSummary {
        let records = try await store.inventory(CloudView.ranges).cloud
        let machine = try records.requireMachine(name)
        guard machine.state == .unclaimed else {
            throw OperationError(
                .refused, "\(name) is \(machine.state.rawValue), and only an unclaimed machine can be adopted",
                cause: .init(.conflict, .machine, name))
        }
        // The engine would delete a machine without a pool.
        guard records.pools[machine.pool]?.cloud == machine.cloud else {
            throw OperationError(
                .refused,
                "\(name) was made for the pool \"\(machine.pool)\" in \(machine.cloud); megam pools set makes it again",
                cause: .init(.conflict, .pool, machine.pool))
        }
        return try await give(MachineOrder(.adopt, caller: store.caller), to: name)
    }

    private func give(_ order: MachineOrder, to name: String) async throws -> MachineSummary {
        var inventory = try await fleet()
        inventory.cloud.orders[name] = order
        let summary = try MachineSummary(name, in: inventory)
        let write = Transaction.if(.exists(CloudKeys.machine(name))).then(.put(CloudKeys.order(name), order.json))
        guard try await client.change(write, mayRepeat: true).succeeded else {
            throw OperationError(.notFound, "\(name) is gone", cause: .init(.notFound, .machine, name))
        }
        return summary
    }
}

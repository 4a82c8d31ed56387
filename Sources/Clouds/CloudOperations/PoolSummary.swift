import CloudModel
import LaunchModel
import Operations
import PoolPlanning

/// A pool as people see it.
package struct PoolSummary: Codable, Sendable {
    package var pool: Pool
    /// The number of its machines in each state.
    package var counts: [String: Int]
    package var status: PoolStatus
    /// Why the pool is not as wanted, with the next step.
    package var problem: String?
    /// A sentence for each of the status's failures.
    package var failures: [String]

    init(_ pool: Pool, in records: CloudView) {
        self.pool = pool
        counts = records.machines.values.reduce(into: [:]) { counts, machine in
            if machine.pool == pool.name { counts[machine.state.rawValue, default: 0] += 1 }
        }
        status = records.statuses[pool.name] ?? PoolStatus()
        failures = status.failures.map(\.description)
        problem = status.reason(of: pool)?.description
    }

    /// Lists the pools by name.
    package static func all(in records: CloudView) -> [PoolSummary] {
        records.pools.sorted { $0.key < $1.key }.map { PoolSummary($0.value, in: records) }
    }
}

/// A pool with its machines.
package struct PoolDetail: Codable, Sendable {
    package var summary: PoolSummary
    package var machines: [MachineSummary]
    /// The fate of each machine if the pool is removed.
    package var effects: [String]

    package init(_ name: String, in inventory: Inventory) throws {
        summary = PoolSummary(try inventory.cloud.requirePool(name), in: inventory.cloud)
        machines = MachineSummary.all(in: inventory).filter { $0.machine.pool == name }
        effects = machines.map(\.fateWithoutPool)
    }
}

extension MachineSummary {
    fileprivate var fateWithoutPool: String {
        let name = machine.name
        if !volumes.isEmpty { return "\(name) stays, because it has the volumes \(some(volumes))" }
        if let backups { return "\(name) stays, because it keeps the backups of \(some(backups))" }
        if machine.holdsAccounts || machine.state == .unclaimed || machine.isUnverified == true {
            return "\(name) stays until megam machines rm deletes it"
        }
        let load = instances.isEmpty ? "" : "; \(some(instances.map(\.description))) must move"
        let unless = machine.template.mayVote ? ", unless the store needs its vote" : ""
        return "\(name) will be drained and deleted\(unless)\(load)"
    }
}

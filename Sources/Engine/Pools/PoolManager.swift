import CloudModel
import Logging
import MachineBoot
import Prometheus
import Provisioners
import Synchronization

/// Creates and deletes the pools' machines, in the leading engine.
///
/// ```
///   /megam/cloud/ ──watch──▶ PoolLoop ──▶ PoolPlanner ──writes──▶ the store, if this engine still leads
///   the engine's view ─────▶    ▲                     ──calls───▶ PoolCaller ──▶ a driver, MachineBoot, the retirement
///                               └──────────────── answers ────────────┘
/// ```
///
/// The module PoolPlanning decides. Without pools and machines the loop only waits for its watch. It never deletes
/// what a cloud's machines share, such as firewall rules; `megam clouds rm` does.
/// ``PublicAddressController`` keeps the address and the ports of the ingress nodes among the machines.
package final class PoolManager: Sendable {
    struct Figures {
        /// Nil while this engine does not lead.
        var pools: [Pool]?
        var statuses: [String: PoolStatus] = [:]
        var machines: [String: PoolMachine] = [:]
        /// By cloud.
        var calls: [String: (all: Int, failed: Int)] = [:]
    }

    /// Makes a cloud's driver. The credentials are nil in an open cluster.
    typealias DriverFactory = @Sendable (Cloud, CloudCredentials?, CloudOwner) throws -> any Provisioner

    let boot: MachineBoot
    let makeDriver: DriverFactory
    let logger: Logger
    let figures = Mutex(Figures())

    /// - Parameter environment: an open cluster takes its clouds' credentials from here.
    package convenience init(boot: MachineBoot, environment: [String: String], logger: Logger) {
        self.init(boot: boot, logger: logger) { cloud, credentials, owner in
            try Provisioners.provisioner(for: cloud, credentials: credentials, owner: owner, environment: environment)
        }
    }

    init(boot: MachineBoot, logger: Logger, makeDriver: @escaping DriverFactory) {
        self.boot = boot
        self.makeDriver = makeDriver
        self.logger = logger
    }

    /// Works for one leadership, until its task is cancelled.
    package func run(_ leading: Leading) async {
        await PoolLoop(leading, self).run()
        figures.withLock { $0.pools = nil }
    }

    /// Adds nothing in a cluster that has never had a pool.
    package func addMetrics(to page: inout MetricsPage) {
        let figures = figures.withLock { $0 }
        let calls = figures.calls.sorted { $0.key < $1.key }
        page.add(
            "megam_engine_cloud_calls_total", .counter, "Calls to a cloud.", calls.map { ([("cloud", $0)], $1.all) })
        page.add(
            "megam_engine_cloud_failures_total", .counter, "Calls that a cloud has refused or not answered.",
            calls.map { ([("cloud", $0)], $1.failed) })
        guard let pools = figures.pools?.sorted(by: { $0.name < $1.name }) else { return }
        var states: [([(String, String)], Int)] = []
        for (pool, machines) in Dictionary(grouping: figures.machines.values, by: \.pool).sorted(by: { $0.key < $1.key }
        ) {
            for state in PoolMachine.State.allCases {
                states.append(([("pool", pool), ("state", state.rawValue)], machines.count { $0.state == state }))
            }
        }
        page.add("megam_engine_machines", .gauge, "Machines of a pool in each state.", states)
        page.add(
            "megam_engine_pool_blocked", .gauge, "1 while the brake or the cloud keeps a pool from making machines.",
            pools.map { ([("pool", $0.name)], figures.statuses[$0.name]?.reason(of: $0) == nil ? 0 : 1) })
    }
}

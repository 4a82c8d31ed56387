import Controllers
import EtcdClient
import LaunchModel
import Logging
import Scheduler
import Waiting

/// Runs the leading engine's controllers that do an operator's work.
///
/// ```
///   the engine's view ──▶ VolumeController ───▶ Operations: moves with data, restores, deletions of originals
///                     ├─▶ PasswordRepairer ───▶ Operations: revisions whose routes have a public password
///                     ├─▶ SubnetPlan ─────────▶ SubnetController: each node's subnet for containers
///                     ├─▶ GitFollower ────────▶ Deployments: pushes and previews; statuses at the forge
///                     ├─▶ TrialPlanner ───────▶ TrialDriver: drills and rehearsals on copies
///                     └─▶ MaintenancePlanner ─▶ MaintenanceController: the record, and one node's order
///   the deployments ────▶ DeploymentDriver ───▶ Operations: launches and updates
/// ```
///
/// All derive their next step from the store, so a new leader goes on anywhere. While nothing is to do, they read only
/// the engine's view.
package enum ClusterControllers {
    /// Works for one leadership, until its task is cancelled.
    ///
    /// - Parameter containerRanges: the addresses from which nodes get their subnets.
    package static func run(_ leading: Leading, engine: String, containerRanges: [IPRange], logger: Logger) async {
        async let dividing: Void = giveSubnets(leading, from: containerRanges)
        async let carrying: Void = carryVolumes(leading, logger: logger)
        async let repairing: Void = repairPasswords(leading)
        async let deploying: Void = DeploymentDriver(leading: leading, logger: logger).run()
        async let drilling: Void = TrialDriver(leading: leading, logger: logger).run()
        async let following: Void = GitFollower.run(leading)
        var keeper = MaintenanceController(leading: leading, engine: engine, logger: logger)
        await control(.rollout, leading) { try await keeper.work(on: $0) }
        await carrying
        await repairing
        await dividing
        await deploying
        await drilling
        await following
    }

    private static func giveSubnets(_ leading: Leading, from ranges: [IPRange]) async {
        var keeper = SubnetController(leading: leading, ranges: ranges)
        await control(.subnets, leading) { try await keeper.work(on: $0) }
    }

    private static func repairPasswords(_ leading: Leading) async {
        var repairer = PasswordRepairer(client: leading.client)
        await control(.routePasswords, leading) { view in
            try await repairer.work(on: view)
            return false
        }
    }

    private static func carryVolumes(_ leading: Leading, logger: Logger) async {
        var carrier = VolumeController(client: leading.client, logger: logger)
        await control(.volumeMoves, leading) { try await carrier.work(on: $0) }
    }

    /// Works once a second while `work` returns true, and otherwise at a change, at most every two seconds.
    private static func control(
        _ controller: ControllerKind, _ leading: Leading, _ work: (ClusterView) async throws -> Bool
    ) async {
        let changes = await leading.viewChanges()
        await leading.controllers.loop(controller, wakeup: changes).run {
            guard let view = await leading.snapshot() else { return .notReady(retryAfter: .seconds(1)) }
            let isBusy = try await work(view)
            return .after(isBusy ? .seconds(1) : nil, gap: .seconds(2))
        }
    }

    /// Whether an engine is still to be upgraded while an upgraded one stands by. An old engine drops the fields that it
    /// does not know, so the two must not take turns.
    package static func mustStandBack(_ engine: String, in client: EtcdClient) async throws -> Bool {
        guard let stored = try await client.get(.key(Keys.rollout)).first,
            let rollout = try? RollingMaintenance(json: stored.value),
            rollout.state == .running, rollout.isPrepared, let version = rollout.packages?.version
        else { return false }
        func build(of node: String) async throws -> String? {
            try await client.get(.key(Keys.node(node))).first.flatMap { try? NodeRecord(json: $0.value) }?
                .system?.services["megam"]
        }
        guard let own = try await build(of: engine), own != version else { return false }
        for candidate in try await client.get(.prefix(Keys.engineElection + "/")).kvs
        where try await build(of: candidate.valueText) == version {
            return true
        }
        return false
    }
}

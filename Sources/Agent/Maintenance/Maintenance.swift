import Controllers
import EtcdClient
import Foundation
import GRPC
import LaunchModel
import LocalNode
import Waiting

/// # Maintenance: the agent's service for upgrades and reboots
///
/// ```
///   MaintenanceOrder ──▶ MaintenanceJob ──▶ systemd-run gulpd-upgrade ──▶ apt, which restarts this very process
///                              ▲                     │
///   NodeSystem.outcome ◀───────┴── files in /var/lib/gulpd-upgrade
/// ```
///
/// The script runs in a unit of its own, so it can put the former packages back if the new gulpd never starts. The service
/// exists only where gulpd runs as root from its package. docs/contributing/decisions/packages.md gives the reasons.
package struct Maintenance: AgentService {
    /// A person may install packages or updates at any time.
    private static let surveyPause = Duration.seconds(30)

    private let context: NodeContext
    private let job: MaintenanceJob

    package init?(_ context: NodeContext, files: NodeFiles) async {
        let program = (try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")) ?? ""
        guard program.hasPrefix("/usr/bin/gulpd"), geteuid() == 0, access("/run/systemd/system", F_OK) == 0,
            let build = await InstalledSystem.versions()[PackageSet.agent]
        else { return nil }
        self.context = context
        job = MaintenanceJob(context: context, files: files, build: build)
        context.system = await InstalledSystem.survey(runningBuild: build)
    }

    package var methods: [RPCMethod] { [RPCMethod(path: StoreTask.method)] }

    package func makeService(firstMethod: Int) -> (any RPCLoopService)? { StoreTaskService(context) }

    package func run() async {
        let key = Keys.maintenance(context.configuration.nodeName)
        var surveyed = InstalledSystem.fingerprint
        let changes = Wakeup()
        let follower = StoreFollower(context.client, of: "the maintenance", logger: context.logger)
        async let _: Void = follower.signal(changes, atChangesIn: .key(key))
        await context.controllers.loop(.maintenance, wakeup: changes).run {
            let read = try await context.client.get(.key(key))
            var outcome = context.system?.outcome
            // An order of a later release may not be readable. The engine then reports this node as silent.
            if let order = read.first.flatMap({ try? MaintenanceOrder(json: $0.value) }), order.id != outcome?.order {
                outcome = MaintenanceOutcome(order: order.id, failure: try await job.perform(order))
            }
            if outcome != context.system?.outcome || surveyed != InstalledSystem.fingerprint {
                surveyed = InstalledSystem.fingerprint
                var system = await InstalledSystem.survey(runningBuild: job.build)
                system.outcome = outcome
                context.system = system
            }
            return .after(Self.surveyPause)
        }
    }
}

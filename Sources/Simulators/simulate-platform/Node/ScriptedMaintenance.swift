import EtcdClient
import LaunchModel
import LocalNode
import Waiting

@testable import StoreSimulation

/// Carries out the engine's orders to upgrade and to reboot, as apt and systemd would.
struct ScriptedMaintenance: AgentService {
    private let context: NodeContext
    private let machine: Machine

    private var world: World { machine.world }

    init(_ context: NodeContext, on machine: Machine) {
        self.context = context
        self.machine = machine
        context.system = machine.system
    }

    func run() async {
        let key = Keys.maintenance(machine.name)
        let changes = Wakeup()
        let follower = StoreFollower(context.client, of: "the maintenance", logger: context.logger)
        async let _: Void = follower.signal(changes, atChangesIn: .key(key))
        await context.controllers.loop(.maintenance, wakeup: changes).run {
            guard let stored = try await context.client.get(.key(key)).first else { return .atChange }
            let order = try MaintenanceOrder(json: stored.value)
            guard order.id != machine.system.outcome?.order else { return .atChange }
            if order.job != .reboot { try await Task.sleep(for: .seconds(3)) }
            perform(order)
            return .atChange
        }
    }

    /// An order that ends this agent is reported by the next one.
    private func perform(_ order: MaintenanceOrder) {
        world.timeline.note(machine.name, "maintenance: \(order.job.rawValue)")
        machine.system.outcome = MaintenanceOutcome(order: order.id)
        let version = order.packages?.version ?? machine.system.build
        switch order.job {
        case .prepare, .undo:
            context.system = machine.system
        case .agent:
            world.timeline.count(.upgrades)
            machine.system.build = version
            machine.kill(.member, for: .seconds(1))
            machine.kill(.agent, for: .seconds(1))
        case .services:
            world.timeline.count(.upgrades)
            machine.system.services = machine.system.services.mapValues { _ in version }
            machine.kill(.engine, for: .seconds(1))
            context.system = machine.system
        case .reboot:
            world.timeline.count(.reboots)
            world.checks.willReboot(machine)
            machine.powerOff(for: world.scheduler.random.between(.seconds(5), .seconds(40)))
        }
    }
}

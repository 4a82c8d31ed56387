import LaunchModel

/// Judges ``Promise/primary``.
final class PrimaryCheck {
    private unowned let world: World
    private let records: StoredRecords
    /// The run to which the route has last led.
    private var target: ScriptedRun?

    init(in world: World, _ records: StoredRecords) {
        self.world = world
        self.records = records
    }

    func routesChanged() {
        let servers = records.servers(of: .db)
        if servers.count > 1 { return world.fail(.primary, "the route of db leads to \(servers.count) instances") }
        guard let run = servers.first.flatMap(world.run(behind:)), let former = exchange(&target, with: run) else {
            return
        }
        guard run !== former, former === world.database.primary, former.isAlive else { return }
        world.fail(.primary, "the route of db goes from the primary \(former.name) back to \(run.name)")
    }

    func willReboot(_ machine: Machine) {
        // A database that was stopped or destroyed meanwhile gets no successor.
        guard world.isCalm, records.wantedState(of: .db) == .running else { return }
        guard let run = world.database.handingOver, run.machine === machine, run.isAlive else { return }
        world.fail(.primary, "\(machine.name) reboots while \(run.name) has no successor yet")
    }
}

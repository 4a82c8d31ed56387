import LaunchModel

/// Passes the events of a run to the checks. They compare the store's committed keys with what really runs on the machines.
final class Checks {
    private unowned let world: World
    let records = StoredRecords()
    let data: DataCheck
    let releases: ReleaseCheck
    let outages: OutageCheck
    private let primaries: PrimaryCheck
    private var ticks = 0

    init(in world: World) {
        self.world = world
        data = DataCheck(in: world)
        releases = ReleaseCheck(in: world, records)
        outages = OutageCheck(in: world, records)
        primaries = PrimaryCheck(in: world, records)
    }

    func observe(_ change: StoreChange) {
        let isNew = !records.has(change.key)
        records.apply(change)
        switch StoreKey(change.key) {
        case .routes(Application.db.rawValue): primaries.routesChanged()
        case .alive where change.record == nil: world.timeline.count(.nodeLeasesEnded)
        case .state(let name): Application(rawValue: name).map(releases.stateChanged)
        case .other(.incident) where isNew: world.timeline.count(.incidents)
        case .other(.deployment): releases.deploymentChanged(at: change.key)
        default: break
        }
    }

    func tick() {
        ticks += 1
        guard ticks % 4 == 0 else { return }
        data.tick()
        outages.tick()
    }

    /// Is called before and after a person's command, because it may take effect at any moment between.
    func willOrder(_ step: Step) {
        data.noteOrder(step)
        releases.noteOrder(step)
    }

    func willStart(_ run: ScriptedRun) {
        data.willStart(run)
        releases.willStart(run)
    }

    func willStop(_ run: ScriptedRun) { releases.willStop(run) }

    func willReboot(_ machine: Machine) { primaries.willReboot(machine) }
}

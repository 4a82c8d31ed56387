import LaunchModel

@testable import StoreSimulation

/// Passes the events of a run to the checks. They compare the store's committed keys with what really runs on the machines.
final class Checks {
    private unowned let world: World
    let records = StoredRecords()
    let data: DataCheck
    let releases: ReleaseCheck
    let outages: OutageCheck
    let trials: TrialCheck
    private let primaries: PrimaryCheck
    private var ticks = 0

    init(in world: World) {
        self.world = world
        data = DataCheck(in: world)
        releases = ReleaseCheck(in: world, records)
        outages = OutageCheck(in: world, records)
        trials = TrialCheck(in: world, records)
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
        case _ where change.key.hasPrefix(Keys.trials): trials.trialChanged(at: change.key)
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

    /// Requires that an application has the same runs now and after the duration.
    func watch(_ application: Application, for duration: Microseconds) {
        let before = world.liveRuns.filter { $0.application == application }
        // Report this as `.rest` and not as `.undisturbed`. Otherwise shrinking could drop the launch, and take this step
        // alone for the same failure.
        if before.isEmpty { return world.fail(.rest, "\(application) has no run to watch") }
        world.scheduler.schedule(after: duration) { [world] in
            for run in before {
                if let end = run.endedAt { world.fail(.undisturbed, "\(run.name) has ended at \(Timeline.clock(end))") }
            }
            for run in world.liveRuns where run.application == application && !before.contains(where: { $0 === run }) {
                world.fail(.undisturbed, "\(run.name) has started")
            }
        }
    }

    func willStart(_ run: ScriptedRun) {
        if let trial = run.trial { return trials.willStart(run, of: trial) }
        data.willStart(run)
        releases.willStart(run)
    }

    func willStop(_ run: ScriptedRun) { releases.willStop(run) }

    func willReboot(_ machine: Machine) { primaries.willReboot(machine) }
}

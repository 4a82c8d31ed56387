import CloudModel
import Deployments
import Incidents
import LaunchModel

/// Judges ``Promise/rest`` after the last step of a scenario.
struct RestCheck {
    /// Queued deployments, a round of reboots and the closing of incidents all fit in here.
    private static let limit = Microseconds.seconds(1_800)
    /// Longer than the period of any controller.
    private static let quietTime = Microseconds.seconds(70)

    private let world: World
    private let deadline: Microseconds
    private var revision: Int64 = 0
    private var nextLook: Microseconds

    private var records: StoredRecords { world.checks.records }

    init(in world: World) {
        self.world = world
        deadline = world.now + Self.limit
        nextLook = world.now + Self.quietTime
    }

    /// Returns true once everything is as wanted and nothing has been written for a while.
    mutating func isReached() -> Bool {
        let isWritten = exchange(&revision, with: world.store.revision) != revision
        if isWritten, !hasCrashLoop { nextLook = world.now + Self.quietTime }
        guard world.now >= min(nextLook, deadline) else { return false }
        let isQuiet = world.now >= nextLook
        nextLook = world.now + .seconds(5)
        let difference = Application.allCases.lazy.compactMap(difference).first ?? differenceOfCluster
        if isQuiet, difference == nil {
            world.checks.data.requireAllRows()
            return true
        }
        if world.now >= deadline {
            world.fail(difference?.promise ?? .rest, difference?.finding ?? "the store is still being written")
        }
        return false
    }

    private var differenceOfCluster: Breach? {
        func unrest(_ finding: String) -> Breach { Breach(promise: .rest, finding: finding) }
        if world.people.openCommands > 0 { return unrest("a command has not ended") }
        if let absent = Machine.names.first(where: { !records.has(Keys.alive($0)) }) {
            return unrest("\(absent) is not registered")
        }
        if let drained = Machine.names.first(where: { records.has(Keys.drain($0)) }) {
            return unrest("\(drained) is drained")
        }
        if let rollout: RollingMaintenance = records.value(Keys.rollout), rollout.state == .running {
            return unrest(rollout.sentence)
        }
        if let open = records.values(under: Keys.deployments, as: Deployment.self).first(where: { !$0.hasEnded }) {
            return unrest("deployment \(open.number) of \(open.assembly) has not ended")
        }
        if let finding = world.checks.trials.remainder ?? differenceOfPool { return unrest(finding) }
        // An incident about a rollback or a crash loop stays for a time, so that a person sees it.
        let stale = world.checks.outages.openIncidents.first { incident in
            ![.rolledBack, .crashLoop].contains(incident.finding.kind) && incident.recoveredAt == nil
                && !(incident.finding.kind == .drillFailed && world.checks.trials.hasTriedFlaw)
                && incident.finding.name.flatMap(Application.init).map(isFlawed) != true
        }
        return stale.map { Breach(promise: .truthful, finding: "an incident stays open: \($0.finding.cause.sentence)") }
    }

    private var differenceOfPool: String? {
        guard let pool: Pool = records.value(CloudKeys.pool(ScriptedCloud.poolName)) else { return nil }
        let machines = records.values(under: CloudKeys.machines, as: PoolMachine.self)
        let servers = world.cloud.liveServers.map(\.name).sorted()
        if servers != machines.map(\.name) { return "the cloud has \(servers), and the store \(machines.map(\.name))" }
        if let busy = machines.first(where: { $0.state != .ready || !records.has(Keys.alive($0.name)) }) {
            return "\(busy.name) is \(busy.state.rawValue), or not registered"
        }
        return machines.count < pool.minimum ? "the pool has \(machines.count) machines of \(pool.minimum)" : nil
    }

    /// A launch that crashes has no revision to go back to, so its restarts are reported for ever.
    private var hasCrashLoop: Bool {
        Application.allCases.contains { application in
            let flaw = records.component(of: application).flatMap(Release.init)?.flaw
            return records.wantedState(of: application) == .running && (flaw == .crashes || flaw == .crashesLate)
        }
    }

    private func isFlawed(_ application: Application) -> Bool {
        (records.component(of: application).flatMap(Release.init)?.flaw ?? .sound) != .sound
    }

    private func difference(of application: Application) -> Breach? {
        let runs = world.liveRuns.filter { $0.application == application }
        let record = records.record(of: application)
        func differs(_ finding: String, _ promise: Promise = .rest) -> Breach {
            let state = record.map { "; it is \($0.state.rawValue)\($0.reason.map { " (\($0))" } ?? "")" } ?? ""
            return Breach(promise: promise, finding: "\(application) \(finding)\(state)")
        }
        let wanted = records.wantedState(of: application)
        guard wanted == .running, let component = records.component(of: application), let release = Release(component)
        else {
            if let run = runs.first { return differs("is not wanted, and \(run.name) is alive") }
            let prefixes = [Keys.assembly(application.rawValue), Keys.routes(application.rawValue)]
            let ofInstances = (records.keys(under: Keys.agents) + records.keys(under: Keys.reports))
                .filter { $0.contains("/\(application.instance(0).description.dropLast())") }
            if wanted == nil, let key = (prefixes.flatMap(records.keys) + ofInstances).first {
                return differs("is destroyed, and has left \(key)")
            }
            let isDone = wanted == nil || (wanted == .stopped && record?.state == .stopped)
            return isDone ? nil : differs("is wanted \(wanted?.rawValue ?? "")")
        }
        guard release.flaw == .sound else {
            if world.checks.releases.hasRunSoundly(application) { return differs("stays at \(release)", .safeRelease) }
            // A run of a revision that has never settled may serve on.
            let isServed = runs.contains { $0.isServing && $0.release.flaw == .sound }
            return isServed || world.checks.outages.hasIncident(application)
                ? nil : differs("has no incident", .incident)
        }
        let serving = runs.filter { $0.isServing && $0.release == release }
        guard runs.count == component.count, Set(serving.map(\.key.instance.index)) == Set(0..<component.count) else {
            return differs("is wanted \(component.count) times as \(release), and has \(runs.map(\.name))")
        }
        guard record?.state == .running else { return differs("runs as wanted", .truthful) }
        guard application != .files else { return nil }
        let expected = Set(
            (application == .db ? serving.filter { $0 === world.database.primary } : serving).map(\.name))
        for ingress in Machine.doors.map(world.machine) {
            let servers = ingress.servedRoutes[application.rawValue]?.targets.flatMap(\.servers) ?? []
            let reached = Set(servers.map { world.run(behind: $0)?.name ?? "nothing" })
            if reached != expected { return differs("is routed to \(reached.sorted()) by \(ingress.name)") }
        }
        return nil
    }
}

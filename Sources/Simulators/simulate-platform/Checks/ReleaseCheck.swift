import Deployments
import LaunchModel

/// Judges ``Promise/safeRelease``, and ``Promise/truthful`` for deployments.
final class ReleaseCheck {
    /// The platform has carried out a stop or a new count after this long.
    private static let settlingTime = Microseconds.seconds(90)

    private unowned let world: World
    private let records: StoredRecords
    private var startedRuns: [ScriptedRun] = []
    private var endedDeployments: Set<String> = []
    /// When a person has last ordered that fewer instances of web run.
    private var lastReduction = Microseconds.min / 2
    /// The launch of each application in which a sound release has settled.
    private var provenLaunches: [Application: Int64] = [:]

    init(in world: World, _ records: StoredRecords) {
        self.world = world
        self.records = records
    }

    /// Whether the application has a sound revision to go back to.
    func hasRunSoundly(_ application: Application) -> Bool {
        provenLaunches[application] != nil && provenLaunches[application] == records.launch(of: application)
    }

    func noteOrder(_ step: Step) {
        guard [.scale, .stop, .destroy, .destroyVolumes, .rollBack].contains(step.verb), step.application == .web else {
            return
        }
        lastReduction = world.now
    }

    func willStart(_ run: ScriptedRun) { startedRuns.append(run) }

    func stateChanged(of application: Application) {
        let specification: AssemblySpecification? = records.value(Keys.specification(application.rawValue))
        guard let record = records.record(of: application), record.state == .running,
            record.lastRevisionThatRan == specification?.revisionNumber,
            records.component(of: application).flatMap(Release.init)?.flaw == .sound
        else { return }
        provenLaunches[application] = records.launch(of: application)
    }

    /// During a fault the engine cannot know which runs serve, so only stops in calm times are judged.
    func willStop(_ run: ScriptedRun) {
        guard run.application == .web, run.isServing, run.release.flaw == .sound, world.isCalm,
            world.now - lastReduction > Self.settlingTime, records.wantedState(of: .web) == .running,
            records.component(of: .web)?.count ?? 0 > 1
        else { return }
        if !world.liveRuns.contains(where: { $0.application == .web && $0 !== run && $0.isServing }) {
            world.fail(.safeRelease, "\(run.name) is stopped, and no other instance serves")
        }
        for ingress in world.machines {
            let servers = ingress.servedRoutes[Application.web.rawValue]?.targets.flatMap(\.servers) ?? []
            guard servers.contains(where: { world.run(behind: $0) === run }) else { continue }
            world.fail(.safeRelease, "\(run.name) is stopped while the door on \(ingress.name) sends it requests")
        }
    }

    func deploymentChanged(at key: String) {
        guard let deployment: Deployment = records.value(key), deployment.hasEnded, let token = deployment.token,
            endedDeployments.insert(token).inserted, let release = world.people.releases[token]
        else { return }
        let reason = deployment.reason.map { ": \($0.text)" } ?? ""
        world.timeline.note(
            "store", "the deployment of \(deployment.assembly) (\(release)) is \(deployment.state)\(reason)")
        switch deployment.state {
        case .succeeded:
            world.timeline.count(.deploymentsSucceeded)
            judgeSuccess(of: release, deployment)
        case .failed: world.timeline.count(.deploymentsFailed)
        default: world.timeline.count(.deploymentsInterrupted)
        }
    }

    private func judgeSuccess(of release: Release, _ deployment: Deployment) {
        let assembly = deployment.assembly
        // A launch has no probation, so it cannot know of a later crash.
        guard release.flaw == .sound || (release.flaw == .crashesLate && deployment.revision == 1) else {
            return world.fail(.truthful, "the deployment of \(assembly) (\(release)) has succeeded")
        }
        if !startedRuns.contains(where: { $0.release == release && $0.hasBeenReady }) {
            world.fail(
                .truthful, "the deployment of \(assembly) (\(release)) has succeeded, and none of its runs was ready")
        }
    }
}

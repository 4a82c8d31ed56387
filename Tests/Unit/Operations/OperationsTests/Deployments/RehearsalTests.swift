import LaunchModel
import SeededRandom
import Testing

@testable import Deployments
@testable import Operations

private let start = Timestamp(milliseconds: 1_000_000)

private func summary(_ outcome: TrialSummary.Outcome, _ kind: TrialProblem.Kind? = nil) -> TrialSummary {
    var problem: TrialProblem?
    if let kind { problem = TrialProblem(kind, "the finding", component: "migrate") }
    problem?.lastLines = ["duplicate key"]
    return TrialSummary(outcome, problem, startedAt: start, endedAt: start)
}

/// A deployment whose trial is ordered. The driver keeps nothing between two steps, as if each had another leader.
private struct Scene {
    var deployment: Deployment
    var trial: Trial?
    var productionRevision = 4
    var now = start

    init(keepsFailed: Bool = false) {
        let id = DeploymentID(organisation: "red", assembly: "shop", number: 1)
        var ordered = Trial(TrialID(bits: 7), .rehearsal, of: "shop", in: "red", launch: 10, time: start, by: "ann")
        ordered.keepsFailed = keepsFailed ? true : nil
        var copy = Trial.Copy(original: "shop", organisation: "red", launch: 10, revision: 4, usage: Usage())
        copy.isLaunched = true
        ordered.copies = [copy]
        var rehearsal = Deployment.Rehearsal(trial: ordered.id)
        rehearsal.revision = 4
        var made = Deployment(id, source: Deployment.Source(.folder), time: start, by: "ann")
        made.launch = 10
        made.begin(.read, at: start)
        made.begin(.copy, at: start)
        made.rehearsal = rehearsal
        deployment = made
        trial = ordered
    }

    var action: DeploymentPlanner.Action {
        let launch = DeploymentFacts.Launch(
            organisation: "red", launch: 10, revision: productionRevision, wanted: .running, record: nil)
        let facts = DeploymentFacts(assembly: launch, request: nil, hasSuccessor: false, trial: trial)
        return DeploymentPlanner.next(deployment, facts: facts, now: now)
    }

    var steps: [String] { deployment.steps.map { "\($0.kind.rawValue) \($0.state.rawValue)" } }
    var isOver: Bool { deployment.hasEnded || deployment.revision != nil }

    mutating func drive() {
        switch action {
        case .followRehearsal(let open, _): deployment.follow(open.phase, at: now)
        case .concludeRehearsal(let ended, let result): deployment.concludeRehearsal(with: result, of: ended, at: now)
        case .attempt: deployment.revision = productionRevision + 1
        case .end(let state, let reason): deployment.end(as: state, reason, at: now)
        case .start, .wait, .check, .cancelUpdate: Issue.record("this is no step of a rehearsal")
        }
    }

    mutating func finish(_ result: TrialSummary, in phase: Trial.Phase) {
        trial?.phase = phase
        trial?.result = result
        for _ in 0..<3 where !isOver { drive() }
    }
}

@Suite struct RehearsalTests {
    @Test func onlyAPassedTrialOfThePresentRevisionLeadsToARevision() {
        let results: [TrialSummary] = [
            summary(.checked), summary(.restored, .noCheck), summary(.restored, .isolation),
            summary(.failed, .updateFailed), summary(.noRoom, .gaveWay), summary(.skipped, .noBackup),
            summary(.cancelled, .cancelled), summary(.other),
        ]
        var endings: Set<String> = []
        for seed in 0..<500 {
            var random = SplitMix64(seed: UInt64(seed))
            var scene = Scene()
            let chosen = random.next(below: results.count)
            var hasTrialEnded = false
            for _ in 0..<2_000 where !scene.isOver {
                switch random.next(below: 40) {
                case 0: scene.deployment.cancellation = Deployment.Cancellation(time: start, by: "bob")
                case 1: scene.productionRevision += 1
                case 2: scene.trial = nil
                case 3..<8: scene.trial?.phase = .updating
                case 8..<16:
                    scene.trial?.result = results[chosen]
                    hasTrialEnded = true
                default: scene.drive()
                }
            }
            #expect(scene.isOver)
            endings.insert(scene.deployment.reason?.kind.rawValue ?? "written")
            guard scene.deployment.revision != nil else { continue }
            #expect(hasTrialEnded)
            #expect(chosen < 2)
            #expect(scene.productionRevision == 4)
            #expect(scene.deployment.cancellation == nil)
        }
        let expected: Set<String> = ["written", "rehearsal", "cancelled", "refused"]
        #expect(endings == expected)
    }

    @Test func aPassedRehearsalReportsItsTimesAndTheRollback() {
        var result = summary(.checked)
        result.timings = [TrialSummary.Timing(component: "migrate", isJob: true, milliseconds: 12_300)]
        result.rollback = .healthy
        var scene = Scene()
        scene.finish(result, in: .rollingBack)
        #expect(scene.deployment.revision == 5)
        #expect(scene.steps == ["read done", "copy done", "rehearsal done", "rollback-test done"])
        let findings: [String] = scene.deployment.rehearsal?.findings ?? []
        #expect(findings == ["migrate took 12s", "revision 4 is healthy on the new schema, so a rollback is safe"])
        #expect(scene.deployment.warnings == nil)
    }

    @Test func anUnsafeRollbackIsAWarning() {
        var result = summary(.checked)
        result.rollback = .unhealthy
        var scene = Scene()
        scene.finish(result, in: .rollingBack)
        #expect(scene.deployment.revision == 5)
        #expect(scene.steps.last == "rollback-test failed")
        #expect(scene.deployment.warnings?.count == 1)
        #expect(scene.deployment.rehearsal?.findings.isEmpty == true)
    }

    @Test func aFailureNamesTheKeptCopyAndLeavesItsLinesToTheLog() {
        var scene = Scene(keepsFailed: true)
        var result = summary(.failed, .updateFailed)
        result.timings = [TrialSummary.Timing(component: "migrate", isJob: true, milliseconds: 1_000)]
        scene.finish(result, in: .updating)
        #expect(scene.steps.last == "rehearsal failed")
        #expect(scene.deployment.rehearsal?.keptCopy == "shop--trial-00000007")
        #expect(scene.deployment.rehearsal?.result?.problem?.lastLines == nil)
        let text: String = scene.deployment.reason?.text ?? ""
        #expect(text.contains("megam run shop--trial-00000007.migrate"))
        #expect(text.contains("production is unchanged: in the copy, "))

        var skipped = Scene(keepsFailed: true)
        skipped.finish(summary(.skipped, .noBackup), in: .queued)
        #expect(skipped.deployment.rehearsal?.keptCopy == nil)
        let advice: String = skipped.deployment.reason?.text ?? ""
        #expect(advice.contains("--no-rehearse"))
    }

    @Test func aBrokenPresentRevisionDoesNotHideTheWayToItsFix() {
        var scene = Scene()
        scene.finish(summary(.failed, .unhealthy), in: .starting)
        let text: String = scene.deployment.reason?.text ?? ""
        #expect(text.contains("before the new revision was tried") && text.contains("--no-rehearse"))
    }

    @Test func aLongBuildTakesNothingFromTheRehearsalsTime() {
        var scene = Scene()
        scene.deployment.steps[0].startedAt = Timestamp(milliseconds: -DeploymentLimits.buildMilliseconds)
        scene.drive()
        #expect(!scene.isOver)
        scene.now = Timestamp(milliseconds: start.milliseconds + DeploymentLimits.buildMilliseconds + 1)
        scene.drive()
        #expect(scene.deployment.reason?.kind == Deployment.Reason.Kind.timedOut)
    }

    @Test func aLargeResultIsCutToTheRecordsLimit() {
        var result = summary(.failed, .updateFailed)
        let long = String(repeating: "x", count: 20_000)
        result.problem?.text = long
        result.notes = Array(repeating: long, count: 20)
        result.timings = (0..<500).map { TrialSummary.Timing(component: "job-\($0)", isJob: true, milliseconds: 1) }
        var scene = Scene()
        scene.finish(result, in: .updating)
        let fitted = scene.deployment.fitted
        #expect(fitted.json.count <= DeploymentLimits.recordBytes)
        #expect(fitted.rehearsal?.result?.outcome == TrialSummary.Outcome.failed)
    }
}

import LaunchModel
import SeededRandom
import Testing

@testable import Deployments
@testable import Operations

private let start = Timestamp(milliseconds: 1_000_000)

private func deployment(_ number: Int = 1, launch: Int64? = 10, revision: Int? = nil) -> Deployment {
    let id = DeploymentID(organisation: "red", assembly: "shop", number: number)
    var made = Deployment(id, source: Deployment.Source(.folder), time: start, by: "ann")
    made.launch = launch
    guard let revision else { return made }
    made.begin(.read, at: start)
    made.begin(.rollout, at: start)
    made.revision = revision
    made.changed = true
    return made
}

private func assembly(_ state: AssemblyState, revision: Int, settled: Int?) -> DeploymentFacts.Launch {
    var record = AssemblyRecord(state: state, since: start, launch: 10, generation: 1)
    record.revision = revision
    record.settledRevision = settled
    if settled != revision { record.rollout = "replacing web" }
    return DeploymentFacts.Launch(
        organisation: "red", launch: 10, revision: revision, wanted: .running, record: record)
}

private func request(_ state: Request.State) -> Request {
    var made = Request(.update, subject: "shop", time: start)
    made.state = state
    return made
}

private func next(
    _ deployment: Deployment, _ assembly: DeploymentFacts.Launch?, _ request: Request? = nil,
    hasSuccessor: Bool = false, after milliseconds: Int64 = 0
) -> DeploymentPlanner.Action {
    let facts = DeploymentFacts(assembly: assembly, request: request, hasSuccessor: hasSuccessor)
    let now = Timestamp(milliseconds: start.milliseconds + milliseconds)
    return DeploymentPlanner.next(deployment, facts: facts, now: now)
}

/// Returns an end as `STATE` or `STATE REASON`.
private func ending(_ action: DeploymentPlanner.Action) -> String? {
    guard case .end(let state, let reason) = action else { return nil }
    return reason.map { "\(state.rawValue) \($0.kind.rawValue)" } ?? state.rawValue
}

/// One assembly with its deployments. The driver keeps nothing between two steps, as if each had another leader.
private struct World {
    var deployments: [Deployment] = []
    var requests: [Int: Request] = [:]
    var current = assembly(.running, revision: 1, settled: 1)
    /// The deployments that have written a revision, in the order of the writes.
    var writers: [Int] = []

    mutating func cancel(_ index: Int) {
        guard !deployments[index].hasEnded else { return }
        deployments[index].cancellation = Deployment.Cancellation(time: start, by: "bob")
    }

    /// Writes a revision, which supersedes the open requests.
    mutating func revise() -> Int {
        for number in Array(requests.keys) where requests[number]?.state == .working {
            requests[number]?.state = .superseded
        }
        let number = current.revision + 1
        current = assembly(.running, revision: number, settled: current.record?.settledRevision)
        requests[number] = request(.working)
        return number
    }

    mutating func finishRollout(succeeds: Bool) {
        let number = current.revision
        guard requests[number]?.state == .working else { return }
        requests[number]?.state = succeeds ? .done : .failed
        let settled = succeeds ? number : number + 1
        current = assembly(.running, revision: settled, settled: settled)
    }

    mutating func drive(isBuilt: Bool) {
        guard let index = deployments.firstIndex(where: { !$0.hasEnded }) else { return }
        var own = deployments[index]
        let open: Request? = own.revision.flatMap { requests[$0] }
        switch next(own, current, open, hasSuccessor: index + 1 < deployments.count) {
        case .start: own.begin(.read, at: start)
        case .attempt:
            #expect(own.revision == nil)
            #expect(own.cancellation == nil)
            guard isBuilt else { return }
            own.revision = revise()
            own.changed = true
            own.begin(.rollout, at: start)
            writers.append(own.number)
        case .wait: break
        case .followRehearsal, .concludeRehearsal: Issue.record("none of these deployments is rehearsed")
        case .check:
            #expect(open?.state == Request.State.done)
            own.end(as: .succeeded, nil, at: start)
        case .cancelUpdate:
            #expect(own.revision == current.revision)
            #expect(current.record?.settledRevision != own.revision)
            _ = revise()
        case .end(let state, let reason):
            #expect(state != .succeeded)
            own.end(as: state, reason, at: start)
        }
        deployments[index] = own
    }
}

@Suite struct DeploymentPlannerTests {
    private let rollingOut = assembly(.running, revision: 2, settled: 1)
    private let settled = assembly(.running, revision: 2, settled: 2)

    @Test func deploymentsWriteInOrderAtMostOnceAndAllEnd() {
        var states: Set<Deployment.State> = []
        for seed in 0..<300 {
            var random = SplitMix64(seed: UInt64(seed))
            var world = World()
            for _ in 0..<120 {
                let count = world.deployments.count
                switch random.next(below: 12) {
                case 0: world.deployments.append(deployment(count + 1))
                case 1: if count > 0 { world.cancel(random.next(below: count)) }
                case 2: _ = world.revise()
                case 3, 4: world.finishRollout(succeeds: random.next(below: 3) > 0)
                default: world.drive(isBuilt: random.next(below: 2) == 0)
                }
            }
            for _ in 0..<(5 * world.deployments.count) {
                world.finishRollout(succeeds: true)
                world.drive(isBuilt: true)
            }
            let open = world.deployments.filter { !$0.hasEnded }
            #expect(open.isEmpty, "seed \(seed)")
            #expect(world.writers == Set(world.writers).sorted(), "seed \(seed)")
            states.formUnion(world.deployments.map(\.state))
        }
        #expect(states == [.succeeded, .failed, .cancelled, .superseded])
    }

    @Test func aDeploymentReachesOnlyItsOwnLaunchAndOrganisation() {
        var other = settled
        other.launch = 11
        #expect(ending(next(deployment(), other)) == "cancelled destroyed")
        #expect(ending(next(deployment(), nil)) == "cancelled destroyed")
        other.organisation = "blue"
        #expect(ending(next(deployment(launch: nil), other)) == "failed refused")
        #expect(next(deployment(launch: nil), nil) == .start)
    }

    @Test func aStoppedAssemblyOnlyStoresItsRevision() {
        var stopped = assembly(.stopped, revision: 2, settled: 1)
        stopped.wanted = .stopped
        #expect(ending(next(deployment(revision: 2), stopped, request(.done))) == "stored")
        #expect(ending(next(deployment(revision: 2), stopped, request(.superseded))) == "stored")
    }

    @Test func aStoredRevisionIsNoSuccessAlthoughTheAssemblyIsStartedAtOnce() {
        var deferred = request(.done)
        deferred.cause = Cause.revisionDeferred(revision: 2)
        deferred.reason = deferred.cause?.sentence
        #expect(ending(next(deployment(revision: 2), rollingOut, deferred)) == "stored")
    }

    @Test func withoutARequestTheAssemblysStateDecides() {
        let own = deployment(revision: 2)
        #expect(next(own, settled) == .check)
        #expect(next(own, rollingOut) == .wait(nil))
        #expect(ending(next(own, assembly(.posterror, revision: 2, settled: 2))) == "failed rollout")
        #expect(ending(next(own, assembly(.running, revision: 3, settled: 3))) == "superseded superseded")
    }

    @Test func onlyABlockedDeploymentGivesWay() {
        let own = deployment(revision: 2)
        var open = request(.working)
        open.reason = "no node fits"
        #expect(next(own, rollingOut, open, hasSuccessor: true) == .wait(nil))
        open.retryAt = start
        #expect(ending(next(own, rollingOut, open)) == nil)
        #expect(ending(next(own, rollingOut, open, hasSuccessor: true)) == "superseded superseded")
    }

    @Test func aCancellationTakesBackOnlyARevisionThatHasNotRun() {
        var own = deployment(revision: 2)
        own.cancellation = Deployment.Cancellation(time: start, by: "bob")
        #expect(next(own, rollingOut, request(.working)) == .cancelUpdate)
        #expect(ending(next(own, settled, request(.done))) == "cancelled cancelled")
        own.changed = false
        #expect(ending(next(own, rollingOut, request(.working))) == "cancelled cancelled")
    }

    @Test func waitingHasALimit() {
        let late = DeploymentLimits.rolloutMilliseconds + DeploymentLimits.buildMilliseconds
        #expect(ending(next(deployment(revision: 2), rollingOut, request(.working), after: late)) == "failed timed-out")
        var building = deployment()
        #expect(next(building, settled, after: late) == .start)
        building.begin(.read, at: start)
        #expect(ending(next(building, settled, after: late)) == "failed timed-out")
    }

    @Test func successNeedsAProbeOfARunningAssemblyThatFindsNoFault() {
        var own = deployment(revision: 2)
        own.begin(.check, at: start)
        let facts = DeploymentFacts(assembly: settled, request: nil)
        func judge(_ check: VisitorCheck, after milliseconds: Int64 = 0) -> String? {
            let now = Timestamp(milliseconds: start.milliseconds + milliseconds)
            return ending(DeploymentPlanner.judge(check, of: own, facts: facts, now: now))
        }
        var check = VisitorCheck(state: .running)
        #expect(judge(check) == "succeeded")
        #expect(judge(VisitorCheck(state: .bootstrapped)) == nil)
        check.broken = [Explanation.Finding(.notReachable, Cause(text: "nothing listens"))]
        #expect(judge(check) == nil)
        #expect(judge(check, after: DeploymentLimits.checkMilliseconds) == "failed unreachable")
    }

    @Test func aLastingErrorOfTheCheckEndsTheDeployment() {
        let late = Timestamp(milliseconds: start.milliseconds + DeploymentLimits.checkMilliseconds)
        #expect(DeploymentPlanner.judge(checkError: "unreadable", since: start, now: start) == nil)
        let action = DeploymentPlanner.judge(checkError: "unreadable", since: start, now: late)
        #expect(action.flatMap(ending) == "failed timed-out")
    }

    @Test func anEndNamesTheSettingsThatAreNotInForce() {
        func warnings(revision: Int?, restored: Int?) -> [String]? {
            var own = deployment(revision: revision)
            own.source.settings = ["A", "B"]
            own.end(as: .failed, nil, at: start, restored: restored)
            return own.warnings
        }
        let loss = ["the changes to the settings A, B were not kept; make them again"]
        #expect(warnings(revision: nil, restored: nil) == loss)
        #expect(warnings(revision: 3, restored: 2) == loss)
        #expect(warnings(revision: 3, restored: 3) == nil)
        #expect(warnings(revision: 3, restored: nil) == nil)
    }

    @Test func aRecordIsCutToItsLimit() {
        var own = deployment(revision: 2)
        let long = String(repeating: "\u{1}ä", count: 3_000)
        own.warnings = Array(repeating: long, count: 40)
        own.changes = Array(repeating: FieldChange(field: "inputs.a", old: long, new: long), count: 40)
        own.addresses = ["https://shop.example.com"]
        own.end(as: .failed, Deployment.Reason(.rollout, long, cause: Cause(text: long)), at: start)
        let fitted = own.fitted
        #expect(fitted.json.count <= DeploymentLimits.recordBytes)
        #expect(fitted.addresses == own.addresses)
        #expect(fitted.reason?.text.hasSuffix("…") == true)
    }
}

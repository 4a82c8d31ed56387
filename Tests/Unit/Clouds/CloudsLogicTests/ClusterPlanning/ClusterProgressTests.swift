import CloudModel
import ClusterPlanning
import LaunchModel
import SeededRandom
import Testing

/// A cloud that lists late and ignores tokens, with a cluster whose engine makes machines until it is stopped.
private struct World {
    static let habits = CloudTiming(listingDelaySeconds: 20, pollSeconds: 3, burst: 10, changesPerMinute: 60)

    var record: ClusterRecord
    var machines: [(machine: CloudMachine, listedFrom: Duration)] = []
    var made = 0
    var hasRules = false
    var isEngineOn = false
    var report = GrowthReport()
    var now = Duration.zero
    /// The problem that a step always meets.
    var problems: [ClusterRecord.Step: BuildProblem] = [:]
    var fullZones: Set<String> = []
    var steps: [ClusterRecord.Step] = []

    init() {
        record = ClusterRecord(
            ClusterOrder(name: "shop", cloud: "sky"), in: Cloud(name: "sky", kind: .command), caller: nil,
            at: Timestamp(milliseconds: 0), random: (1, 2))
    }

    var listed: [CloudMachine] { machines.filter { $0.listedFrom <= now }.map(\.machine) }

    mutating func make(_ name: String) -> CloudMachine {
        made += 1
        let machine = CloudMachine(id: "id\(made)", name: name, pool: "voters", state: .running, address: "10.0.0.1")
        machines.append((machine, now + .seconds(Self.habits.listingDelaySeconds)))
        return machine
    }

    mutating func perform(_ progress: ClusterProgress) -> ClusterProgress.Finding {
        let record = progress.record
        steps.append(record.step)
        if isEngineOn, machines.count < 3 { _ = make("voter") }
        if record.step == .creating { hasRules = true }
        if let problem = problems[record.step] { return .problem(problem) }
        let pair = ShellKeys.Pair(secret: "secret", line: "line")
        switch record.step {
        case .checking:
            let template = MachineTemplate(size: "s", image: "i")
            var plan = ClusterRecord.Plan(account: "", template: template, capacity: Resources(), zones: ["a", "b"])
            plan.hasDoors = true
            plan.isUnprepared = true
            return .planned(plan, ShellKeys(client: pair, firstHost: pair))
        case .creating where record.plan?.isUnprepared == true:
            return .prepared(Delegation(settings: ["role": "own"], role: "own"), address: "203.0.113.7")
        case .creating where !progress.isInDoubt:
            if fullZones.contains(record.founderZone ?? "") { return .problem(BuildProblem(CloudError(.capacity))) }
            return .machines([make(record.founderName)])
        case .creating, .booting: return .machines(listed)
        case .connecting: return .hostKey("own")
        case .handingOver, .growing:
            isEngineOn = true
            report.readyMachines = report.status.problem == nil ? machines.count : 1
            report.voters = report.readyMachines
            return .report(report)
        case .loggingIn: return .login(link: "link", authority: "pem")
        case .diagnosing: return .console("kernel panic\nworker.\(String(repeating: "a", count: 64)).pin")
        case .stopping: isEngineOn = false
        case .deleting:
            let before = listed
            machines.removeAll { before.contains($0.machine) }
            if machines.isEmpty, isEngineOn, !before.isEmpty {
                // The last engine orders one more machine as it dies.
                _ = make("late")
                isEngineOn = false
            }
            if !before.isEmpty { isEngineOn = false }
            return .machines(before)
        case .cleaning: hasRules = false
        default: break
        }
        return .done
    }

    /// Runs a creator until its end, or until `isKilled` says so between a step and the saving of its finding.
    mutating func run(losesAnswer: () -> Bool = { false }, isKilled: () -> Bool = { false }) {
        var progress = ClusterProgress(record, habits: Self.habits)
        let began = now
        while !progress.hasEnded {
            var finding = perform(progress)
            if isKilled() { return }
            if [.creating, .booting, .deleting].contains(progress.record.step), losesAnswer() {
                finding = .problem(BuildProblem(CloudError(.noAnswer)))
            }
            now += progress.advance(by: finding, at: now - began)
            record = progress.record
        }
    }

    var isEmpty: Bool { machines.isEmpty && !hasRules }
}

@Test(arguments: 0..<4 as Range<UInt64>) func aCreatorThatIsKilledAnywhereMakesOneFounderAndLeavesNothing(batch: UInt64)
{
    for seed in batch * 50..<(batch + 1) * 50 {
        var (kills, losses) = (SplitMix64(seed: seed), SplitMix64(seed: ~seed))
        var world = World()
        func finish() {
            for _ in 0..<1_000 where !world.record.step.isFinal {
                world.run(losesAnswer: { losses.next() % 5 == 0 }, isKilled: { kills.next() % 9 == 0 })
            }
        }
        finish()
        #expect(world.record.step == .ready, "seed \(seed)")
        #expect(world.machines.count { $0.machine.name.hasPrefix("shop") } == 1, "seed \(seed)")
        #expect(world.record.keys?.trustedHosts == ["own"])
        if seed.isMultiple(of: 2) { world.problems[.stopping] = BuildProblem(.unreachable) }
        world.record.orderDestruction()
        finish()
        #expect(world.record.step == .destroyed && world.isEmpty, "seed \(seed)")
    }
}

@Test(arguments: [
    ClusterRecord.Step.checking, .creating, .booting, .connecting, .rekeying, .installing, .handingOver, .growing,
    .loggingIn,
])
func aFailureAtAnyStepLeavesNothing(step: ClusterRecord.Step) {
    var world = World()
    world.problems[step] = BuildProblem(CloudError(.forbidden))
    world.run()
    #expect(world.record.step == .failed && world.isEmpty && world.record.keys == nil)
    #expect(world.record.failure == world.problems[step])
}

@Test func aRefusedFirstMachineNeedsNoWaitForTheList() {
    var world = World()
    world.problems[.creating] = BuildProblem(CloudError(.quota))
    world.run()
    #expect(world.steps == [.checking, .creating, .cleaning])
}

@Test func aFullZoneIsFollowedByTheNextUnderAnotherName() {
    var world = World()
    let first = world.record.founderName
    world.fullZones = ["a"]
    world.run()
    #expect(world.record.step == .ready && world.record.founderZone == "b" && world.record.founderName != first)

    world = World()
    world.fullZones = ["a", "b"]
    world.run()
    #expect(world.record.failure?.error?.kind == .capacity && world.isEmpty)
}

@Test func anUnreachableMachineShowsItsConsoleWithoutSecrets() {
    var world = World()
    world.problems[.connecting] = BuildProblem(.unreachable)
    world.run()
    #expect(world.now > .seconds(900) && world.isEmpty)
    #expect(world.record.failure?.output == ["kernel panic"])
}

@Test func aConsoleThatCannotBeReadIsReportedWithTheFailure() throws {
    var world = World()
    let refusal = CloudError(.noAnswer)
    world.problems = [.connecting: BuildProblem(.unreachable), .diagnosing: BuildProblem(refusal)]
    world.run()
    let failure = try #require(world.record.failure)
    #expect(failure.kind == .unreachable && failure.consoleError == refusal && world.isEmpty)
    #expect(failure.description.hasSuffix(refusal.description))
}

@Test(arguments: [true, false]) func aResumedFailureDeletesNothingThatMayBeInUse(isReachable: Bool) {
    var world = World()
    world.run()
    world.record.step = .loggingIn
    world.report.hasAssemblies = true
    world.problems[isReachable ? .loggingIn : .growing] = BuildProblem(.unreachable)
    world.run()
    #expect(world.record.blocker?.kind == .unreachable && !world.record.step.isEnding && world.machines.count == 3)

    world.problems = [:]
    world.run()
    #expect(world.record.step == .ready && world.record.blocker == nil)
}

@Test func aDeletionThatTheCloudRefusesKeepsTheRecord() {
    var world = World()
    world.run()
    world.record.orderDestruction()
    world.problems[.deleting] = BuildProblem(CloudError(.credentials))
    world.run()
    #expect(world.record.step == .deleting && world.record.blocker?.error?.kind == .credentials)
}

@Test func aMachineThatTheCloudEndsForLackOfCapacityIsTriedInTheNextZone() throws {
    var world = World()
    world.run()
    world.record.step = .booting
    var ended = try #require(world.record.founder)
    ended.state = .gone
    ended.fault = CloudError(.capacity)
    world.machines = [(ended, .zero)]
    world.run()
    #expect(world.record.step == .ready && world.record.founderZone == "b")
}

@Test func aClusterWithARoleGetsNoCredentials() throws {
    var world = World()
    world.run()
    let key = CloudCredentials(["key": "secret"])
    let handover = try #require(Handover(world.record, credentials: key))
    #expect(handover.credentials.values.isEmpty && handover.cloud.settings == ["role": "own"])
    #expect(handover.pools.map(\.template.isPublic) == [true, nil] && handover.address?.ip == "203.0.113.7")
    world.record.delegation?.role = nil
    #expect(Handover(world.record, credentials: key)?.credentials == key)
}

@Test func aCreationThatAnEarlierReleaseHasBegunOpensNoFurtherPort() throws {
    var world = World()
    world.record.plan = .init(account: "", template: .init(size: "s", image: "i"), capacity: Resources(), zones: [])
    world.record.step = .creating
    world.run()
    let handover = try #require(Handover(world.record, credentials: CloudCredentials()))
    #expect(handover.pools.allSatisfy { $0.template.isPublic == nil } && world.record.url == "https://10.0.0.1")
}

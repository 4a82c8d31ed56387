import LaunchModel
import SeededRandom
import Testing

@testable import Engine

/// Three voters with services and one worker, whose agents answer each order at once.
private struct Fleet {
    var facts = MaintenancePlanner.Facts(leader: "v1", voters: ["v1", "v2", "v3"])
    var rollout = RollingMaintenance(id: "r", since: Timestamp(milliseconds: 0), by: nil)
    var planner = MaintenancePlanner()
    var now = Duration.zero
    /// The orders so far, as "JOB NODE".
    var done: [String] = []
    var failures: [String: MaintenanceFailure.Kind] = [:]
    var silent: Set<String> = []

    init(to version: String? = "2") {
        for name in ["v1", "v2", "v3", "w"] {
            var system = NodeSystem(build: "1")
            if name != "w" { system.services = ["megam": "1"] }
            facts.nodes[name] = .init(system: system, assemblies: ["on-\(name)": 1])
        }
        rollout.packages = version.map { PackageSet(version: $0, files: []) }
    }

    mutating func tick() {
        now += .seconds(2)
        rollout = planner.next(rollout, facts, at: now)
        guard let order = rollout.order, let node = rollout.step?.node, !silent.contains(node),
            var system = facts.nodes[node]?.system, system.outcome?.order != order.id
        else { return }
        done.append("\(order.job) \(node)")
        let failure = failures["\(order.job) \(node)"].map { MaintenanceFailure($0) }
        if failure == nil, let version = order.packages?.version {
            if order.job == .agent { system.build = version }
            if order.job == .services { system.services = ["megam": version] }
        }
        system.outcome = MaintenanceOutcome(order: order.id, failure: failure)
        facts.nodes[node]?.system = system
    }

    mutating func run(until isOver: (Fleet) -> Bool = { $0.rollout.state != .running }) {
        for _ in 0..<2_000 where !isOver(self) { tick() }
    }
}

@Suite struct MaintenancePlannerTests {
    private let whole = [
        "prepare v2", "agent w", "agent v2", "agent v3", "agent v1", "services v2", "services v3", "services v1",
    ]

    @Test(arguments: 1...20) func eachJobIsOrderedOnceWhateverLeadersComeAndGo(seed: UInt64) {
        var (fleet, random) = (Fleet(), SplitMix64(seed: seed))
        for _ in 0..<500 where fleet.rollout.state == .running {
            if Int.random(in: 0..<5, using: &random) == 0 { fleet.planner = MaintenancePlanner() }
            fleet.tick()
        }
        #expect(fleet.done == whole)
        #expect(fleet.rollout.state == .done && fleet.rollout.stated?.version == "2")
    }

    @Test func theFirstFailureEndsIt() {
        var fleet = Fleet()
        fleet.failures["agent v2"] = .undone
        fleet.run()
        #expect(fleet.done == Array(whole.prefix(3)))
        #expect(fleet.rollout.failure == MaintenanceFailure(.undone, node: "v2") && fleet.rollout.stated == nil)
    }

    @Test func aMachineWhoseApplicationStaysDownIsPutBack() {
        var fleet = Fleet()
        fleet.facts.troubled = ["on-w": 1]
        fleet.run()
        #expect(fleet.done == ["prepare v2", "agent w", "undo w"])
        #expect(fleet.rollout.state == .failed && fleet.rollout.failure?.kind == .undone)
    }

    @Test func anAssemblyThatItsOwnerHasChangedHoldsNothingUp() {
        var fleet = Fleet()
        fleet.facts.troubled = ["on-w": 2]
        fleet.run()
        #expect(fleet.done == whole)
    }

    @Test func nothingBeginsWhileAVoterIsMissing() {
        var fleet = Fleet()
        fleet.facts.missingVoters = ["v3"]
        fleet.run()
        #expect(fleet.done.isEmpty && fleet.rollout.failure?.kind == .votersMissing)
    }

    @Test func aSilentMachineEndsIt() {
        var fleet = Fleet()
        fleet.silent = ["w"]
        fleet.run()
        #expect(fleet.rollout.failure == MaintenanceFailure(.silent, node: "w"))
    }

    @Test func aCancellationLetsTheMachineAtWorkFinish() {
        var fleet = Fleet()
        fleet.run { $0.done.count == 2 }
        fleet.rollout.isCancelled = true
        fleet.run()
        #expect(fleet.done.count == 2 && fleet.rollout.state == .cancelled && fleet.rollout.step == nil)
    }

    @Test(arguments: [("1", ["agent w"]), ("10", [])])
    func aMachineThatReturnsIsUpgradedButNeverDowngraded(build: String, orders: [String]) {
        var fleet = Fleet()
        fleet.facts.nodes["w"]?.isUp = false
        fleet.run()
        fleet.done = []
        fleet.facts.nodes["w"] = .init(system: NodeSystem(build: build))
        fleet.tick()
        fleet.run()
        #expect(fleet.done == orders && fleet.rollout.state == .done)
    }

    @Test func aRebootWaitsForTheDrainAndEndsIt() {
        var fleet = Fleet(to: nil)
        fleet.rollout.reboots = ["v1", "w"]
        fleet.facts.nodes["w"]?.isOccupied = true
        fleet.run { $0.now > .seconds(60) }
        #expect(fleet.done.isEmpty && fleet.rollout.step?.hasDrained == true)
        fleet.facts.nodes["w"]?.isOccupied = false
        fleet.run { $0.rollout.step?.phase == .settling }
        #expect(fleet.rollout.step?.hasDrained == false)
        fleet.run()
        #expect(fleet.done == ["reboot w", "reboot v1"] && fleet.rollout.state == .done)
    }

    private func release(for architectures: [String]) -> PackageSet {
        var packages = PackageSet(version: "2", files: [], url: "u")
        for architecture in architectures {
            for name in [PackageSet.agent] + PackageSet.services {
                let file = packages.fileName(of: name, for: architecture)
                packages.files.append(PackageSet.File(name: file, sha256: String(repeating: "0", count: 64)))
            }
        }
        return packages
    }

    @Test(arguments: ["amd64", "arm64"]) func onlyAnEngineAndTheCheckFetchOtherArchitectures(own: String) {
        let packages = release(for: ["amd64", "arm64"])
        func fetched(_ job: MaintenanceOrder.Job, _ services: [String]) -> [String] {
            packages.wantedFiles(for: job, architecture: own, services: services).map(\.name)
        }
        #expect(packages.isSound)
        #expect(fetched(.agent, ["megam"]) == ["gulpd_2_\(own).deb"])
        #expect(fetched(.services, ["megam-analytics"]) == ["megam-analytics_2_\(own).deb"])
        #expect(fetched(.services, ["megam"]).count == 8)
        #expect(fetched(.prepare, []).count == 8)
    }

    @Test func aReleaseWithoutAMachinesArchitectureIsRefused() {
        let packages = release(for: ["amd64"])
        #expect(packages.complaint(about: "v1", architecture: "amd64", needing: ["gulpd", "megam"]) == nil)
        let expected = "w needs gulpd_2_arm64.deb, which they lack; name a release that has the packages for arm64"
        #expect(packages.complaint(about: "w", architecture: "arm64", needing: ["gulpd"]) == expected)
    }

    @Test(arguments: [("1 2", "a.deb"), ("-1", "a.deb"), ("1", "../a.deb"), ("1", "-a.deb"), ("1", "a/b.deb")])
    func rootGetsNoPathOrOptionAsAName(version: String, name: String) {
        func set(_ version: String, _ name: String) -> PackageSet {
            PackageSet(
                version: version, files: [.init(name: name, sha256: String(repeating: "0", count: 64))], url: "u")
        }
        #expect(set("1", "a.deb").isSound && !set(version, name).isSound)
    }
}

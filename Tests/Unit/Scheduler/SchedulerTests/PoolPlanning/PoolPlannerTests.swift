import CloudModel
import LaunchModel
import Scheduler
import Testing

@testable import PoolPlanning

@Suite struct PoolPlannerTests {
    private var world = PoolWorld(seed: 1, minimum: 3, maximum: 3)

    private var states: [PoolMachine.State] { world.machines.map(\.state) }

    private mutating func run(seconds: Int, each: (PoolWorld) -> Void = { _ in }) {
        for _ in 0..<seconds / 5 {
            world.step(milliseconds: 5_000)
            each(world)
        }
        #expect(world.failure == nil)
    }

    private func record(_ index: Int) -> PoolMachine? { world.store.records.machines[world.cloud.machines[index].name] }

    @Test mutating func aPoolAtRestWritesNothing() {
        run(seconds: 100)
        #expect(states == [.ready, .ready, .ready])
        let revision = world.revision
        run(seconds: 200)
        #expect(world.revision == revision)
    }

    @Test(arguments: [false, true]) mutating func aFullZoneIsLeftForAnother(failsLate: Bool) {
        world.cloud.fullZone = "a"
        world.cloud.failsLate = failsLate
        run(seconds: 100)
        #expect(world.machines.map(\.zone) == ["b", "b", "b"])
        #expect(world.status.fullZones == ["a"])
        #expect(world.status.failures == [])
    }

    @Test mutating func aMachineThatIsGoneForLackOfCapacityMarksItsZone() {
        world.cloud.fullZone = "a"
        world.cloud.failsLate = true
        world.cloud.stateAfterLateFailure = .gone
        world.cloud.listsDeleted = true
        run(seconds: 100)
        #expect(world.machines.map(\.zone) == ["b", "b", "b"])
        #expect(world.status.fullZones == ["a"] && world.status.failures == [])
    }

    @Test mutating func theRecordFollowsAMachinesPublicAddress() {
        run(seconds: 100)
        for address in ["192.0.2.1", "192.0.2.2", nil] {
            world.cloud.machines[0].described.publicAddress = address
            run(seconds: 90)
            #expect(record(0)?.publicAddress == address)
        }
    }

    @Test(arguments: [false, true]) mutating func onlyADiskThatIsFullFromTheStartShapesThePool(isEarly: Bool) {
        let disk = FullDisk(path: "/", lacksInodes: false, capacity: 100, needed: 7)
        if !isEarly { run(seconds: 100) }
        for _ in 0..<100 {
            for name in world.store.cluster.nodes.keys { world.store.cluster.nodes[name]?.record?.fullDisk = disk }
            world.step(milliseconds: 1_000)
        }
        #expect(world.status.node?.release != nil)
        #expect(world.status.node?.fullDisk == (isEarly ? disk : nil))
    }

    @Test mutating func aQuotaIsReportedAndTriedAgainWithOneMachine() {
        world.cloud.quota = 1
        run(seconds: 300)
        #expect(world.status.problem?.kind == .quota)
        #expect(world.callCounts["create", default: 0] <= 6)
        world.cloud.quota = .max
        run(seconds: 400)
        #expect(states == [.ready, .ready, .ready])
        #expect(world.status.problem == nil)
    }

    @Test mutating func aRefusalIsReportedForAsLongAsAnInstanceWaits() {
        world.change { $0.minimum = 0 }
        world.cloud.quota = 0
        world.load = 1
        run(seconds: 30)
        run(seconds: 200) { #expect($0.status.problem?.kind == .quota) }
        world.load = 0
        run(seconds: 20)
        #expect(world.status.problem == nil)
    }

    @Test mutating func theBrakeHoldsUntilThePoolIsSetAgain() {
        world.change { $0.joinSeconds = 5 }
        run(seconds: 300)
        #expect(world.status.brakedAt != nil)
        #expect(world.status.failures.last?.console == ["boot: the cluster does not answer"])
        #expect(states == [])
        world.change { $0.joinSeconds = 100 }
        run(seconds: 100)
        #expect(states == [.ready, .ready, .ready])
        #expect(world.status.failures == [])
    }

    @Test mutating func aDeadMachineIsReplacedAndKeptIfItHasAVolume() {
        run(seconds: 100)
        world.giveVolume(to: 0)
        for index in 0..<3 { world.cloud.machines[index].described.state = .stopped }
        run(seconds: 200)
        #expect(record(0)?.failure?.kind == .died)
        #expect([.volumes, .volumeInUse].contains(record(0)?.reason?.kind))
        #expect(world.machines.filter(\.counts).map(\.purpose.kind) == [.replacement, .replacement, .replacement])
        #expect(world.machines.count == 4)
    }

    @Test mutating func aMachineWithBackupsStaysUntilAPersonRemovesIt() throws {
        world.wantedVoters = 1
        run(seconds: 100)
        let holder = try #require(record(2))
        world.store.cluster.nodes[holder.name]?.backups = ["shop"]
        world.change { $0.template.image = "next" }
        run(seconds: 400)
        #expect(record(2)?.reason == PoolReason(.backups, machine: holder.name, names: ["shop"]))
        #expect(world.machines.filter { $0.template.image != "next" }.map(\.name) == [holder.name])

        world.cloud.machines[2].described.state = .stopped
        run(seconds: 200)
        #expect(record(2)?.failure?.kind == .died && record(2)?.reason?.kind == .backups)
        world.orderDeletion(of: try #require(record(2)))
        run(seconds: 200)
        #expect(record(2) == nil)
    }

    @Test mutating func aNetworkCutIsNoDeathButOneSilentMachineIs() {
        run(seconds: 100)
        for index in 0..<2 { world.cloud.machines[index].cutUntil = .max }
        run(seconds: 300)
        #expect(record(0)?.reason?.kind == .networkCut)
        world.cloud.machines[1].cutUntil = 0
        world.store.cluster.isBraked = true
        run(seconds: 200)
        #expect(world.cloud.machines.count == 3)
        world.store.cluster.isBraked = false
        run(seconds: 200)
        #expect(record(0) == nil)
        #expect(world.status.failures.map(\.kind) == [.lost])
    }

    @Test(arguments: [1, 3]) mutating func aTemplateRollsNewBeforeOldAndOneAtATime(voters: Int) {
        world.wantedVoters = voters
        run(seconds: 100)
        world.change { $0.template.image = "next" }
        run(seconds: 400) { world in
            #expect((3...4).contains(world.machines.count(where: \.counts)))
            #expect(world.machines.count { $0.state == .ready } >= 3)
            #expect(world.members.count == voters)
        }
        #expect(world.machines.map(\.template.image) == ["next", "next", "next"])
    }

    @Test mutating func demandGrowsAPoolAndIdlenessShrinksItToItsVolumes() {
        world.change { $0.minimum = 0 }
        world.load = 5
        run(seconds: 100)
        #expect(world.machines.map(\.purpose.kind) == [.demand, .demand, .demand])
        world.giveVolume(to: 1)
        world.load = 0
        run(seconds: 90)
        #expect(states == [.ready, .ready, .ready])
        run(seconds: 100)
        #expect(world.machines.map(\.name) == [world.cloud.machines[1].name])
    }

    @Test mutating func neededVotersStayThoughIdle() {
        world.wantedVoters = 3
        run(seconds: 100)
        world.change { $0.minimum = 0 }
        run(seconds: 300)
        #expect(world.machines.map(\.reason?.kind) == [.neededVoter, .neededVoter])
    }

    @Test mutating func aReservedMachineStaysAsLongAsItsReservation() throws {
        run(seconds: 100)
        let reservation = try #require(Reservation("app.m.0"))
        let name = world.cloud.machines[0].name
        world.store.records.machines[name]?.reservation = reservation
        world.store.cluster.reservations = [reservation]
        run(seconds: 200)
        #expect(record(0)?.state == .ready)
        world.store.cluster.reservations = []
        run(seconds: 5)
        #expect(record(0)?.leaving == .idle)
    }

    @Test mutating func machinesWithoutARecordAreReportedUntilAPersonDecides() throws {
        let empty = world.store
        run(seconds: 100)
        world.restore(empty)
        world.change { $0.minimum = 0 }
        run(seconds: 600)
        #expect(world.machines.map(\.reason?.kind) == [.unclaimed, .unclaimed, .unclaimed])
        world.adopt(try #require(record(0)))
        world.orderDeletion(of: try #require(record(1)))
        run(seconds: 100)
        #expect((0..<3).map { record($0)?.state } == [.booting, nil, .unclaimed])
    }

    @Test mutating func aMachineThatEndsBeforeItIsSeenIsNotAskedForAgainAndAgain() {
        run(seconds: 15)
        world.killEngine()
        world.land()
        #expect(!world.cloud.machines.isEmpty)
        for index in world.cloud.machines.indices { world.cloud.machines[index].described.state = .gone }
        run(seconds: 100)
        #expect(world.status.failures.map(\.kind) == [.neverJoined, .neverJoined, .neverJoined])
    }

    @Test mutating func aMachineIsNotCreatedWhileTheRemovalOfItsRecordMayStillLand() {
        world.change { $0.minimum = 0 }
        world.load = 1
        run(seconds: 10)
        #expect(states == [.requested])
        func plan(_ forecast: MachineForecast) -> PoolPlanner.Plan {
            let time = Planner.Time(wall: Timestamp(milliseconds: world.now), uptime: world.now)
            return world.planner.plan(
                world.store.records, world.store.cluster, seats: nil, forecast: forecast, at: time)
        }
        #expect(plan(MachineForecast()).writes.flatMap(\.edits).map(\.new) == [nil])
        #expect(plan(world.forecast).calls.allSatisfy { $0.action == .list })
    }

    @Test func aRewrittenRecordKeepsTheFieldsOfANewerRelease() throws {
        var records = CloudView()
        records.apply(CloudKeys.status("p"), Array(#"{"failures": [], "newer": 1}"#.utf8), at: 1)
        var status = try #require(records.statuses["p"])
        status.brakedAt = 1
        #expect(String(decoding: records.rewritten(CloudKeys.status("p"), as: status), as: UTF8.self).contains("newer"))
    }

    @Test mutating func anUnreadablePoolLosesNoMachine() {
        run(seconds: 100)
        #expect(world.store.records.apply(CloudKeys.pool("p"), Array("{".utf8), at: 1_000) != nil)
        run(seconds: 300)
        #expect(states == [.ready, .ready, .ready])
    }
}

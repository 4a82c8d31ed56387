import LaunchModel
import Testing

@testable import Scheduler

/// Stopping, destroying, and what stays true when something has ended.
@Suite struct EndingTests {
    @Test func aDestructionOrdersEveryNodeThatMayHaveSomethingToDeleteIt() {
        var world = World(nodes: ["n1", "n2", "n3"])
        world.launch("hello", component())
        world.report(.running)
        // It moves from n1 to n2, and n1 comes back: what it wrote there is no longer its own, and nobody deletes it.
        world.lose("n1")
        world.pass(milliseconds: 6_000)
        world.report(.running)
        #expect(world.places == ["hello.web.0 on n2*"])
        #expect(world.record("hello")?.formerNodes == ["n1"])
        world.arrive("n1")
        world.lose("n2")
        #expect(world.orders.isEmpty)
        world.want("hello", .destroyed)
        #expect(world.orders == ["n1: hello", "n2: hello"])
        world.obey()
        #expect(world.store.keys(Keys.assembly("hello")).isEmpty)
        // The lost node keeps its order until it is back, even across a new launch.
        #expect(world.orders == ["n2: hello"])
        world.launch("hello", component())
        #expect(world.orders == ["n2: hello"])
    }

    @Test func aDestructionThatAnEarlierReleaseBeganIsFinishedWithOrders() throws {
        var world = World()
        world.submit("hello", [component()])
        let launch = try #require(world.store.entries[Keys.specification("hello")]?.createRevision)
        let id = KeptDirectory.ID(InstanceID(assembly: "hello", component: "web", index: 0), token: 9)
        world.store.put(Keys.kept("n2", id), KeptDirectory(since: Timestamp(milliseconds: 0), bytes: 1))
        world.store.put(
            Keys.state("hello"),
            AssemblyRecord(state: .destroying, since: Timestamp(milliseconds: 0), launch: launch, generation: 1))
        world.want("hello", .destroyed)
        #expect(world.orders == ["n2: hello"])
        world.obey()
        #expect(world.store.keys(Keys.assembly("hello")).isEmpty)
    }

    @Test func whatDependsOnOthersEndsBeforeThem() {
        var world = World()
        world.launch("shop", component("db"), component("web", dependsOn: ["db"]))
        world.report(.running, of: "shop.db.0")
        world.report(.running)
        #expect(world.state("shop") == .running)
        world.want("shop", .stopped)
        #expect(world.places == ["shop.db.0 on n1*", "shop.web.0 on n2"])
        #expect(world.state("shop") == .stopping)
        world.report(.stopped, of: "shop.web.0")
        #expect(world.places == ["shop.db.0 on n1", "shop.web.0 on n2"])
        world.report(.stopped)
        #expect(world.state("shop") == .stopped)

        world.want("shop", .running, generation: 2)
        world.report(.running, of: "shop.db.0")
        world.report(.running)
        world.want("shop", .destroyed, generation: 2)
        #expect(world.places == ["shop.db.0 on n1*"])
        world.obey()
        #expect(world.places.isEmpty)
    }

    /// Without its report the job would count as unfinished, and take room that others have by now.
    @Test func aJobOnALostNodeStaysCompletedUntilItIsUnassigned() {
        var cluster = SimulatedCluster.calm([part("job", count: 2), part("web", binds: ["job"])])
        let job = InstanceID(assembly: "a", component: "job", index: 0)
        #expect(cluster.store.assigned.values.first { $0.instance == job }?.node == "n1" && cluster.places == "web n3")
        cluster.agents[0].die(at: cluster.now)
        cluster.agents[2].machine.stopDelay = 5_000
        cluster.run(atMost: 11_000)
        cluster.want("a", .destroyed)
        cluster.run(atMost: 2_000)
        #expect(cluster.store.entries[Keys.assignment("n1", job)] != nil)
        #expect(cluster.store.value(Keys.report("n1", job), Report.self)?.state == .completed)
        cluster.expect(.done)
        #expect(cluster.store.keys(Keys.reports).isEmpty)
    }

    @Test func nothingIsWaitedForOnANodeThatIsLost() {
        var world = World(nodes: ["n1", "n2", "n3"])
        world.launch("shop", component("db"), component("web", dependsOn: ["db"]))
        world.report(.running, of: "shop.db.0")
        world.report(.running)
        world.lose("n2")
        world.want("shop", .destroyed)
        #expect(world.places.isEmpty)
    }

    @Test func aJobThatIsDoneHoldsNoRoomAndIsNotRunAgainWhenItsNodeIsLostOrItIsStarted() {
        var world = World(millicores: 500)
        var job = component("job", millicores: 400)
        job.restart.when = .never
        world.launch("shop", job)
        world.report(.completed)
        #expect(world.state("shop") == .running)
        world.launch("other", component(count: 2, millicores: 400))
        #expect(world.places == ["other.web.0 on n1*", "other.web.1 on n2*", "shop.job.0 on n1*"])
        world.want("other", .destroyed)
        world.obey()
        world.lose("n1")
        world.pass(milliseconds: 20_000)
        #expect(world.places == ["shop.job.0 on n1*"])
        #expect(world.status?.brake == nil)
        world.want("shop", .running, generation: 2)
        world.pass(milliseconds: 20_000)
        #expect(world.places == ["shop.job.0 on n1*"])
        #expect(world.state("shop") == .running)
        // But once more by a person's word.
        world.store.put(Keys.wanted("shop"), Wanted(.running, generation: 3, again: ["job": 3]))
        world.pass(milliseconds: 100)
        #expect(world.places == ["shop.job.0 on n2*"])
        world.report(.completed)
        let revision = world.store.revision
        world.pass(milliseconds: 20_000)
        #expect(world.store.revision == revision)
    }

    @Test func whatFailsAgainAndAgainIsSaidToAndGoesOn() {
        var world = World()
        world.launch("hello", component())
        world.report(.waiting, reason: "ended with exit code 1", failures: 4)
        #expect(world.state("hello") == .bootstrapped)
        world.report(.waiting, reason: "ended with exit code 1", failures: 5)
        #expect(world.state("hello") == .posterror)
        #expect(world.reason("hello").contains("ended with exit code 1"))
        world.report(.running, failures: 5)
        #expect(world.state("hello") == .running)
    }

    @Test func theFaultOfAnInstanceThatNeverStartedBeginsWithItsCause() {
        var world = World()
        world.launch("hello", component())
        world.report(.waiting, reason: "the registry cannot be reached", failures: 5)
        let start: String = "the registry cannot be reached; hello.web.0 on n1 has not started, and is tried again"
        #expect(world.reason("hello").hasPrefix(start))
    }

    @Test func aCrashLoopIsToldOnceAndItsEndToo() {
        var world = World()
        world.launch("hello", component())
        for failures in 5...8 {
            world.report(.waiting, reason: "ended with exit code 1", failures: failures, lastEnd: "exit code 1")
            world.pass(milliseconds: 10_000)
            world.report(.starting, failures: failures)
            world.pass(milliseconds: 10_000)
        }
        #expect(world.reason("hello").contains("8 times"))
        world.report(.failed, reason: "gave up")
        world.pass(milliseconds: 10_000)
        let texts = world.events("hello").map(\.text)
        let counts = ["does not stay up", "gave up"].map { words in texts.count { $0.contains(words) } }
        #expect(counts == [1, 1])
    }

    @Test(arguments: [["web", "db"], ["db", "web"]])
    func eachFailedComponentIsToldOnceInAnyOrder(order: [String]) {
        var world = World()
        world.launch("shop", component("web"), component("db", count: 2))
        for instance in order.map({ "\($0).0" }) + ["db.1"] {
            world.report(.failed, of: "shop.\(instance)", reason: "no program for \(instance)")
            world.pass(milliseconds: 10_000)
        }
        let texts = world.events("shop").map(\.text)
        #expect(texts.contains { $0.contains("no program for web.0") })
        #expect(texts.count { $0.contains("no program for db") } == 1)
    }

    @Test func aComponentWithAUserGoesToANodeWhoseAgentCanRunItAsThatUser() {
        var world = World(nodes: ["n1"])
        var web = component()
        web.user = "www-data"
        func record(_ node: String, _ only: [String]?) -> NodeRecord {
            NodeRecord(
                name: node, address: "127.0.0.1", agentAddress: "127.0.0.1:1",
                capacity: Resources(millicores: 1_000, memoryBytes: 1 << 30), version: "1", onlyUser: only)
        }
        world.store.put(Keys.node("n1"), record("n1", ["gulp", "999"]))
        world.launch("hello", web)
        #expect(world.state("hello") == .preerror)
        #expect(world.reason("hello").contains("1 cannot run it as user www-data"))
        world.store.put(Keys.node("n1"), record("n1", ["www-data", "33"]))
        world.pass()
        #expect(world.places == ["hello.web.0 on n1*"])
    }
}

import LaunchModel
import Testing

@testable import Scheduler

extension SimulatedCluster {
    /// Returns a cluster without faults, in which the components run as assembly `a`.
    static func calm(nodes: Int = 3, _ components: [ComponentSpecification] = [], policies: [Policy]? = nil) -> Self {
        var cluster = SimulatedCluster(seed: 1, nodes: nodes)
        (cluster.isCalm, cluster.oracle.isGentle) = (true, true)
        guard !components.isEmpty else { return cluster }
        cluster.launch("a", components, policies: policies)
        cluster.expect(.done)
        cluster.run(atMost: 500)
        return cluster
    }

    /// Runs until the last request has ended, and checks how it did.
    mutating func expect(_ state: Request.State, _ words: String = "", at place: SourceLocation = #_sourceLocation) {
        run { $0.lastRequest?.state.isFinal == true }
        let (found, reason, complaints) = (lastRequest?.state, lastRequest?.reason ?? "", oracle.complaints)
        #expect(
            found == state && (words.isEmpty || reason.contains(words)) && complaints.isEmpty, "\(reason)",
            sourceLocation: place)
    }

    var starts: [String] { agents.flatMap(\.machine.starts).sorted() }
    var places: String { runs("a").map { "\($0.instance.component) \($0.node)" }.joined(separator: ", ") }
    var retired: Int { agents.flatMap(\.retired).count }
    func told(_ words: String) -> Int { oracle.events.count { $0.contains(words) } }
}

/// Updates, volumes, drains, bindings and requests, one case at a time. The oracle judges each transaction on the way.
@Suite struct ChangeTests {
    @Test(arguments: [(1, 1, "in place", 0), (3, 1, "beside", 2), (3, 0, "beside", 2)])
    func anUpdateReplacesOnlyWhatHasChanged(nodes: Int, unavailable: Int, how: String, retired: Int) {
        var cluster = SimulatedCluster.calm(nodes: nodes, [part("db"), part("web", count: 2, binds: ["db"])])
        cluster.revise("a") {
            $0.components[1].arguments = ["2"]
            $0.components[1].update?.maxUnavailable = unavailable
        }
        cluster.expect(.done, "revision 2 is running")
        #expect(
            [cluster.told(how), cluster.retired, cluster.starts.count, cluster.told("ann@home")] == [2, retired, 5, 2])
    }

    @Test func anUpdateThatCannotRunGoesBackAndSaysWhy() {
        let cases: [(String, (inout ComponentSpecification) -> Void)] = [
            ("not healthy after 5s: status 500", { $0.command = "sick" }),
            ("ended with exit code 1", { $0.command = "crash" }),
            ("1000 millicores free", { $0.requirements.resources.millicores = 5_000 }),
            ("needs a second node", { $0.update?.maxUnavailable = 0 }),
        ]
        var cluster = SimulatedCluster.calm(nodes: 1, [part("web", count: 2)])
        for (reason, change) in cases {
            cluster.revise("a") {
                $0.components[0].arguments = ["2"]
                change(&$0.components[0])
            }
            cluster.expect(.failed, reason)
        }
        #expect(cluster.state("a")?.settledRevision == 9 && cluster.starts.count { $0.hasPrefix("a.web.1") } == 1)
        cluster.revise("a") { $0.components[0].command = "crash" }
        cluster.store.delete([Keys.revision("a", 9)])
        cluster.expect(.failed, "revision 9 is missing")
    }

    @Test func aWayBackThatFailsGoesNoFurther() {
        var cluster = SimulatedCluster.calm(nodes: 1, [part("web")])
        cluster.agents[0].machine.sick = InstanceID("a.web.0")
        cluster.revise("a") { $0.components[0].arguments = ["2"] }
        cluster.expect(.failed, "this is already the rollback")
        cluster.agents[0].machine.sick = nil
        cluster.run(atMost: 1_000)
        #expect(cluster.state("a")?.settledRevision == 3)
    }

    @Test func noWayBackRunsAJobAgain() {
        var cluster = SimulatedCluster.calm([part("web"), part("job")])
        cluster.revise("a") { $0.components[1].command = "crash" }
        cluster.expect(.failed, "rolled back to revision 1")
        cluster.revise("a") { $0.components.removeLast() }
        cluster.expect(.done)
        cluster.revise("a", .rollback, restoring: 1)
        cluster.revise("a", .scale) { $0.components[0].count = 2 }
        cluster.expect(.done)
        #expect(cluster.starts == ["a.job.0 crash", "a.job.0 run", "a.web.0 run", "a.web.1 run"])
    }

    @Test func anAssemblyThatNeverRanOrIsStoppedCanBeUpdated() {
        var cluster = SimulatedCluster.calm()
        cluster.launch("a", [part("web", millicores: 5_000)])
        cluster.run(atMost: 5_000)
        cluster.elect()
        cluster.expect(.failed, "given up after 6 attempts: no node can take")
        #expect((31_000..<33_000).contains(cluster.now))
        cluster.revise("a") { $0.components = [part("web")] }
        cluster.expect(.done)
        cluster.want("a", .stopped)
        cluster.revise("a") { $0.components[0].arguments = ["3"] }
        cluster.expect(.done, "next start")
        cluster.want("a", .running)
        cluster.expect(.done)
        #expect(cluster.starts == ["a.web.0 run", "a.web.0 run 3"])
    }

    @Test func aScaleDownGoesOnWhileItRestartsUpdatedConsumers() {
        var cluster = SimulatedCluster.calm([part("web", count: 2), part("alone", binds: ["web"])])
        cluster.revise("a") { ($0.components[0].count, $0.components[1].arguments) = (1, ["2"]) }
        cluster.expect(.done)
    }

    @Test func aRenamedComponentGetsThePortOfTheOldOne() {
        var cluster = SimulatedCluster.calm(nodes: 1, [part("front")])
        cluster.revise("a") { $0.components[0].name = "door" }
        cluster.expect(.done)
        #expect(cluster.places == "door n1" && cluster.store.keys("/app/") == ["/app/a/bindings/door"])
    }

    @Test func anInstanceStaysWithItsVolumeUntilAPersonSaysOtherwise() throws {
        var cluster = SimulatedCluster.calm([part("web"), part("db")])
        cluster.store.put([("/app/a/own", [])])
        cluster.want("a", .destroyed)
        cluster.expect(.done)
        cluster.launch("a", [part("db")])
        cluster.drain("n2")
        cluster.expect(.done, "1 instance stays: a.db.0 has its volumes on n2")
        let (db, _, run) = try #require(cluster.runs("a").first)
        cluster.agents[1].die(at: cluster.now)
        cluster.run(atMost: 17_000)
        #expect(cluster.state("a")?.hindrances?["a.db.0"]?.contains("n2 is lost, and it waits") == true)
        cluster.move(db, MoveOrder(token: run.token, withoutData: true))
        cluster.expect(.done, "is on n1")
        #expect(cluster.store.keys(Keys.volumes).count == 2 && cluster.store.entries["/app/a/own"] != nil)
        cluster.want("a", .destroyed, deletesVolumes: true)
        cluster.expect(.done)
        cluster.agents[1].comeBack()
        cluster.run(atMost: 500)
        #expect(cluster.store.keys(Keys.volumes) + cluster.store.keys("/app/") == [])
    }

    @Test func aFailedMoveDoesNotLeaveTheDataLater() throws {
        var cluster = SimulatedCluster.calm([part("db")])
        let (db, _, run) = try #require(cluster.runs("a").first)
        cluster.drain("n2")
        cluster.move(db, MoveOrder(token: run.token, node: "n2", withoutData: true))
        cluster.expect(.failed, "n2 is drained")
        cluster.store.delete([Keys.drain("n2")])
        cluster.run(atMost: 3_000)
        #expect(cluster.places == "db n1")
    }

    @Test func aMoveThatEndsElsewhereHasFailed() throws {
        var cluster = SimulatedCluster.calm([part("web")])
        let (web, _, run) = try #require(cluster.runs("a").first)
        cluster.drain("n3")
        cluster.revise("a") { $0.components[0].arguments = ["2"] }
        cluster.move(web, MoveOrder(token: run.token, node: "n3"))
        cluster.expect(.failed, "placed on n2 before it could move to n3")
    }

    @Test func anUpdateKeepsTheSpread() {
        let spread = Policy(name: "p", components: ["web"], place: .init(.spread))
        var cluster = SimulatedCluster.calm([part("web", count: 3)], policies: [spread])
        cluster.revise("a") { $0.components[0].arguments = ["2"] }
        cluster.expect(.done)
        #expect(cluster.places == "web n1, web n2, web n3")
    }

    @Test func policiesDoNotWaitForAnUpdateThatWaitsForThem() {
        var cluster = SimulatedCluster.calm(nodes: 1, [part("db"), part("web", binds: ["db"])])
        cluster.agents[0].machine.sick = InstanceID("a.db.0")
        cluster.run(atMost: 500)
        cluster.revise("a") { $0.components[1].arguments = ["2"] }
        cluster.run(atMost: 1_000)
        #expect(cluster.state("a")?.isRolloutStuck == true)
        cluster.agents[0].machine.sick = nil
        cluster.expect(.done)
    }

    /// The update is in place on one node, and side by side on two. An unrelated component is broken meanwhile.
    @Test(arguments: [1, 2]) func anOldRunThatEndsSlowlyFailsNoUpdate(nodes: Int) {
        var web = part("web")
        web.stopGraceMilliseconds = 60_000
        var cluster = SimulatedCluster.calm(nodes: nodes, [web, part("alone")])
        cluster.agents[0].machine.stopDelay = 40_000
        cluster.agents[nodes - 1].machine.sick = InstanceID("a.alone.0")
        cluster.revise("a") { $0.components[0].arguments = ["2"] }
        cluster.expect(.done)
    }

    @Test func aChangedBindingDoesNotDisturbARunThatMustBeTheOnlyOne() {
        var world = World()
        var record: NodeRecord? = world.store.value(Keys.node("n1"))
        record?.features = [Feature.revisions.rawValue]
        world.store.put([(Keys.node("n1"), record?.json ?? [])])
        world.launch("a", part("alone", count: 2), part("job", binds: ["alone"]))
        for _ in 0..<2 { world.report(.running) }
        world.report(.waiting, of: "a.alone.1")
        let job = world.assignments().first { $0.value.component.name == "job" }?.value
        #expect(job?.boundVersion == 2 && job?.notes?.restartingVersion == nil)
    }

    @Test func aGroupComesTogetherAndMovesAsAWhole() {
        var cluster = SimulatedCluster.calm([part("web"), part("alone")])
        cluster.revise("a", .policy) {
            $0.policies = [Policy(name: "p", components: ["web", "alone"], place: .init(.together))]
        }
        cluster.run(atMost: 5_000)
        #expect(cluster.places == "alone n2, web n2")
        cluster.drain("n2")
        cluster.expect(.done, "nothing runs on n2")
        cluster.agents[0].die(at: cluster.now)
        cluster.run(atMost: 18_000)
        #expect(cluster.places == "alone n3, web n3" && cluster.retired == 0)
        cluster.drain("n3")
        cluster.expect(.failed, "2 instances stay")
    }

    @Test(arguments: 2...4) func aGroupThatIsSplitEvenlyComesTogether(nodes: Int) {
        let names = ["a", "b", "c", "d"]
        var cluster = SimulatedCluster.calm(nodes: nodes, names.map { part($0) })
        cluster.revise("a", .policy) { $0.policies = [Policy(name: "p", components: names, place: .init(.together))] }
        cluster.run(atMost: 30_000)
        let places = cluster.runs("a").map(\.node)
        #expect(places.count == 4 && Set(places).count == 1, "\(cluster.places)")
        #expect(cluster.starts.count <= 4 + 3 && cluster.oracle.complaints.isEmpty)
    }

    @Test func aChangedBindingRollsPastAnUnhealthyInstance() {
        var cluster = SimulatedCluster.calm([part("cache"), part("web", count: 3, binds: ["cache"])])
        for index in 0...2 { cluster.agents[index].machine.sick = InstanceID("a.web.0") }
        cluster.revise("a") { $0.components[0].arguments = ["2"] }
        var isServed = true
        cluster.run(atMost: 10_000) { cluster in
            let healthy = cluster.runs("a").filter { $0.run.state == .running && !$0.run.isStopping }
            let hosts = healthy.filter { $0.instance.component == "cache" }.map(\.node)
            if !healthy.contains(where: { hosts.contains($0.run.assignment.bound?["cache"]?["CACHE_HOST"] ?? "") }) {
                isServed = false
            }
            return false
        }
        cluster.expect(.done)
        #expect(isServed && cluster.starts.count == 8)
        #expect(cluster.state("a")?.reason == "a.web.0 on n2 is unhealthy: status 500")
    }

    @Test func flappingHealthIsSummedUp() {
        var cluster = SimulatedCluster.calm(nodes: 1, [part("web")])
        for round in 0..<30 {
            cluster.agents[0].machine.sick = round % 2 == 0 ? InstanceID("a.web.0") : nil
            cluster.run(atMost: 500)
        }
        cluster.now += StepDraft.unrestWindow
        cluster.run(atMost: 500)
        #expect([cluster.told("unhealthy"), cluster.told("no event: 10; now it is running")] == [10, 1])
    }

    @Test func anEndIsToldOnceAndAnotherLaunchsSteeringNever() {
        var cluster = SimulatedCluster.calm()
        var job = part("job")
        job.command = "crash"
        cluster.launch("a", [job])
        cluster.steer("a") { $0.launch += 1 }
        for _ in 0..<2 {
            cluster.elect()
            cluster.run(atMost: 1_500)
        }
        #expect([cluster.told("its last lines: out of luck"), cluster.told("policy p")] == [1, 0])
    }

    @Test func endpointsAndEndedRequestsAreBounded() {
        let one = Endpoints.Instance(
            instance: InstanceID("a.b.0")!, host: "h", outputs: ["x": String(repeating: "y", count: 500)])
        let cut = Endpoints(instances: Array(repeating: one, count: 40)).cut(to: 2_000) { $0.json.count }
        #expect(cut.instances.count == 20 && cut.instances.first == one)
        var ended = Dictionary(uniqueKeysWithValues: (0...1_000).map { ("\($0)", Int64($0)) })
        #expect(RequestQueue.prune(ended)?.deletes.last == .key(Keys.request("99")))
        ended["0"] = nil
        #expect(RequestQueue.prune(ended) == nil)
    }
}

import CloudModel
import LaunchModel
import Testing

@testable import Scheduler

extension SimulatedCluster {
    fileprivate func cause(_ kind: Cause.Kind, of name: String = "a") -> Cause? {
        let record = state(name)
        return ([record?.cause].compactMap(\.self) + (record?.blockers ?? [:]).values).compactMap { $0.first(kind) }
            .first
    }

    fileprivate mutating func settle() {
        run(atMost: 8_000)
        let complaints = oracle.complaints
        #expect(complaints.isEmpty)
    }

    fileprivate static func secure(labels: [String: [String: String]] = [:]) -> Self {
        var cluster = SimulatedCluster.calm()
        cluster.secure(labels: labels)
        return cluster
    }
}

@Suite struct QuotaTests {
    @Test func onlyOneOfTwoLaunchesAtOnceGetsTheQuota() {
        var cluster = SimulatedCluster.calm()
        cluster.changeRules { $0.quota.millicores = 300 }
        cluster.store.put(Keys.organisation("c"), Ownership(organisation: "other"))
        for name in ["a", "b", "c"] { cluster.launch(name, [part("web", count: 2)]) }
        cluster.settle()
        #expect(["a", "b", "c"].map { cluster.state($0)?.state } == [.running, .preerror, .running])
        let cause = cluster.cause(.cpuQuota, of: "b")
        #expect([cause?.used, cause?.needed, cause?.capacity] == [200, 200, 300])
        #expect(cause?.sentence.contains("megam organisations set-quota default --cores N") == true)
        cluster.want("a", .destroyed)
        cluster.settle()
        #expect(cluster.state("b")?.state == .running)
    }

    @Test func aPolicyScalesUpToTheQuotaAndALowerOneStopsNothing() {
        let rule = ScaleRule(metric: "cpu", target: 1, minimum: 1, maximum: 4)
        var cluster = SimulatedCluster.calm(
            [part("web")], policies: [Policy(name: "p", components: ["web"], scale: rule)])
        cluster.changeRules { $0.quota.instances = 3 }
        cluster.steer("a") { $0.counts["web"] = 4 }
        cluster.settle()
        #expect(cluster.runs("a").count == 3 && cluster.cause(.instanceQuota)?.instance?.index == 3)
        cluster.changeRules { $0.quota.instances = 0 }
        cluster.settle()
        #expect(cluster.runs("a").count == 3)
        cluster.changeRules { $0.quota.instances = nil }
        cluster.settle()
        #expect(cluster.runs("a").count == 4)
    }

    @Test(arguments: [(3, "beside"), (2, "in place"), (1, "in place")])
    func anUpdateOverlapsOnlyWithinTheQuota(quota: Int, how: String) {
        var cluster = SimulatedCluster.calm([part("web", count: 2)])
        cluster.changeRules { $0.quota.instances = Int64(quota) }
        cluster.revise("a") { $0.components[0].arguments = ["2"] }
        cluster.expect(.done)
        #expect(cluster.told(how) == 2)
    }

    @Test func anUpdateThatNeedsMoreThanTheQuotaGoesBack() {
        let changes: [(String, (inout ComponentSpecification) -> Void)] = [
            ("max-unavailable 0 needs a second run", { $0.update?.maxUnavailable = 0 }),
            ("needs 100 millicores more", { $0.requirements.resources.millicores = 200 }),
            ("requirements.cores is missing", { $0.requirements.resources.millicores = 0 }),
        ]
        for (words, change) in changes {
            var cluster = SimulatedCluster.calm([part("web")])
            cluster.changeRules { $0.quota.millicores = 100 }
            cluster.revise("a") {
                $0.components[0].arguments = ["2"]
                change(&$0.components[0])
            }
            cluster.expect(.failed, words)
            #expect(cluster.starts.count == 1)
        }
    }

    @Test func aFullQuotaBlocksNeitherADrainNorARescue() {
        var cluster = SimulatedCluster.calm([part("web", millicores: 0)])
        cluster.changeRules { $0.quota = Quota(millicores: 100, instances: 1) }
        cluster.drain("n1")
        cluster.expect(.done)
        cluster.settle()
        #expect(cluster.places == "web n2")
        cluster.oracle.isGentle = false
        cluster.agents[1].die(at: cluster.now)
        cluster.run(atMost: 30_000)
        cluster.settle()
        #expect(cluster.places == "web n3")
        cluster.revise("a", .scale) { $0.components[0].count = 2 }
        cluster.run(atMost: 1_000)
        #expect(cluster.cause(.resourceUndeclared)?.field == "requirements.cores")
    }

    @Test func unreadableRulesAllowNoGrowth() {
        var cluster = SimulatedCluster.calm()
        cluster.store.put([(Keys.rules(of: "default"), Array("{".utf8))])
        cluster.launch("a", [part("web")])
        cluster.settle()
        #expect(cluster.runs("a").isEmpty && cluster.cause(.unreadableRules) != nil)
    }
}

@Suite struct WallTests {
    private var rooted: ComponentSpecification {
        var web = part("web")
        web.user = "root"
        return web
    }

    private func permissions(_ cluster: SimulatedCluster) -> [Permissions?] {
        cluster.store.assigned.keys.map { cluster.store.value($0, Assignment.self)?.permissions }
    }

    @Test func anOpenClusterNeedsNoPermissionUntilItBecomesSecure() {
        var cluster = SimulatedCluster.calm([rooted])
        #expect(permissions(cluster) == [nil])
        cluster.changeRules { $0.permissions = [.root] }
        cluster.secure()
        cluster.settle()
        #expect(permissions(cluster) == [[.root]] && cluster.starts.count == 1)
    }

    @Test func aLaunchWaitsForItsPermissionAndARevocationPreventsTheNextRun() {
        var cluster = SimulatedCluster.secure()
        cluster.launch("a", [rooted])
        cluster.settle()
        #expect(cluster.store.assigned.isEmpty)
        #expect(cluster.cause(.permissionMissing)?.sentence.hasSuffix("megam organisations grant default root") == true)
        cluster.changeRules { $0.permissions = [.root] }
        cluster.settle()
        #expect(cluster.state("a")?.state == .running)

        cluster.changeRules { $0.permissions = [] }
        cluster.settle()
        #expect(
            cluster.runs("a").count == 1 && permissions(cluster) == [[]] && cluster.cause(.permissionRevoked) != nil)
        for state in [Wanted.State.stopped, .running] {
            cluster.want("a", state)
            cluster.settle()
        }
        #expect(cluster.runs("a").isEmpty && cluster.cause(.permissionMissing)?.field == "user")
    }

    @Test func aWorkerHasOnlyTheLabelsAndTheZoneThatWereRecorded() {
        var cluster = SimulatedCluster.secure(labels: ["n3": ["disk": "fast", "zone": "dmz"]])
        cluster.run(atMost: 500)
        var claimed: NodeRecord? = cluster.store.value(Keys.node("n2"))
        claimed?.labels = ["disk": "fast"]
        claimed?.zone = "dmz"
        if let claimed { cluster.store.put(Keys.node("n2"), claimed) }
        var (web, cache) = (part("web"), part("cache"))
        web.requirements.labels = ["disk": "fast"]
        cache.requirements.zone = "dmz"
        cluster.launch("a", [web, cache])
        cluster.expect(.done)
        #expect(cluster.places == "cache n3, web n3")
    }

    @Test func aNodeThatTheAuthorityDoesNotKnowGetsNothing() {
        var cluster = SimulatedCluster.secure()
        cluster.store.admissions.roles = [:]
        cluster.elect()
        cluster.launch("a", [part("web")])
        cluster.settle()
        #expect(cluster.cause(.nodeNotAdmitted)?.count == 3)
    }

    @Test func aWorkerCannotBlockOrAttractAnInstanceThatItNeverHad() {
        var cluster = SimulatedCluster.secure()
        for component in ["db", "alone"] {
            cluster.forgeRecords(of: InstanceID(assembly: "a", component: component, index: 0))
        }
        cluster.launch("a", [part("db"), part("alone")])
        cluster.expect(.done)
        cluster.want("a", .destroyed)
        cluster.expect(.done)
    }

    @Test func aWorkersVolumeOutlastsItsAssemblyButCannotPassForNewerData() {
        var cluster = SimulatedCluster.secure()
        let db = InstanceID(assembly: "a", component: "db", index: 0)
        func relaunch() {
            cluster.want("a", .destroyed)
            cluster.settle()
            cluster.launch("a", [part("db")])
            cluster.expect(.done)
        }
        cluster.launch("a", [part("db")])
        cluster.expect(.done)
        for node in ["n2", "n3"] {
            cluster.move(db, MoveOrder(token: cluster.runs("a").first?.run.token ?? 0, node: node, withoutData: true))
            cluster.expect(.done)
        }
        relaunch()
        #expect(cluster.places == "db n3")

        cluster.want("a", .destroyed)
        cluster.settle()
        let forged = VolumeRecord(since: Timestamp(milliseconds: 0), token: .max)
        cluster.store.put(Keys.volume("n2", .init(db, name: "data")), forged)
        let view = cluster.store.readAll().checkedAssembly("a")
        #expect(view?.newestVolume(of: db, part("db"))?.node == "n3")
        cluster.store.delete(cluster.store.keys(Keys.volumes))
        cluster.settle()
        #expect(cluster.store.keys(Keys.formerAssignments).isEmpty)
    }
}

@Suite struct OwnMachineTests {
    private func owner(_ name: String, of machine: String, count: Int = 1) -> ComponentSpecification {
        var component = part(name, count: count)
        component.requirements.machine = machine
        return component
    }

    @Test func aReservedNodeTakesItsInstancesAndNoOthers() {
        var cluster = SimulatedCluster.secure(labels: ["n3": [Reservation.label: "a.m.0"]])
        cluster.launch("b", [part("web", count: 6)])
        cluster.launch("a", [owner("web", of: "m"), owner("cache", of: "m")])
        cluster.settle()
        #expect(cluster.runs("a").map(\.node) == ["n3", "n3"])
        #expect(Set(cluster.runs("b").map(\.node)) == ["n1", "n2"])
    }

    @Test func anInstanceWaitsForItsOwnMachine() {
        var cluster = SimulatedCluster.secure(labels: ["n3": [Reservation.label: "a.m.0"]])
        cluster.launch("a", [owner("web", of: "m", count: 2)])
        cluster.settle()
        let cause = cluster.cause(.noNodeFits)
        #expect(cause?.instance?.index == 1 && cause?.first(.notOwnMachine)?.count == 3)
        #expect(cause?.nextSteps.map(\.action) == [.awaitOwnMachine])
    }

    @Test func aLaunchIsNotGivenUpWhileAMachineBoots() {
        var cluster = SimulatedCluster.calm()
        var machine = PoolMachine(
            name: "p-1", pool: "p", cloud: "c", zone: nil, template: MachineTemplate(size: "s", image: "i"),
            purpose: .init(.demand), state: .booting, at: Timestamp(milliseconds: 0))
        cluster.launch("a", [part("web", millicores: 1_000_000)])
        cluster.run(atMost: 1_000)
        cluster.store.put(CloudKeys.machine(machine.name), machine)
        cluster.run(atMost: 40_000)
        #expect(cluster.lastRequest?.state == .working && cluster.lastRequest?.cause?.kind == .waitsForMachine)
        #expect(cluster.state("a")?.cause?.nextSteps == [])
        machine.state = .deleting
        cluster.store.put(CloudKeys.machine(machine.name), machine)
        cluster.expect(.failed, "add a node")
    }

    @Test func aRevisionWaitsForANodeWhileAMachineBoots() {
        var cluster = SimulatedCluster.calm([part("web")])
        var machine = PoolMachine(
            name: "p-1", pool: "p", cloud: "c", zone: nil, template: MachineTemplate(size: "s", image: "i"),
            purpose: .init(.demand), state: .booting, at: Timestamp(milliseconds: 0))
        cluster.store.put(CloudKeys.machine(machine.name), machine)
        cluster.revise("a") { $0.components.append(part("cache", millicores: 1_000_000)) }
        cluster.run(atMost: 20_000)
        #expect(cluster.cause(.noNodeFits) != nil && cluster.cause(.noPlaceInTime) == nil)
        machine.state = .deleting
        cluster.store.put(CloudKeys.machine(machine.name), machine)
        cluster.expect(.failed)
    }

    @Test func aSharedMachineCountsOnceAndAQuotaOfCoresAllowsNone() {
        let labels = ["n2": [Reservation.label: "a.m.0"], "n3": [Reservation.label: "b.m.0"]]
        var cluster = SimulatedCluster.secure(labels: labels)
        cluster.changeRules { $0.quota.millicores = 10_000 }
        cluster.launch("a", [owner("web", of: "m"), owner("cache", of: "m")])
        cluster.settle()
        #expect(cluster.cause(.machineQuota)?.needed == 1 && cluster.runs("a").isEmpty)
        cluster.changeRules { $0.quota.machines = 1 }
        cluster.settle()
        #expect(cluster.runs("a").count == 2)
        cluster.launch("b", [owner("web", of: "m")])
        cluster.settle()
        #expect(cluster.cause(.machineQuota, of: "b")?.used == 1 && cluster.runs("b").isEmpty)
        cluster.changeRules { $0.quota.machines = 2 }
        cluster.settle()
        #expect(cluster.runs("b").map(\.node) == ["n3"])
    }

    @Test func componentsThatStayTogetherShareAMachineAndKeepItInAnUpdate() {
        func specification(together: [String]) -> AssemblySpecification {
            var made = AssemblySpecification(name: "a", components: (together + ["web"]).map { part($0) })
            made.policies = [Policy(name: "p", components: together, place: PlaceRule(.together))]
            return made
        }
        var (first, second) = (specification(together: ["m", "n"]), specification(together: ["b", "m", "n"]))
        first.reserveMachines()
        second.reserveMachines(after: first)
        #expect(first.components.map(\.requirements.machine) == ["m", "m", "web"])
        #expect(second.components.map(\.requirements.machine) == ["m", "m", "m", "web"])
        #expect(second.complaint() == nil)
        second.components[0].count = 2
        #expect(second.complaint()?.field.hasSuffix("together") == true)
    }
}

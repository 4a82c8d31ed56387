import LaunchModel
import Scheduler
import Testing

/// A component with a primary and volumes that are copies.
struct PrimaryTests {
    private static func member(_ index: Int) -> InstanceID { InstanceID(assembly: "a", component: "db", index: index) }

    private func launched() -> SimulatedCluster {
        var db = part("db", count: 3)
        db.hasNames = true
        db.ports?[0].inside = 5432
        db.volumes?[0].isCopy = true
        db.primary = PrimaryRule(HealthCheck(.tcp))
        db.primary?.handOver = ["step-down"]
        db.primary?.handOverWithinMilliseconds = 4_000
        db.primary?.rebuildAfterMilliseconds = 20_000
        var cluster = SimulatedCluster.calm([])
        cluster.oracle.isGentle = false
        cluster.launch("a", [db])
        cluster.run(atMost: 3_000)
        #expect(cluster.runs("a").count == 3 && cluster.state("a")?.state != .running)
        #expect(cluster.named("db").isEmpty)
        cluster.promote(Self.member(0))
        cluster.expect(.done)
        return cluster
    }

    @Test func theNamesFollowTheNewestClaimBeforeTheFormerPrimarysLeaseEnds() {
        var cluster = launched()
        let nodes = cluster.runs("a").map(\.node)
        #expect(cluster.named("db") == [nodes[0]] && cluster.named("db-replicas") == nodes.dropFirst().sorted())
        cluster.change(nodes[0]) { [now = cluster.now] in $0.cut(at: now) }
        cluster.change(nodes[2]) { $0.machine.primary = Self.member(2) }
        cluster.run(atMost: 1_000)
        #expect(cluster.named("db") == [nodes[2]])
        #expect(cluster.told("a.db.2 on \(nodes[2]) is the primary") == 1 && cluster.told("is the primary") == 2)
    }

    @Test(arguments: [true, false])
    func anUpdateTakesThePrimaryLastAndHasItHandOver(succeeds: Bool) {
        var cluster = launched()
        var order: [Int] = []
        cluster.revise("a") { $0.components[0].arguments = ["2"] }
        while cluster.lastRequest?.state.isFinal != true, cluster.now < 200_000 {
            cluster.tick()
            let runs = cluster.runs("a")
            order += runs.filter { $0.run.assignment.revision == 2 && !order.contains($0.instance.index) }
                .map(\.instance.index)
            if runs.first?.run.assignment.handsOver == true {
                #expect(runs.count { $0.run.state == .running } == 3)
                if succeeds { cluster.promote(Self.member(1)) }
            }
        }
        cluster.expect(.done)
        #expect(order.sorted() == [0, 1, 2] && order.last == 0 && cluster.told("hands over") == 1)
    }

    @Test func aSurplusPrimaryHandsOverOnlyWhenTheOtherSurplusHasEnded() {
        var cluster = launched()
        cluster.promote(Self.member(2))
        cluster.run(atMost: 1_000)
        cluster.revise("a", .scale) { $0.components[0].count = 1 }
        #expect(cluster.run { $0.runs("a").last?.run.assignment.handsOver == true })
        #expect(cluster.runs("a").map(\.instance.index) == [0, 2])
        cluster.promote(Self.member(0))
        cluster.expect(.done)
        #expect(cluster.runs("a").count == 1)
    }

    @Test func aLostCopyStartsEmptyOnlyWhileAnotherInstanceIsThePrimary() throws {
        var cluster = launched()
        let home = try #require(cluster.runs("a").first?.node)
        cluster.change(home) { [now = cluster.now] in $0.die(at: now) }
        cluster.run(atMost: SimulatedNode.leaseTime + 10_000)
        #expect(
            cluster.state("a")?.blockers?["a.db.0"]?.kind == .awaitsSuccessor && cluster.state("a")?.state != .posterror
        )
        cluster.run(atMost: 90_000)
        #expect(cluster.runs("a").map(\.instance.index) == [1, 2] && cluster.state("a")?.state == .posterror)
        cluster.promote(Self.member(1))
        #expect(cluster.run { $0.runs("a").count == 3 })
        #expect(cluster.told("starts with empty volumes") == 1 && cluster.oracle.complaints == [])
        #expect(cluster.store.keys(Keys.volumes).count == 4)
    }

    @Test func aNodeThatReturnsInTimeKeepsItsCopy() throws {
        var cluster = launched()
        let home = try #require(cluster.runs("a").last?.node)
        cluster.change(home) { [now = cluster.now] in $0.die(at: now) }
        cluster.run(atMost: SimulatedNode.leaseTime + 15_000)
        cluster.change(home) { $0.comeBack() }
        cluster.run(atMost: 60_000)
        #expect(cluster.runs("a").last?.node == home && cluster.store.keys(Keys.volumes).count == 3)
    }

    @Test func aDrainedPrimaryHandsOverBeforeItLeavesItsVolume() throws {
        var cluster = launched()
        let home = try #require(cluster.runs("a").first?.node)
        cluster.drain(home)
        #expect(cluster.run { $0.runs("a").first?.run.assignment.handsOver == true })
        #expect(cluster.runs("a").first?.node == home)
        cluster.promote(Self.member(2))
        #expect(cluster.run { $0.runs("a").count { $0.node != home } == 3 })
        #expect(cluster.oracle.complaints == [])
    }
}

extension SimulatedCluster {
    fileprivate mutating func change(_ node: String, _ change: (inout SimulatedNode) -> Void) {
        for index in agents.indices where agents[index].name == node { change(&agents[index]) }
    }

    fileprivate mutating func promote(_ instance: InstanceID) {
        for index in agents.indices { agents[index].machine.primary = instance }
    }

    /// The nodes to which a name leads.
    fileprivate func named(_ name: String) -> [String] {
        let record: NameRecord? = store.value(Keys.names("a"))
        return record?.components.first { $0.name == name }?.targets.map(\.node).sorted() ?? []
    }
}

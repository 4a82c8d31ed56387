import LaunchModel
import Scheduler
import Testing

/// Restores, imports and moves with data.
struct SeedTests {
    private let seed = VolumeSeed([.init(volume: "data", upload: "0123abcd")])

    @Test(arguments: ["n1", "n2"])
    func aSeedReachesOneNewAssignmentAndGoesWhenItHasRun(node: String) throws {
        var cluster = SimulatedCluster.calm([part("db")])
        // A person wants this run replaced, although its component has not changed.
        cluster.oracle.isGentle = false
        let (db, _, run) = try #require(cluster.runs("a").first)
        var order = MoveOrder(token: run.token, node: node, withoutData: true)
        order.seed = seed
        cluster.move(db, order)
        cluster.run { $0.store.value(Keys.assignment(node, db), Assignment.self)?.seed != nil }
        #expect(cluster.store.value(Keys.assignment(node, db), Assignment.self)?.seed == seed)
        cluster.expect(.done, "is on \(node)")
        cluster.run(atMost: 2_000)
        #expect(cluster.places == "db \(node)" && cluster.runs("a").first?.run.token != run.token)
        #expect(cluster.agents.flatMap(\.machine.starts).count == 2 && cluster.told("an archive is imported") == 1)
        #expect(cluster.store.value(Keys.assignment(node, db), Assignment.self)?.seed == nil)
    }

    @Test func aChangedBackupReachesTheAgentAndRestartsNothing() throws {
        var cluster = SimulatedCluster.calm([part("db")])
        let (db, node, _) = try #require(cluster.runs("a").first)
        let backup = BackupSpecification(schedule: "0 3 * * *", to: "node:n3", password: "word")
        cluster.revise("a") { $0.components[0].backup = backup }
        cluster.expect(.done)
        #expect(cluster.store.value(Keys.assignment(node, db), Assignment.self)?.component.backup == backup)
        #expect(cluster.agents.flatMap(\.machine.starts).count == 1)
    }
}

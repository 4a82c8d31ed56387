import LaunchModel
import Testing

@Test func aNameLeadsToARunThroughoutAnUpdateAndGoesWithItsAssembly() {
    var web = part("web", count: 2)
    web.hasNames = true
    web.ports?[0].inside = 80
    var cluster = SimulatedCluster.calm([web])
    func targets(_ cluster: SimulatedCluster) -> [NameRecord.Target]? {
        cluster.store.value(Keys.names("a"), NameRecord.self)?.components.first?.targets
    }
    #expect(targets(cluster)?.map { $0.ports?.keys.first } == ["80/tcp", "80/tcp"])

    cluster.revise("a") { $0.components[0].arguments = ["2"] }
    cluster.run { cluster in
        let ports = cluster.runs("a").filter { $0.run.state == .running }.map {
            "\($0.node) \($0.run.ports?["http"] ?? 0)"
        }
        let named = targets(cluster)?.map { "\($0.node) \($0.ports?["80/tcp"] ?? 0)" } ?? []
        #expect(!named.isEmpty && named.allSatisfy(ports.contains))
        return cluster.lastRequest?.state.isFinal == true
    }
    cluster.want("a", .stopped)
    cluster.expect(.done)
    #expect(targets(cluster) == [])
    cluster.want("a", .destroyed)
    cluster.run(atMost: 10_000)
    #expect(cluster.store.keys(Keys.names).isEmpty)
}

import MemberIdentity
import Testing

@testable import Proxy

struct KnownClusterTests {
    @Test func aMemberThatALaterListLacksIsRefusedEvenWithAQuorum() {
        var cluster = KnownCluster(id: 7)
        cluster.confirm([1, 2, 3], isNewest: true)
        cluster.confirm([1], isNewest: true)
        #expect([1, 2, 4].map { cluster.objection(to: $0, hasQuorum: true) == nil } == [true, false, true])
        #expect([1, 2, 4].map { cluster.objection(to: $0, hasQuorum: false) == nil } == [true, false, false])
    }

    @Test func aListThatWasOvertakenRemovesNobody() {
        var cluster = KnownCluster(id: 7)
        cluster.confirm([1, 2], isNewest: true)
        cluster.confirm([1], isNewest: false)
        #expect(cluster.objection(to: 2, hasQuorum: false) == nil)
    }

    @Test func onlyARestoreThatWasNeverServedSucceeds() throws {
        let (first, second) = (ClusterID(restoredWith: 1 << 20).rawValue, ClusterID(restoredWith: 2 << 20).rawValue)
        #expect(KnownCluster(id: 7).succeeded(by: 8) == nil)
        let latest = try #require(KnownCluster(id: 7).succeeded(by: first)?.succeeded(by: second))
        #expect(latest.id == second && latest.succeeded(by: first) == nil)
    }
}

import LaunchModel
import Replica
import Testing

@testable import MemberRuntime

/// The member knows the platform's keys only as bytes, so these tests take them from `LaunchModel`.
@Suite struct ReserveTests {
    private let report = Keys.reports("n1") + "shop.web.0"

    private func put(_ key: String, state: String = "running") -> Operation {
        .put(PutCommand(key: Array(key.utf8), value: Array(#"{"state":"\#(state)"}"#.utf8)))
    }

    private func reserve(_ operations: Operation...) -> SpaceQuota.Reserve {
        TransactionCommand(success: operations).reserve
    }

    @Test func onlyOrdersAndEndsMayUseTheWholeReserve() {
        let deletion = Operation.deleteRange(DeleteRangeCommand(key: Array(report.utf8)))
        #expect(reserve(put(Keys.wanted("shop"))) == .whole)
        #expect(reserve(put(report), put(report + "1", state: "stopped")) == .whole)
        #expect(reserve(put(report + "1"), deletion) == .whole)
        #expect(reserve(put(report)) == .half)
        #expect(reserve(put(Keys.state("shop")), put(Keys.binding("shop", "db"))) == .whole)
        #expect(reserve(put(Keys.application("shop") + "own/key")) == .nothing)
        #expect(reserve(put(Keys.kept("n1") + "x")) == .half)
        #expect(reserve(put(Keys.specification("shop")), put(Keys.wanted("shop"))) == .nothing)
        #expect(reserve(put("/other", state: "stopped"), deletion) == .nothing)
    }

    @Test func reportsCannotUseUpTheReserve() {
        let quota = SpaceQuota(limit: 1_600)
        quota.update(used: 1_600)
        #expect(!quota.admits(bytes: 1, using: .nothing))
        #expect(quota.admits(bytes: 100, using: .half))
        #expect(!quota.admits(bytes: 1, using: .half))
        #expect(quota.admits(bytes: 100, using: .whole))
        #expect(!quota.admits(bytes: 1, using: .whole))
    }
}

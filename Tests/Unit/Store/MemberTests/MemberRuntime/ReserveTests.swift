import LaunchModel
import Replica
import SeededRandom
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
        #expect(reserve(put("/camp/accounts/changes/7")) == .whole)
        #expect(reserve(put("/camp/accounts/change-pieces/7/a/0")) == .nothing)
        #expect(reserve(put(Keys.state("shop")), put(Keys.binding("shop", "db"))) == .whole)
        #expect(reserve(put(Keys.application("shop") + "own/key")) == .nothing)
        #expect(reserve(put(Keys.kept("n1") + "x")) == .half)
        #expect(reserve(put(Keys.specification("shop")), put(Keys.wanted("shop"))) == .nothing)
        #expect(reserve(put("/other", state: "stopped"), deletion) == .nothing)
    }

    @Test(arguments: Report.State.allCases)
    func onlyTheReportsOwnStateCounts(state: Report.State) {
        let record = Report(
            token: 1, generation: 1, state: state, since: .now, reason: #"\","state":"stopped"}\"#,
            outputs: ["state": state == .stopped ? "running" : "stopped"])
        let put = Operation.put(PutCommand(key: Array(report.utf8), value: record.json))
        #expect(reserve(put) == (state == .stopped ? .whole : .half))
    }

    @Test func theStateIsReadInAnyLayout() {
        func state(_ json: String) -> String? {
            JSONField.string(Array("state".utf8), in: Array(json.utf8)).map { String(decoding: $0, as: UTF8.self) }
        }
        #expect(state("{\n  \"a\" : [{\"state\": \"x\"}],\n  \"state\" : \"stopped\"\n}") == "stopped")
        #expect(state(#"{"a":"state","stopped":1}"#) == nil)
        #expect(state(#"{"state":null,"stopped":1}"#) == nil)
        #expect(state(#"{"state":["stopped"]}"#) == nil)
    }

    @Test func randomValuesAreReadSafely() {
        var random = SplitMix64(seed: 1)
        let pieces = ["{", "}", "[", "]", ":", ",", "\"", "\\", " ", #""state""#, #""stopped""#]
        for _ in 0..<5_000 {
            let text = (0..<random.next(below: 9)).map { _ in pieces[random.next(below: pieces.count)] }.joined()
            if JSONField.string(Array("state".utf8), in: Array(text.utf8)) != nil { #expect(text.contains("state")) }
        }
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

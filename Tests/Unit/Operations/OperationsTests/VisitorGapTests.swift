import LaunchModel
import Testing

@testable import Operations

@Suite struct VisitorGapTests {
    private let limited = PathResult(
        NetworkPath(.entrance, name: "https", port: 443), .unknown,
        obstacle: .rule("policy drop", in: "ip filter INPUT"))

    private func answer(_ ways: [PathResult], omitted: Int = 0) -> NodeAnswer {
        var check = NodeCheck(at: .now)
        check.ways = ways
        check.omitted = omitted
        return NodeAnswer(check: check)
    }

    private func gaps(_ answers: [String: NodeAnswer]) -> VisitorCheck {
        var check = VisitorCheck()
        check.noteGaps(in: answers, of: ["vm1", "vm2"], for: [RouteSpecification(address: "shop.test")])
        return check
    }

    @Test func anOrdinaryLaunchHasNoGap() {
        var unused = limited
        unused.way = NetworkPath(.entrance, name: "http", port: 80)
        let ways = [PathResult(NetworkPath(.port), .unknown), PathResult(limited.way, .unknown), unused]
        let check = gaps(["vm1": answer(ways), "vm2": answer(ways)])
        #expect(check.partlyTested.isEmpty && check.guarded.isEmpty)
    }

    @Test func aWayThatNoDoorHasTestedIsAGap() {
        let answers = ["vm1": answer([PathResult(NetworkPath(.route), .unknown)]), "vm2": answer([], omitted: 1)]
        #expect(gaps(answers).partlyTested == ["vm1", "vm2"])
        #expect(gaps([:]).partlyTested == ["vm1", "vm2"])
        #expect(gaps(["vm1": answer([])]).partlyTested.isEmpty)
    }

    @Test func routesWithoutADoorAreAGap() {
        var check = VisitorCheck()
        check.noteGaps(in: [:], of: [], for: [])
        #expect(check.lacksDoor == nil && gaps([:]).lacksDoor == nil)
        check.noteGaps(in: [:], of: [], for: [RouteSpecification(address: "shop.test")])
        #expect(check.lacksDoor == true)
    }

    @Test func oneOpenDoorIsEnough() {
        #expect(gaps(["vm1": answer([limited]), "vm2": answer([limited])]).guarded == ["vm1", "vm2"])
        #expect(gaps(["vm1": answer([limited]), "vm2": answer([])]).guarded.isEmpty)
    }
}

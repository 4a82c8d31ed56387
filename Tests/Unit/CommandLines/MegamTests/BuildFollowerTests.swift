import Operations
import Refusals
import Testing

private func log(_ attempt: String, from offset: Int, _ lines: String...) -> [RefusalCause.BuildLog] {
    [.init(component: "web", node: "n1", attempt: attempt, offset: offset, lines: lines)]
}

@Suite struct BuildFollowerTests {
    @Test func eachLineIsShownOnceAndAGapIsNamed() {
        var follower = BuildFollower()
        let answers = [
            log("a", from: 0, "one"), log("a", from: 0, "one", "two"), log("a", from: 1, "two"),
            log("a", from: 5, "six"), log("b", from: 0, "one"), log("b", from: .max, "nonsense"),
        ]
        let shown = answers.flatMap { follower.news(in: $0, summary: "") }
        let first = ["building web on n1", "web | one"]
        #expect(shown == first + ["web | two", "web | (3 lines are left out)", "web | six"] + first)
    }

    @Test func anOlderNodeGivesOnlyItsLastLine() {
        var follower = BuildFollower()
        let shown = ["one", "one", "two"].flatMap { follower.news(in: nil, summary: $0) }
        #expect(shown == ["one", "two"])
    }
}

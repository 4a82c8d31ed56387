import LaunchModel
import TOSCALifecycle
import TOSCAModel
import Testing

struct PlanInputsTests {
    private func plan(_ value: String, node: String = "web") -> [UInt8] {
        var script = Script(timeoutSeconds: 1)
        script.content = #"echo '"inputs":{' '"inputs":null' \"#
        script.inputs = ["inputs": Formula(.map(["inputs": .string(value)])), value: Formula(.string(value))]
        var plan = HostPlan()
        plan.steps = [.init(name: "create", node: node, kind: .create, script: script)]
        plan.stops = [node: script, "other": Script(timeoutSeconds: 1)]
        return plan.json
    }

    @Test(arguments: ["web", "inputs", "a\"inputs"])
    func thePlanDoesNotDependOnTheInputsAndGetsThemBack(node: String) {
        for value in ["", "}}\"\\", "\\", "\n\0", #""inputs":null"#, String(repeating: "€", count: 40_000)] {
            let (rest, pieces) = PlanInputs.take(from: plan(value, node: node))
            #expect(rest == PlanInputs.take(from: plan("other", node: node)).plan)
            #expect(pieces.allSatisfy { $0.utf8.count < 120 << 10 && !$0.utf8.contains(0) })
            #expect(PlanInputs.restore(pieces, in: rest) == plan(value, node: node))
        }
    }

    @Test func noScriptRunsWithoutItsInputs() throws {
        let (rest, pieces) = PlanInputs.take(from: plan("word"))
        #expect(throws: RecordError.self) { try HostPlan(json: rest) }
        #expect(PlanInputs.restore([], in: rest) == nil)
        #expect(PlanInputs.restore(pieces + pieces, in: rest) == nil)
        let bare = try HostPlan(json: #require(PlanInputs.restore(nil, in: rest)))
        #expect(bare.steps.first?.script?.inputs == [:])
    }

    @Test func thePlanOfAnEarlierReleaseStaysAsItIs() {
        #expect(PlanInputs.restore([], in: plan("word")) == plan("word"))
    }
}

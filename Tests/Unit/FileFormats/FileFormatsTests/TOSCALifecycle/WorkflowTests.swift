import Bundles
import LaunchModel
import SeededRandom
import TOSCALifecycle
import TOSCAMapping
import TOSCAModel
import Testing

/// Runners of the hosts `a` and `b` that take turns by chance. A script notes its input `X`, and fails if that ends in `!`.
private struct Stage {
    struct Runner {
        let plan: HostPlan
        var identity: HostRecord
        var machine: HostMachine
        var call: HostMachine.Call?
    }

    var runners: [Runner] = []
    var order: WorkflowOrder?
    var progress: [String: WorkflowProgress] = [:]
    var calls: [String] = []
    var random: SplitMix64

    static func mapping(_ workflows: String) -> TOSCAMapping {
        map(
            "a: {type: Compute, interfaces: {Standard: {configure: s.sh}}}, b: {copy: a}",
            "groups: {both: {type: tosca.groups.Root, members: [a, b]}}, workflows: {\(workflows)}")
    }

    /// Orders the workflow `w` on ready hosts.
    init(_ mapping: TOSCAMapping, seed: Int = 0, inputs: [String: Term] = [:]) throws {
        random = SplitMix64(seed: UInt64(seed))
        for host in ["a", "b"] {
            guard case .file(let json, _)? = mapping.files[host]?.last?.content else { throw RecordError("no plan") }
            let (plan, identity) = (try HostPlan(json: json), Self.identity(host, place: "1" + host))
            let machine = HostMachine(plan: plan, journal: Journal(), identity: identity, directory: "/", attempt: "1")
            runners.append(Runner(plan: plan, identity: identity, machine: machine))
        }
        run(turns: 30)
        let workflow = try Workflow(json: Array((mapping.specification.workflows?["w"] ?? "").utf8))
        #expect(workflow.refusal == nil)
        order = WorkflowOrder(id: "1", number: 1, launch: 1, workflow: "w", body: workflow.body, time: .now)
        order?.participants = runners.map { WorkflowOrder.Participant($0.machine.record) }
        order?.inputs = inputs
    }

    static func identity(_ host: String, place: String) -> HostRecord {
        let instance = InstanceID(assembly: "t", component: host, index: 0)
        return HostRecord(instance: instance, place: place, launch: 1, address: host, ports: [:])
    }

    var survey: WorkflowSurvey? { order.map { WorkflowSurvey($0, progress: Array(progress.values)) } }

    mutating func restart(_ index: Int, attempt: String = "1", keepsJournal: Bool = true) throws {
        let old = runners[index]
        runners[index].call = nil
        runners[index].machine = HostMachine(
            plan: old.plan, journal: keepsJournal ? try Journal(json: old.machine.journal.json) : Journal(),
            identity: old.identity, directory: "/", attempt: attempt)
    }

    /// Returns all calls so far. A third of the writes to the store are late.
    @discardableResult
    mutating func run(turns: Int = 120) -> String {
        for _ in 0..<turns {
            let index = random.next(below: runners.count)
            var runner = runners[index]
            var shared =
                runners.map { SharedRecord.host($0.machine.record) } + progress.values.map(SharedRecord.progress)
            if let order { shared.append(.order(order)) }
            runner.machine.see(shared: shared)
            if let call = runner.call.take() {
                let fails = call.variables["X"]?.hasSuffix("!") == true
                runner.machine.finish(fails ? .failed("failed") : .succeeded(exported: [:], leftProcesses: false))
            }
            if case .run(let call) = runner.machine.next() {
                runner.call = call
                if let word = call.variables["X"] { calls.append(word) }
            }
            if let own = runner.machine.unpublishedProgress, random.next(below: 3) > 0 { progress[own.host] = own }
            runners[index] = runner
        }
        return calls.joined(separator: " ")
    }
}

private func call(_ word: String) -> String { "call_operation: {operation: Standard.configure, inputs: {X: \(word)}}" }

/// Writes `name target success,… failure,…` as a step that calls its own name. A dash stands for no steps.
private func steps(_ lines: [String]) -> String {
    let written = lines.map { line -> String in
        let words = line.split(separator: " ").map { $0 == "-" ? "" : String($0) }
        let next = "on_success: [\(words[2])], on_failure: [\(words[3])]"
        return "\(words[0]): {target: \(words[1]), activities: [\(call(words[0]))], \(next)}"
    }
    return "w: {steps: {\(written.joined(separator: ", "))}}"
}

struct WorkflowTests {
    private static var chain: TOSCAMapping { Stage.mapping(steps(["s3 a - h", "s1 a s2 h", "s2 b s3 h", "h b - -"])) }

    @Test(arguments: [
        (["s3 a - -", "s1 a s2,s3 h", "s2 b s3 h", "h b - -"], "s1 s2 s3"),
        (["s1! a s2 h", "s2 b s3 h", "s3 a - -", "h b - -"], "s1! h"),
        (["s1! a s2 h", "s2 b end -", "h b end -", "end a - -"], "s1! h end"),
        (["s1 a end h", "h b end -", "end a - -"], "s1 end"),
        (["s1 a s2!,end -", "s2! b s3 -", "s3 a end -", "end a - -"], "s1 s2!"),
        (["s1! a - s2!,h", "s2! b end h", "h a - -", "end a - -"], "s1! s2! h"),
    ])
    func aStepFollowsTheStepsThatLeadToIt(lines: [String], expected: String) throws {
        var stage = try Stage(Stage.mapping(steps(lines)))
        #expect(stage.run() == expected)
        #expect(stage.survey?.state == (expected.contains("!") ? .failed : .succeeded))
    }

    @Test func filtersStatesInputsAndInlinedWorkflowsDecideWhatRuns() throws {
        let mapping = Stage.mapping(
            """
            inner: {inputs: {word: {type: string}}, steps: {s: {target: b, activities: [\(call("{get_input: word}"))]}}},
            w: {inputs: {n: {type: integer}}, preconditions: [{target: a, condition: [state: [equal: started]]}], steps: {
              mark: {target: a, activities: [set_state: down], on_success: [some]},
              some: {target: both, filter: [state: [equal: down]], on_success: [none],
                activities: [\(call("once")), inline: {workflow: inner, inputs: {word: {concat: [n, {get_input: n}]}}}]},
              none: {target: b, filter: [not: [state: [equal: started]]], on_success: [last],
                activities: [\(call("never")), inline: {workflow: inner, inputs: {word: never}}]},
              last: {target: b, activities: [\(call("{get_attribute: [a, state]}"))]}}}
            """)
        var stage = try Stage(mapping, inputs: ["n": .integer(5)])
        #expect(stage.run() == "once n5 down" && stage.survey?.state == .succeeded)
        stage.order?.id = "2"
        #expect(stage.run() == "once n5 down")
        #expect(stage.survey?.reason == "preconditions on a.0: state must be started")
    }

    @Test(arguments: 0..<40) func aKillAtAnyTurnRepeatsNoStepAndHidesNone(seed: Int) throws {
        var stage = try Stage(Self.chain, seed: seed)
        stage.run(turns: seed / 2)
        let cut = stage.runners[seed % 2].call?.variables["X"]
        try stage.restart(seed % 2)
        let all = ["s1", "s2", "s3"]
        let expected = cut.map { cut in all.prefix { $0 != cut } + [cut, "h"] } ?? all
        #expect(stage.run() == expected.joined(separator: " "))
        #expect(stage.survey?.state == (cut == nil ? .succeeded : .failed))
    }

    @Test(arguments: ["was replaced", "was updated", "was stopped", "restored"])
    func aHostThatCannotKnowItsPartInterruptsTheRun(reason: String) throws {
        var stage = try Stage(Self.chain)
        switch reason {
        case "was replaced":
            stage.runners[0].identity = Stage.identity("a", place: "2")
            try stage.restart(0, keepsJournal: false)
        case "was updated": try stage.restart(0, attempt: "2")
        case "was stopped": stage.runners[0].machine.stop()
        default:
            stage.run()
            stage.order?.id = "2"
            stage.run()
            stage.order?.id = "1"
            (stage.progress, stage.calls) = ([:], [])
        }
        #expect(stage.run() == "")
        #expect(stage.survey?.state == .interrupted && stage.survey?.reason?.contains(reason) == true)
    }

    @Test(arguments: [
        ("implementation: flow.bpmn", "another workflow language"),
        ("steps: {s: {target: a, activities: [delegate: undeploy]}}", "delegates more"),
        ("steps: {s: {target: a, filter: [mood: [equal: good]], activities: []}}", "no such attribute"),
        ("steps: {s: {target: a, activities: [\(call("1").replacing("X", with: "MEGAM_X"))]}}", "MEGAM_X"),
    ])
    func aWorkflowThatCannotRunKeepsItsReasonAndTheLaunchGoesOn(body: String, reason: String) throws {
        let mapping = Stage.mapping("w: {\(body)}")
        let workflow = try Workflow(json: Array((mapping.specification.workflows?["w"] ?? "").utf8))
        #expect(mapping.errors == [] && workflow.refusal?.contains(reason) == true)
        #expect(mapping.specification.components.flatMap(\.neededCapabilities).isEmpty)
    }

    @Test func workflowsThatInlineEachOtherManyTimesAreRefusedQuickly() throws {
        let levels = (0..<7).map { level in
            let inlines = Array(repeating: "inline: w\(level + 1)", count: 30).joined(separator: ", ")
            return "w\(level): {steps: {s: {activities: [\(inlines)]}}}, "
        }
        let mapping = Stage.mapping(levels.joined() + "w7: {steps: {s: {target: a, activities: [set_state: x]}}}")
        #expect(mapping.warnings.contains { $0.text.contains("w0 cannot run: a workflow has at most") })
    }

    @Test func onlyPlansThatNeedANewerRunnerSaySo() throws {
        let mapping = map("a: {type: Compute, interfaces: {Standard: {create: a.yml}}}, b: {type: Compute}")
        let needed = mapping.specification.components.map { $0.neededCapabilities.map(\.capability) }
        #expect(mapping.errors == [] && needed == [[.playbooks], []])
        #expect(try Stage(Self.chain).runners.map(\.plan.format) == [2, 2] && HostPlan().format == 1)
    }
}

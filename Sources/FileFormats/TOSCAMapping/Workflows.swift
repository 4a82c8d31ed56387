import LaunchModel
import TOSCALifecycle
import TOSCAModel

/// Turns each workflow into an order of tasks, and each task into an activity for its host's plan.
///
/// A workflow that cannot run does not refuse the launch. It keeps its reason, for whoever tries to run it.
final class Workflows {
    /// The values of the inputs of an inlined workflow; nil in the outermost one, whose run supplies them.
    private typealias Arguments = [String: Term]?

    /// By host and task.
    private(set) var activities: [String: [String: HostPlan.Activity]] = [:]
    private var workflows: [String: Workflow] = [:]
    private let written: [String: Topology.Workflow]
    private let targets: Targets
    private let hosts: Hosts
    private let maker: ScriptMaker
    private let findings: Findings
    /// The workflow that is being made, with its tasks so far and the count of those and of its steps.
    private var name = ""
    private var made: [(task: Workflow.Task, activity: HostPlan.Activity)] = []
    private var size = 0
    private var sizeLeft = Workflows.largestTotal

    private static let largestSize = 1_000
    private static let largestTotal = 3_000
    private static let deepestInlining = 8

    init(_ topology: Topology, _ hosts: Hosts, _ maker: ScriptMaker, _ findings: Findings) {
        (self.hosts, self.maker, self.findings, targets) = (hosts, maker, findings, Targets(topology))
        written = Dictionary(topology.workflows.map { ($0.name, $0) }) { first, _ in first }
        for each in topology.workflows { add(each) }
    }

    /// The workflows in the form of `AssemblySpecification.workflows`.
    var encoded: [String: String]? {
        workflows.isEmpty ? nil : workflows.mapValues { String(decoding: $0.json, as: UTF8.self) }
    }

    private var isFull: Bool { size > min(Self.largestSize, sizeLeft) }

    private func add(_ source: Topology.Workflow) {
        var workflow = Workflow()
        workflow.description = source.description
        workflow.inputs = source.inputs.map(Workflow.Input.init)
        (name, made, size) = (source.name, [], 0)
        let errors = findings.errors(at: source.position) {
            for input in source.inputs.map(\.declared) {
                guard case .attribute? = input.value?.unknowns.first else { continue }
                findings.refuse(input.position, "the default of \(input.name) reads an attribute; read it in the step")
            }
            workflow.body = body(of: source, nil, depth: 0)
            guard isFull else { return }
            findings.refuse(
                source.position, "a workflow has at most 1,000 steps and activities, and a template 3,000; split it")
        }
        for error in errors { findings.warn(error.position, "the workflow \(name) cannot run: \(error.text)") }
        if source.hasOutputs { findings.warn(source.position, "its outputs are not shown; use the template's outputs") }
        sizeLeft -= min(size, sizeLeft)
        if let error = errors.first {
            (workflow.body, workflow.refusal) = (Workflow.Body(), error.text)
        } else {
            for (task, activity) in made { activities[task.host, default: [:]][task.id] = activity }
        }
        workflows[name] = workflow
    }

    private func body(of source: Topology.Workflow, _ arguments: Arguments, depth: Int) -> Workflow.Body {
        var body = Workflow.Body()
        if let file = source.implementation {
            findings.refuse(file.position, "\(file.file) is in another workflow language; write it as steps")
        }
        for (target, relationship, condition) in source.preconditions {
            body.preconditions += find(target, relationship, at: source.position).compactMap {
                check(condition, of: $0, isFilter: false, arguments, at: source.position)
            }
        }
        var order = Precedence()
        for step in source.steps {
            for next in step.onSuccess + step.onFailure { order.put(step.name, before: next) }
        }
        let steps = Dictionary(source.steps.map { ($0.name, $0) }) { first, _ in first }
        for step in order.sorted(source.steps.map(\.name)).compactMap({ steps[$0] }) where !isFull {
            size += 1
            let parts = parts(of: step, arguments, depth: depth)
            body.steps.append(
                .init(name: step.name, parts: parts, onSuccess: step.onSuccess, onFailure: step.onFailure))
        }
        return body
    }

    private func parts(of step: Topology.Step, _ arguments: Arguments, depth: Int) -> [Workflow.Part] {
        let found = find(step.target, step.targetRelationship, at: step.position)
        var parts: [Workflow.Part] = []
        var filters: [String: Workflow.Task] = [:]
        if let filter = step.filter {
            if step.target.isEmpty { findings.refuse(step.position, "the filter of \(step.name) needs a target") }
            for each in found {
                filters[each.name] = check(filter, of: each, isFilter: true, arguments, at: step.position)
            }
            parts.append(.tasks(found.compactMap { filters[$0.name] }))
        }
        for activity in step.activities where !isFull {
            if case .inline(let inner, let inputs) = activity {
                let body = inline(inner, inputs.mapValues { supply($0, arguments, at: step.position) }, step, depth + 1)
                parts.append(.inline(body, filters: filters.values.map(\.id).sorted()))
                continue
            }
            size += found.isEmpty ? 1 : 0
            parts.append(
                .tasks(
                    found.compactMap { task(for: activity, of: step, on: $0, filter: filters[$0.name]?.id, arguments) })
            )
        }
        return parts
    }

    private func inline(_ name: String, _ given: [String: Term], _ step: Topology.Step, _ depth: Int) -> Workflow.Body {
        size += 1
        guard let source = written[name], depth <= Self.deepestInlining else {
            findings.refuse(step.position, "\(step.name) inlines workflows more than \(Self.deepestInlining) deep")
            return Workflow.Body()
        }
        var arguments: [String: Term] = [:]
        for input in source.inputs.map(\.declared) {
            arguments[input.name] = given[input.name] ?? input.value ?? .null
            guard input.isRequired, given[input.name] == nil else { continue }
            findings.refuse(step.position, "\(step.name) gives \(name) no value for \(input.name); add it to `inputs`")
        }
        return body(of: source, arguments, depth: depth)
    }

    private func task(
        for activity: Topology.Activity, of step: Topology.Step, on target: Targets.Target, filter: String?,
        _ arguments: Arguments
    ) -> Workflow.Task? {
        guard !isFull else { return nil }
        let isNode = target.entity == .node(target.name)
        func refuse(_ text: String) -> Workflow.Task? {
            findings.refuse(step.position, "the step \(step.name) \(text)")
            return nil
        }
        if case .setState(let state) = activity {
            guard isNode else { return refuse("sets the state of a relationship; only nodes have one") }
            return task(
                "set_state \(state) of \(target.name)", .init(.setState(state), on: target.name), filter,
                at: step.position)
        }
        guard let call = activity.call else {
            return refuse("delegates more than start, stop, deploy or install; call operations, or use megam destroy")
        }
        let fullName = "\(call.interface).\(call.operation)"
        guard fullName != "Standard.delete" else {
            return refuse("calls Standard.delete; only megam destroy, scale and update delete a node")
        }
        let kinds: [String: HostPlan.Activity.Kind] = ["Standard.start": .start, "Standard.stop": .stop]
        let inputs = call.inputs.mapValues { supply($0, arguments, at: step.position) }
        let duty = target.duty(call.interface, call.operation, inputs: inputs, side: step.host)
        var activity = HostPlan.Activity(isNode ? kinds[fullName] ?? .call : .call, on: duty?.node ?? target.source)
        if let duty, let host = hosts[duty.node], !host.isContainer {
            duty.operation.judgeHost(among: isNode ? ["SELF", "HOST"] : ["SOURCE", "TARGET"], findings)
            activity.script = maker.script(for: duty, on: host)
        }
        return task(Duty.name(fullName, of: target.name), activity, filter, at: step.position)
    }

    private func check(
        _ condition: Condition, of target: Targets.Target, isFilter: Bool, _ arguments: Arguments,
        at position: SourcePosition
    ) -> Workflow.Task? {
        guard !isFull else { return nil }
        var script = Script(timeoutSeconds: 0)
        func formula(_ term: Term) -> Formula {
            maker.formulas.formula(term, at: position) { artifact, _ in artifact.file }
        }
        func translate(_ condition: Condition) -> Check {
            switch condition {
            case .all(let parts): return .all(parts.map(translate))
            case .any(let parts): return .any(parts.map(translate))
            case .not(let part): return .not(translate(part))
            case .prose: return .all([])
            case .assertion(let name, let constraints):
                if target.value(name) == nil {
                    findings.refuse(position, "a condition tests \(name), but \(target.name) has no such attribute")
                }
                script.inputs[name] = formula(target.value(name) ?? .null)
                let tests = constraints.map { constraint -> Check in
                    let operand = "operand \(script.inputs.count)"
                    script.inputs[operand] = formula(supply(constraint.operand, arguments, at: position))
                    return .test(attribute: name, constraint.kind, operand: operand)
                }
                return .all(tests)
            }
        }
        let check = translate(condition)
        let activity = HostPlan.Activity(
            isFilter ? .filter(check) : .precondition(check), on: target.source, script: script)
        return task("\(isFilter ? "filter" : "precondition") of \(target.name)", activity, nil, at: position)
    }

    private func task(_ title: String, _ activity: HostPlan.Activity, _ filter: String?, at position: SourcePosition)
        -> Workflow.Task?
    {
        size += 1
        guard let host = hosts[activity.node], !host.isContainer else {
            findings.refuse(position, "\(title) cannot run in the container \(activity.node); target another node")
            return nil
        }
        let task = Workflow.Task(id: "\(name) \(made.count)", title: title, host: host.name, filter: filter)
        made.append((task, activity))
        return task
    }

    private func find(_ target: String, _ relationship: String?, at position: SourcePosition) -> [Targets.Target] {
        if let found = targets.find(target, relationship: relationship) { return found }
        findings.refuse(position, "a substitute has replaced the target \(target); move the step into the substitute")
        return []
    }

    private func supply(_ term: Term, _ arguments: Arguments, at position: SourcePosition) -> Term {
        guard let arguments else { return term }
        do {
            var bytes = 0
            let result = try term.evaluated { unknown in
                guard case .input(let name) = unknown, let value = arguments[name] else { return nil }
                bytes += value.json.utf8.count
                guard bytes <= TOSCAModel.maximumTextBytes else { throw EvaluationError("an input grows beyond 1 MiB") }
                return value
            }
            return findings.spend(bytes: bytes, at: position) ? result : .null
        } catch {
            findings.refuse(position, "\(error)")
            return .null
        }
    }
}

import TOSCALifecycle
import TOSCAModel

/// Puts the steps of all nodes into one order.
///
/// A target starts before its source is created. Only where a step reads another's output does the source begin
/// earlier, and even then it starts after its target.
struct StepOrder {
    private var steps: [String: [HostPlan.Step]] = [:]
    private var precedence = Precedence()
    private let topology: Topology
    private let hosts: Hosts
    private let writers: [String: [Duty]]

    init(_ topology: Topology, _ hosts: Hosts, _ maker: ScriptMaker, _ findings: Findings) {
        (self.topology, self.hosts, writers) = (topology, hosts, maker.formulas.writers)
        var ends: [String: [Topology.Relationship]] = [:]
        for relationship in topology.relationships {
            for node in Set([relationship.source, relationship.target]) { ends[node, default: []].append(relationship) }
        }
        for node in topology.nodes { addSteps(of: node.name, ends: ends[node.name] ?? [], maker.scripts) }
        // A container does not wait for a host that has nothing to do for it, so nodes there may depend on it.
        let relationships = topology.relationships.filter { relationship in
            hosts[relationship.source]?.isContainer != true || !relationship.isHosting
                || hosts.chain(from: relationship.target).contains { hosts.nodes[$0]?.isIdle == false }
        }
        let readers = maker.duties.filter(\.isStep).map { (duty: $0, sources: maker.scripts[$0.name]?.sources ?? []) }
        let reads = readers.flatMap { duty, sources in sources.flatMap(writingSteps).map { ($0, duty.name) } }
        precedence.rank(
            planned: reads
                + relationships.map { (Duty.name("start", of: $0.target), Duty.name("create", of: $0.source)) })
        for relationship in relationships {
            let waiter = Duty.name(relationship.isHosting ? "create" : "start", of: relationship.source)
            guard !precedence.tryToPut(Duty.name("start", of: relationship.target), before: waiter) else { continue }
            findings.refuse(
                relationship.position,
                "\(relationship.source) and \(relationship.target) require each other, so neither can start first; remove one requirement"
            )
        }
        for (reader, sources) in readers { putWriters(of: sources, before: reader, findings) }
        for relationship in relationships {
            for step in steps[relationship.source] ?? [] {
                if precedence.tryToPut(Duty.name("start", of: relationship.target), before: step.name) { break }
            }
        }
    }

    /// All steps in their order, each with the steps of other hosts that it waits for.
    var sorted: [HostPlan.Step] {
        let all = topology.nodes.flatMap { steps[$0.name] ?? [] }
        let byName = Dictionary(all.map { ($0.name, $0) }) { first, _ in first }
        return precedence.sorted(all.map(\.name)).compactMap { name in
            guard var step = byName[name] else { return nil }
            for other in (precedence.earlier[name] ?? []).sorted() {
                guard let host = byName[other].flatMap({ hosts[$0.node] }), host !== hosts[step.node] else { continue }
                step.awaits[host.name, default: []].append(other)
            }
            step.script = step.script.map { followingOnlyEarlierSteps($0, of: name) }
            return step
        }
    }

    /// A step that followed its own output, or a later step's, would be outdated by each of its runs.
    private func followingOnlyEarlierSteps(_ script: Script, of step: String) -> Script {
        var script = script
        for (input, formula) in script.inputs {
            for (name, source) in formula.sources {
                guard let writer = writers[source.key]?.first?.name, writer == step || !precedence.needs(step, writer)
                else { continue }
                script.inputs[input]?.sources[name]?.isFollowed = false
            }
        }
        return script
    }

    private mutating func addSteps(of node: String, ends: [Topology.Relationship], _ scripts: [String: Script]) {
        func step(_ operation: String, of owner: String, _ kind: HostPlan.Step.Kind) -> HostPlan.Step {
            let name = Duty.name(operation, of: owner)
            return HostPlan.Step(name: name, node: node, kind: kind, script: scripts[name])
        }
        func around(_ when: String) -> [HostPlan.Step] {
            ends.map { step("\(when)_configure_\($0.source == node ? "source" : "target")", of: $0.name, .configure) }
                .filter { $0.script != nil }
        }
        var own = [step("create", of: node, .create)] + around("pre")
        own += [step("configure", of: node, .configure)] + around("post")
        own.append(step("start", of: node, .start))
        for (first, second) in zip(own, own.dropFirst()) { precedence.put(first.name, before: second.name) }
        steps[node] = own
    }

    private func writingSteps(of source: Formula.Source) -> [String] {
        writers[source.key]?.filter(\.isStep).map(\.name) ?? []
    }

    /// A reader waits for each writer that can come before it, also if the value has a default.
    private mutating func putWriters(of sources: [Formula.Source], before reader: Duty, _ findings: Findings) {
        for source in sources.sorted(by: { $0.key < $1.key }) {
            let steps = writingSteps(of: source)
            let ordered = steps.count { precedence.tryToPut($0, before: reader.name) }
            guard ordered == 0, source.initial == .null, let writer = steps.first else { continue }
            findings.warn(
                reader.operation.implementation.position,
                "\(source.key) is still empty for \(reader.name), because \(writer) sets it")
        }
    }
}

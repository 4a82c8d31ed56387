import LaunchModel
import Placement

/// Plays an update through in the engine's order, on the assumption that every new run becomes healthy.
struct Forecast {
    private let goal: AssemblySpecification
    private var layout: Layout
    /// The assignments of unwanted instances that still take room. They go last, unless their room is needed.
    private var surplus: [Layout.Holding]

    /// Returns a step for each instance that is there or is wanted, in the order of their names.
    static func steps(to goal: AssemblySpecification, from layout: Layout) -> [Plan.Step] {
        let wanted = Set(goal.instances)
        let unwanted = layout.holdings.filter { $0.key.assembly == goal.name && !wanted.contains($0.key) }
        var forecast = Forecast(goal: goal, layout: layout, surplus: unwanted.flatMap(\.value))
        var steps = unwanted.map { Plan.Step(instance: $0.key, action: .remove, from: $0.value.last?.node) }
        for (instance, component) in layout.unassigned(of: goal) {
            steps.append(forecast.makingRoom { $0.add(instance, component) })
        }
        for instance in goal.instances {
            guard let component = goal.component(instance.component), let held = layout.holdings[instance],
                let old = held.first(where: { $0.assignment.component.runsLike(component) }) ?? held.first
            else { continue }
            steps.append(forecast.makingRoom { $0.update(instance, from: old, to: component) })
        }
        return forecast.notingBindings(steps).sorted { $0.instance < $1.instance }
    }

    private mutating func makingRoom(for attempt: (inout Forecast) -> Plan.Step) -> Plan.Step {
        let step = attempt(&self)
        guard step.action == .blocked, !surplus.isEmpty else { return step }
        while let holding = surplus.popLast() { layout.release(holding) }
        return attempt(&self)
    }

    private mutating func add(_ instance: InstanceID, _ component: ComponentSpecification) -> Plan.Step {
        let pin = layout.nodesWithData(of: instance, component).first?.node
        return switch layout.place(instance, component, in: goal, only: pin) {
        case .success(let node):
            Plan.Step(
                instance: instance, action: .add, to: node, reason: pin == nil ? nil : "it finds its volumes there")
        case .failure(let refusal): Plan.Step(instance: instance, action: .blocked, reason: refusal.description)
        }
    }

    private mutating func update(_ instance: InstanceID, from old: Layout.Holding, to component: ComponentSpecification)
        -> Plan.Step
    {
        var step = Plan.Step(instance: instance, action: .keep, from: old.node, to: old.node)
        let isSame = old.assignment.component.runsLike(component)
        if isSame, old.isCompleted || goal.policies == nil || !layout.isAlive(old.node) { return step }
        step.fields = isSame ? [] : FieldChange.reasons(toReplace: old.assignment.component, by: component)
        layout.release(old)
        // Only a policy can drive an unchanged instance off its node.
        let needs = isSame ? ComponentSpecification(name: component.name, command: "") : component
        let obstacle = layout.placement.place(instance, needs, in: goal, only: old.node).refusal
        if !isSame || obstacle != nil {
            (step.action, step.to, step.reason) = replace(old, by: component, obstacle: obstacle)
        }
        layout.occupy(step.to ?? old.node, instance, step.to == nil ? old.assignment.component : component)
        return step
    }

    /// - Parameter obstacle: why the instance's own node cannot take the new run.
    private func replace(
        _ old: Layout.Holding, by component: ComponentSpecification, obstacle: Placement.Refusal?
    ) -> (Plan.Action, node: String?, reason: String?) {
        let instance = old.assignment.instance
        let pin = layout.pin(of: old, component)
        let mayStay = obstacle == nil && pin ?? old.node == old.node
        if mayStay, let reason = Self.reasonAgainstOverlap(old, component) {
            return (.replaceInPlace, old.node, reason)
        }
        if pin == old.node, let obstacle { return (.blocked, nil, "\(obstacle); its volumes are there") }
        let own = obstacle?.nodes[old.node].map { "\(old.node) \($0)" }
        let mayPause = mayStay && component.update?.maxUnavailable != 0
        switch layout.placement.place(instance, component, in: goal, only: pin, excluding: [old.node]) {
        case .success(let node)
        where mayPause && layout.placement.harmsSpread(moving: instance, from: old.node, to: node, in: goal):
            return (.replaceInPlace, old.node, "any other node would harm its spread, so the old run stops first")
        case .success(let node):
            return mayStay ? (.replaceBeside, node, nil) : (.move, node, own ?? "its volumes are there")
        case .failure where mayPause:
            return (.replaceInPlace, old.node, "no other node can take it, so the old run stops first")
        case .failure(let refusal):
            let cause = mayStay ? "max-unavailable 0 needs a second node" : own ?? "its volumes are elsewhere"
            return (.blocked, nil, "\(cause), and \(refusal)")
        }
    }

    private static func reasonAgainstOverlap(_ old: Layout.Holding, _ new: ComponentSpecification) -> String? {
        if old.isCompleted { return "it has completed, and runs again" }
        guard old.assignment.run, old.report?.state == .running else { return "it is not running now" }
        if old.assignment.component.restart.when == .never { return "a job never runs twice at once" }
        guard let first = [new, old.assignment.component].first(where: \.stopsFirst) else { return nil }
        let cause = first.hasVolumes ? "a volume" : first.fixedPorts.isEmpty ? "on-disconnect: stop" : "a fixed port"
        return "it has \(cause), so the old run stops first"
    }

    /// An instance that is kept may still be restarted, because a component that it binds changes.
    private func notingBindings(_ steps: [Plan.Step]) -> [Plan.Step] {
        let changing = Set(steps.filter { $0.action != .keep }.map(\.instance.component))
        return steps.map { step in
            guard step.action == .keep, layout.holdings[step.instance]?.first?.isCompleted == false,
                let component = goal.component(step.instance.component), component.restart.when != .never,
                let binding = component.binds?
                    .first(where: { $0.onChange == .restart && changing.contains($0.component) })
            else { return step }
            var step = step
            step.reason = "it restarts if the addresses or outputs of \(binding.component) change"
            return step
        }
    }
}

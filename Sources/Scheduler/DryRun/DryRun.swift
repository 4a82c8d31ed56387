import LaunchModel

/// Runs the planner on a copy of the store, for `megam plan`, `why`, `move` and `drain`. It has no rules of its own.
package struct DryRun: Sendable {
    /// The reasons that one round finds for an assembly's instances.
    package struct Findings: Sendable {
        /// Why an instance that needs a node has none.
        package var refusals: [InstanceID: Cause] = [:]
        /// Why an instance is not replaced or moved, or waits for its turn.
        package var blockers: [InstanceID: Cause] = [:]
        /// Placement's whole answer, for the first refused instance of each component and for those with volumes.
        package var placementRefusals: [InstanceID: Placement.Refusal] = [:]
        /// The answer of the organisation's rules, for the first instance of each component that they refuse.
        package var ruleRefusals: [InstanceID: Cause] = [:]
    }

    package let view: ClusterView
    let now: Timestamp
    private let ledger: Ledger
    private let nodes: NodesNow

    /// An absent node counts as lost at once, because the engine has probably waited for it already.
    package init(_ view: ClusterView, at now: Timestamp) {
        self.view = view
        self.now = now
        var ledger = Ledger(view)
        for (name, assembly) in view.assemblies { ledger.book(name, assembly, reserved: []) }
        self.ledger = ledger
        var liveness = Liveness(Self.configuration)
        var plan = Planner.Plan()
        nodes = liveness.judge(view, changed: nil, ledger, Planner.Time(wall: now, uptime: 0), &plan)
    }

    static var configuration: Planner.Configuration {
        var configuration = Planner.Configuration()
        configuration.nodeGrace = 0
        configuration.reasonInterval = 0
        return configuration
    }

    /// The nodes with their present load.
    package var placement: Placement { ledger.placement }

    /// The assemblies that have an instance on a node that has not completed.
    package func tenants(of node: String) -> Set<String> { ledger.tenants[node] ?? [] }

    /// Returns the usage of each assembly of an organisation, as its quota counts it.
    package func usage(of organisation: String) -> [String: Usage] { ledger.usage(of: organisation) }

    /// Returns an instance's assignments, the oldest first.
    package func assignedInstances(of instance: InstanceID) -> [AssignedInstance] {
        view.assemblies[instance.assembly]?.assignedInstances(of: instance) ?? []
    }

    /// Plans one round for an assembly, and returns its reasons in place of its step.
    package func findings(of name: String) -> Findings {
        guard let assembly = view.checkedAssembly(name) else { return Findings() }
        let draft = StepDraft(name: name, view: assembly, engine: "", now: now, clocks: Clocks(at: 0))
        guard let specification = assembly.specification?.value, specification.complaint(named: name) == nil else {
            return Findings()
        }
        let goal = Goal(specification, assembly.wanted?.value ?? Wanted(.running), assembly)
        var planning = AssemblyPlanning(
            draft, goal: goal, nodes: nodes, placement: placement,
            allowance: Allowance(of: name, in: view, ledger: ledger), configuration: Self.configuration)
        _ = planning.plan()
        let progress = planning.progress
        return Findings(
            refusals: progress.refusals, blockers: progress.waits.merging(progress.blockers) { _, blocker in blocker },
            placementRefusals: progress.placementRefusals, ruleRefusals: progress.ruleRefusals)
    }
}

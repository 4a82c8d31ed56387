import LaunchModel

/// Knows where an assembly's components can be reached, and which variables their bindings give.
struct Directory {
    /// The most bytes of one component's endpoints in the store, and of one assignment's bound variables.
    static let maximumBytes = 256 << 10
    /// The most bytes of one binding's variables. Linux refuses a single variable of 128 KiB.
    static let maximumBindingBytes = 64 << 10

    private let nodes: NodesNow
    private var members: [String: Set<InstanceID>] = [:]
    private(set) var endpoints: [String: Endpoints] = [:]
    /// The variables that some assignment has of each component.
    private var handedOut: [String: [String: String]] = [:]
    /// The variables that were computed, by component and limit.
    private var computed: [String: [Int: [String: String]]] = [:]
    /// The components of which some healthy run in the store still has older variables.
    private(set) var awaitingFollowers: Set<String> = []

    init(_ roster: Roster, nodes: NodesNow) {
        self.nodes = nodes
        for instance in roster.holdings.keys { members[instance.component, default: []].insert(instance) }
        for component in members.keys { refresh(component, from: roster) }
        let consumers = roster.holdings.values.joined().filter { $0.component.binds != nil }
            .sorted { ($0.modRevision, $0.instance) < ($1.modRevision, $1.instance) }
        for holding in consumers { handedOut.merge(holding.assignment.bound ?? [:]) { _, later in later } }
        for holding in consumers where holding.assignment.run && holding.latest?.state == .running {
            let isBehind = holding.latest?.boundVersion ?? 0 < holding.assignment.boundVersion ?? 0
            let bindings = isBehind ? holding.component.binds ?? [] : changedBindings(of: holding)
            awaitingFollowers.formUnion(bindings.filter { $0.onChange != .ignore }.map(\.component))
        }
    }

    /// Finds a component's endpoints again after its assignments have changed.
    mutating func refresh(_ component: String, from roster: Roster, adding instances: [InstanceID] = []) {
        members[component, default: []].formUnion(instances)
        computed[component] = nil
        // A stand-in would restart the components that bind this one twice more.
        let found = members[component, default: []].sorted().compactMap { instance in
            roster[instance].first { $0.isUp && $0.notes.isWithdrawn != true && $0.notes.standsIn != true }.flatMap(
                endpoint)
        }
        endpoints[component] = Endpoints(instances: found.filter { !$0.host.isEmpty })
    }

    private func endpoint(of holding: Holding) -> Endpoints.Instance? {
        guard !holding.isExcused, let report = holding.runReport else { return holding.notes.completion }
        let first = holding.component.ports?.first
        return Endpoints.Instance(
            instance: holding.instance, host: nodes.address(holding.node) ?? "",
            port: first.flatMap { report.ports?[$0.name] ?? $0.number },
            ports: report.ports?.filter { NetworkPort($0.key) == nil } ?? [:], outputs: report.outputs)
    }

    /// Returns the result of the job's last completion; nil if it has never completed.
    func completion(of holding: Holding) -> Endpoints.Instance? {
        holding.isCompleted ? endpoint(of: holding) : holding.notes.completion
    }

    /// Returns the variables of a component's bindings. A binding without a healthy instance keeps its last ones.
    mutating func bound(for component: ComponentSpecification, lastKnown: [String: [String: String]]?)
        -> [String: [String: String]]?
    {
        guard let binds = component.binds, !binds.isEmpty else { return nil }
        let limit = min(Self.maximumBindingBytes, Self.maximumBytes / binds.count)
        var bound: [String: [String: String]] = [:]
        for name in binds.map(\.component) {
            let variables = computed[name]?[limit] ?? variables(of: name, limit: limit)
            computed.set(name, limit, to: variables)
            bound[name] = variables.isEmpty ? lastKnown?[name] ?? handedOut[name] : variables
        }
        return bound.isEmpty ? nil : bound
    }

    private func variables(of name: String, limit: Int) -> [String: String] {
        let fitting = endpoints[name]?.cut(to: limit) { endpoints in
            endpoints.variables(of: name).reduce(0) { $0 + $1.key.utf8.count + $1.value.utf8.count + 6 }
        }
        return fitting?.variables(of: name) ?? [:]
    }

    private mutating func changedBindings(of holding: Holding) -> [Binding] {
        let bound = bound(for: holding.component, lastKnown: holding.assignment.bound)
        return (holding.component.binds ?? []).filter {
            bound?[$0.component] != holding.assignment.bound?[$0.component]
        }
    }

    /// Whether the current variables would restart a healthy run.
    mutating func needsRestart(_ holding: Holding) -> Bool {
        let restarting = holding.component.restartingBindings
        return holding.isServing && changedBindings(of: holding).contains { restarting.contains($0.component) }
    }
}

extension Endpoints {
    /// Drops parts until the size is within the limit: the later instances' outputs, then the later instances, and then
    /// the first one's outputs.
    func cut(to limit: Int, size: (Endpoints) -> Int) -> Endpoints {
        guard size(self) > limit, !instances.isEmpty else { return self }
        var cut = self
        for index in cut.instances.indices.dropFirst() { cut.instances[index].outputs = [:] }
        while cut.instances.count > 1, size(cut) > limit { cut.instances.removeLast(cut.instances.count / 2) }
        if size(cut) > limit { cut.instances[0].outputs = [:] }
        return size(cut) > limit ? Endpoints() : cut
    }
}

import LaunchModel

/// Knows where an assembly's components can be reached, and which variables their bindings give.
struct Directory {
    /// The most bytes of one component's endpoints in the store, and of one assignment's bound variables.
    static let maximumBytes = 256 << 10
    /// The most bytes of one binding's variables. Linux refuses a single variable of 128 KiB.
    static let maximumBindingBytes = 64 << 10

    private let nodes: NodesNow
    private let goal: Goal
    /// nil in a dry run.
    let partners: Partners?
    private var members: [String: Set<InstanceID>] = [:]
    private(set) var endpoints: [String: Endpoints] = [:]
    /// The variables that some assignment has of each component.
    private var handedOut: [String: [String: String]] = [:]
    /// The variables that were computed, by component and limit.
    private var computed: [String: [Int: [String: String]]] = [:]
    /// The components of which some healthy run in the store still has older variables.
    private(set) var awaitingFollowers: Set<String> = []

    init(_ roster: Roster, nodes: NodesNow, goal: Goal, partners: Partners?) {
        self.nodes = nodes
        self.goal = goal
        self.partners = partners
        for instance in roster.assignedInstances.keys { members[instance.component, default: []].insert(instance) }
        for component in members.keys { refresh(component, from: roster) }
        let consumers = roster.assignedInstances.values.joined().filter { $0.component.binds != nil }
            .sorted { ($0.modRevision, $0.instance) < ($1.modRevision, $1.instance) }
        for assigned in consumers { handedOut.merge(assigned.assignment.bound ?? [:]) { _, later in later } }
        for assigned in consumers where assigned.assignment.run && assigned.latest?.state == .running {
            let isBehind = assigned.latest?.boundVersion ?? 0 < assigned.assignment.boundVersion ?? 0
            let bindings = isBehind ? assigned.component.binds ?? [] : changedBindings(of: assigned)
            awaitingFollowers.formUnion(bindings.filter { $0.onChange != .ignore }.compactMap(\.ownProvider))
        }
    }

    /// Finds a component's endpoints again after its assignments have changed.
    mutating func refresh(_ component: String, from roster: Roster, adding instances: [InstanceID] = []) {
        members[component, default: []].formUnion(instances)
        computed[component] = nil
        let roles = Roles(members[component, default: []].sorted().map { roster[$0] })
        endpoints[component] = Self.endpoints(among: roles.leading, nodes: nodes)
        guard let name = roles.replicasName else { return }
        computed[name] = nil
        endpoints[name] = Self.endpoints(among: roles.replicas, nodes: nodes)
    }

    /// Finds the endpoints of one component of any assembly.
    static func endpoints(of component: String, in roster: Roster, nodes: NodesNow) -> Endpoints {
        let instances = roster.assignedInstances.keys.filter { $0.component == component }.sorted()
        return endpoints(among: Roles(instances.map { roster[$0] }).leading, nodes: nodes)
    }

    private static func endpoints(among runs: [[AssignedInstance]], nodes: NodesNow) -> Endpoints {
        // Stand-ins are left out. Their coming and going would restart the components that bind this one twice more.
        let found = runs.compactMap { held in
            held.first { $0.isUp && $0.notes.isWithdrawn != true && $0.notes.standsIn != true }
                .flatMap { endpoint(of: $0, nodes: nodes) }
        }
        return Endpoints(instances: found.filter { !$0.host.isEmpty })
    }

    /// Whether some assignment has the variables of a binding.
    func hasHandedOut(_ name: String) -> Bool { handedOut[name] != nil }

    private static func endpoint(of assigned: AssignedInstance, nodes: NodesNow) -> Endpoints.Instance? {
        guard !assigned.isExcused, let report = assigned.runReport else { return assigned.notes.completion }
        let first = assigned.component.ports?.first
        return Endpoints.Instance(
            instance: assigned.instance, host: nodes.address(assigned.node) ?? "",
            port: first.flatMap { report.ports?[$0.name] ?? $0.number },
            ports: report.ports?.filter { NetworkPort($0.key) == nil } ?? [:],
            outputs: report.outputs.filter { !SelfReport.names.contains($0.key) })
    }

    /// Returns the result of the job's last completion; nil if it has never completed.
    func completion(of assigned: AssignedInstance) -> Endpoints.Instance? {
        assigned.isCompleted ? Self.endpoint(of: assigned, nodes: nodes) : assigned.notes.completion
    }

    /// Returns the variables of a component's bindings. A binding without a healthy instance keeps its last ones.
    mutating func bound(for component: ComponentSpecification, lastKnown: [String: [String: String]]?)
        -> [String: [String: String]]?
    {
        let binds = component.binds ?? []
        let limit = min(Self.maximumBindingBytes, Self.maximumBytes / max(1, binds.count))
        var bound: [String: [String: String]] = [:]
        if component.hasOwnBinding {
            bound[ComponentSpecification.ownBinding] =
                ownVariables(of: component.name) ?? lastKnown?[ComponentSpecification.ownBinding]
        }
        for name in binds.map(\.component) {
            var variables = computed[name]?[limit] ?? variables(of: name, limit: limit)
            computed.set(name, limit, to: variables)
            if case .ready(let named, let plain)? = partners?.links[name] {
                variables = component.hasNames == true ? named : plain
            }
            bound[name] = variables.isEmpty ? lastKnown?[name] ?? handedOut[name] : variables
        }
        return bound.isEmpty ? nil : bound
    }

    private func ownVariables(of name: String) -> [String: String]? {
        guard let partners, let component = goal.components[name] else { return nil }
        var variables = ["MEGAM_COUNT": String(component.count)]
        guard component.offer?.hasLogins == true else { return variables }
        var logins: [String: JSONTree] = [:]
        for client in partners.clients[name] ?? [] where client.name.utf8.count <= Offer.longestClientName {
            logins[client.name] = client.password.map(JSONTree.text)
        }
        variables["MEGAM_CLIENTS"] = String(decoding: JSONTree.object(logins).json, as: UTF8.self)
        return variables
    }

    private func variables(of name: String, limit: Int) -> [String: String] {
        let fitting = endpoints[name]?.cut(to: limit) { endpoints in
            endpoints.variables(of: name).reduce(0) { $0 + $1.key.utf8.count + $1.value.utf8.count + 6 }
        }
        return fitting?.variables(of: name) ?? [:]
    }

    private mutating func changedBindings(of assigned: AssignedInstance) -> [Binding] {
        let bound = bound(for: assigned.component, lastKnown: assigned.assignment.bound)
        return (assigned.component.binds ?? []).filter {
            bound?[$0.component] != assigned.assignment.bound?[$0.component]
        }
    }

    /// Whether the current variables would restart a healthy run.
    mutating func needsRestart(_ assigned: AssignedInstance) -> Bool {
        let restarting = assigned.component.restartingBindings
        return assigned.isServing && changedBindings(of: assigned).contains { restarting.contains($0.component) }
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

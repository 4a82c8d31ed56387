import LaunchModel

/// Keeps the placement up to date, one assembly at a time.
struct Ledger: Sendable {
    private(set) var placement: Placement
    /// The assemblies that occupy each node.
    private(set) var tenants: [String: Set<String>] = [:]
    /// The occupied nodes that have neither a record nor an agent.
    private(set) var unknownNodes: Set<String> = []
    private(set) var claims: [String: Set<Step.Reservation>] = [:]
    /// The sums of the claims, by organisation and assembly.
    private var usage: [String: [String: Usage]] = [:]
    /// The organisation under which `usage` has each assembly.
    private var organisations: [String: String] = [:]

    /// Starts with the view's nodes, all empty.
    init(_ view: ClusterView = ClusterView()) {
        placement = Placement(nodes: Set(view.nodes.keys).union(view.alive.keys).compactMap(view.emptyNode))
    }

    /// Takes over what the view now says about one node.
    mutating func update(_ node: String, from view: ClusterView) {
        let held = (tenants[node] ?? []).flatMap { claims[$0]?.filter { $0.node == node } ?? [] }
        for claim in held { placement.release(claim) }
        placement.set(node, to: view.emptyNode(node))
        for claim in held { placement.occupy(claim) }
        checkWhetherKnown(node)
    }

    private mutating func checkWhetherKnown(_ node: String) {
        if tenants[node] != nil, !placement.knows(node) { unknownNodes.insert(node) } else { unknownNodes.remove(node) }
    }

    /// Returns the usage of each assembly of an organisation. It leaves out trial copies, so that production never
    /// waits for them.
    func usage(of organisation: String) -> [String: Usage] { usage[organisation] ?? [:] }

    /// Sets the capacity that an assembly occupies: that of its assignments and of its steps in flight.
    @discardableResult
    mutating func book(_ name: String, _ view: AssemblyView?, reserved: [Step.Reservation])
        -> (frees: Bool, takes: Bool)
    {
        var merged: [InstanceID: [String: Step.Reservation]] = [:]
        for claim in (view?.claims ?? []) + reserved {
            let known = merged[claim.instance]?[claim.node]
            merged.set(claim.instance, claim.node, to: known?.covering(claim) ?? claim)
        }
        let (old, new) = (claims[name] ?? [], Set(merged.values.flatMap(\.values)))
        if let former = organisations.removeValue(forKey: name) { usage.set(former, name, to: nil) }
        if !new.isEmpty, TrialID(ofAssembly: name) == nil {
            let organisation = view?.organisation ?? Ownership.standard
            organisations[name] = organisation
            let machines = Usage(machines: Int64(Set(new.compactMap(\.machine)).count))
            usage.set(organisation, name, to: new.reduce(machines) { $0 + Usage(ofInstance: $1.resources) })
        }
        guard old != new else { return (false, false) }
        claims[name] = new.isEmpty ? nil : new
        let (freed, taken) = (old.subtracting(new), new.subtracting(old))
        for claim in freed {
            placement.release(claim)
            tenants.set(claim.node, name, isPresent: false)
        }
        for claim in taken { placement.occupy(claim) }
        for claim in new { tenants.set(claim.node, name, isPresent: true) }
        for claim in freed.union(taken) { checkWhetherKnown(claim.node) }
        return (!freed.isEmpty, !taken.isEmpty)
    }
}

extension ClusterView {
    /// Returns nil for a node that has neither a record nor an agent.
    fileprivate func emptyNode(_ name: String) -> Placement.Node? {
        guard nodes[name] != nil || alive[name] != nil else { return nil }
        var node = Placement.Node(
            name: name, record: nodes[name]?.value.map { admissions.checked($0, of: name) },
            isAlive: alive[name] != nil, isDraining: drains.contains(name))
        node.isAdmitted = admissions.admits(name)
        return node
    }
}

extension AssemblyView {
    /// A completed instance occupies no capacity.
    fileprivate var claims: [Step.Reservation] {
        assignments.flatMap { instance, stored in
            stored.keys.compactMap { holding(of: instance, on: $0) }.filter { !$0.isCompleted }.map(\.claim)
        }
    }
}

extension Step.Reservation {
    /// Returns a claim that is enough for either of two versions of an assignment.
    func covering(_ other: Self) -> Self {
        var claim = self
        claim.resources.millicores = max(resources.millicores, other.resources.millicores)
        claim.resources.memoryBytes = max(resources.memoryBytes, other.resources.memoryBytes)
        claim.ports += other.ports.filter { !ports.contains($0) }
        return claim
    }
}

extension Placement {
    mutating func occupy(_ claim: Step.Reservation) {
        occupy(claim.node, claim.instance, claim.resources, ports: claim.ports)
    }

    mutating func release(_ claim: Step.Reservation) {
        release(claim.node, claim.instance, claim.resources, ports: claim.ports)
    }
}

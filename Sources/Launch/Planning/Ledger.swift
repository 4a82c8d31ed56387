import LaunchModel
import Placement

/// Keeps the placement up to date, one assembly at a time.
struct Ledger: Sendable {
    private(set) var placement: Placement
    /// The assemblies that occupy each node.
    private(set) var tenants: [String: Set<String>] = [:]
    private var claims: [String: Set<Step.Reservation>] = [:]

    /// Starts with the view's nodes, all empty.
    init(_ view: ClusterView = ClusterView()) {
        placement = Placement(
            nodes: Set(view.nodes.keys).union(view.alive.keys).map {
                Placement.Node(
                    name: $0, record: view.nodes[$0]?.value, isAlive: view.alive[$0] != nil,
                    isDraining: view.drains.contains($0))
            })
    }

    /// Sets the room that an assembly occupies: that of its assignments and of its steps in flight.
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
        guard old != new else { return (false, false) }
        claims[name] = new.isEmpty ? nil : new
        let (freed, taken) = (old.subtracting(new), new.subtracting(old))
        for claim in freed {
            placement.release(claim)
            tenants.set(claim.node, name, isPresent: false)
        }
        for claim in taken { placement.occupy(claim) }
        for claim in new { tenants.set(claim.node, name, isPresent: true) }
        return (!freed.isEmpty, !taken.isEmpty)
    }
}

extension AssemblyView {
    /// A completed instance occupies no room.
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

import LaunchModel

/// Counts where an assembly's instances are, for each of its rules `spread`, `together` and `apart`.
///
/// It follows each change of the placement, so that judging one instance needs no walk over all the others.
struct Census: Sendable {
    /// The counts of one `spread` or `apart` policy, or of all `together` policies that mean the same kind of place.
    struct Tally: Sendable {
        let place: PlaceRule
        /// The policy to name in messages, by component.
        let policies: [String: String]
        /// Only `together` has more than one group.
        let groups: Groups?
        /// The places that can take an instance, with their numbers of nodes.
        let places: [String: Int]
        /// By group and place.
        private(set) var weights: [Int: [String: Int]] = [:]
        /// By component and place; only for `apart`.
        private(set) var ofComponent: [String: [String: Int]] = [:]
        /// Each instance's part of `weights`, by place. It has two places while it moves.
        private(set) var ofInstance: [InstanceID: [String: Int]] = [:]

        /// An instance with a volume cannot move, so for `together` it outweighs all that can.
        private static let weightOfVolume = 1 << 20

        init(_ place: PlaceRule, policies: [String: String], groups: Groups? = nil, places: [String: [String: Int]]) {
            (self.place, self.policies, self.groups) = (place, policies, groups)
            self.places = places[place.by] ?? [:]
        }

        /// Returns nil if the rule is not about the instance.
        func group(of instance: InstanceID) -> Int? { groups.map { $0.group(of: instance) } ?? 0 }

        fileprivate mutating func count(_ instance: InstanceID, hasVolumes: Bool, on node: NodeRecord, by sign: Int) {
            guard let location = place.location(of: node), let group = group(of: instance) else { return }
            let change = sign * (place.kind == .together && hasVolumes ? Self.weightOfVolume : 1)
            weights[group, default: [:]].count(location, change)
            ofInstance[instance, default: [:]].count(location, change)
            if place.kind == .apart { ofComponent[instance.component, default: [:]].count(location, change) }
        }
    }

    private let specification: AssemblySpecification
    private var tallies: [Tally] = []
    /// The indexes of the tallies that count each component.
    private var indexes: [String: [Int]] = [:]
    let components: [String: ComponentSpecification]

    /// Returns nil if the assembly has no such rule.
    ///
    /// - Parameters:
    ///   - places: those of the open nodes, by what a rule can go by.
    ///   - nodes: the nodes that have an instance of the assembly.
    init?(
        _ specification: AssemblySpecification, places: [String: [String: Int]],
        occupying nodes: some Sequence<Placement.Node>
    ) {
        let policies = specification.policies?.filter { $0.place != nil } ?? []
        guard !policies.isEmpty else { return nil }
        self.specification = specification
        components = Dictionary(specification.components.map { ($0.name, $0) }) { first, _ in first }
        var tiedBy: Set<String> = []
        for policy in policies {
            guard let place = policy.place else { continue }
            if place.kind != .together {
                let members = policy.components.filter { components[$0] != nil }.map { ($0, policy.name) }
                tallies.append(Tally(place, policies: Dictionary(members) { first, _ in first }, places: places))
            } else if tiedBy.insert(place.by).inserted {
                let groups = Groups(by: place.by, in: specification)
                tallies.append(Tally(place, policies: groups.policies, groups: groups, places: places))
            }
        }
        for (index, tally) in tallies.enumerated() {
            for component in tally.policies.keys { indexes[component, default: []].append(index) }
        }
        for node in nodes {
            for instance in (node.held[specification.name] ?? [:]).keys { count(instance, on: node, by: 1) }
        }
    }

    /// This is quick for copies of one value, because their arrays are the same.
    func isOf(_ other: AssemblySpecification) -> Bool {
        specification.name == other.name && specification.components == other.components
            && specification.policies == other.policies
    }

    /// The tallies that count a component, in the order of the policies.
    func tallies(of component: String) -> [Tally] { indexes[component]?.map { tallies[$0] } ?? [] }

    /// Notes that an instance has come to a node, or has left it.
    mutating func count(_ instance: InstanceID, on node: Placement.Node, by sign: Int) {
        guard instance.assembly == specification.name, let record = node.record,
            let hasVolumes = components[instance.component]?.hasVolumes
        else { return }
        // An instance on a lost or draining node is about to leave, unless a volume holds it there.
        guard node.isOpen || hasVolumes else { return }
        for index in indexes[instance.component] ?? [] {
            tallies[index].count(instance, hasVolumes: hasVolumes, on: record, by: sign)
        }
    }
}

extension Placement.Node {
    var isOpen: Bool { isAlive && !isDraining }
}

extension PlaceRule {
    /// Returns the node's name, zone or label, whichever the rule goes by.
    func location(of node: NodeRecord) -> String? {
        by == "node" ? node.name : location(zone: node.zone, labels: node.labels)
    }

    /// Returns the zone or label that a component asks for, if the rule goes by that.
    func location(requiredBy component: ComponentSpecification) -> String? {
        by == "node" ? nil : location(zone: component.requirements.zone, labels: component.requirements.labels)
    }

    private func location(zone: String?, labels: [String: String]) -> String? {
        by == "zone" ? zone : labels[String(by.dropFirst("label:".count))]
    }
}

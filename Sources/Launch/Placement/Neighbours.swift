import LaunchModel

/// Applies an assembly's rules `spread`, `together` and `apart` to one instance that is to be placed.
struct Neighbours {
    /// A rule, with the number of relevant instances in each place.
    private struct Rule {
        var name: String
        var place: PlaceRule
        var counts: [String: Int] = [:]
        /// For `apart`: the places of the instance's own component, once it has its fair share of all places. It
        /// prefers them from then on, or it would leave no place for the other components.
        var fairShare: Set<String>?
    }

    private var rules: [Rule] = []
    /// The components of the instances that must follow to the same node, so the node needs room for them too.
    private(set) var followers: [ComponentSpecification] = []

    init(of instance: InstanceID, in specification: AssemblySpecification?, nodes: [Placement.Node]) {
        guard let specification else { return }
        var following: Set<InstanceID> = []
        for policy in specification.policies ?? [] where policy.components.contains(instance.component) {
            guard let place = policy.place else { continue }
            let names = Set(policy.components)
            let members = specification.components.filter { names.contains($0.name) }
            let byName = Dictionary(members.map { ($0.name, $0) }) { first, _ in first }
            let period = max(1, members.map(\.count).min() ?? 1)
            var rule = Rule(name: policy.name, place: place)
            var (own, all): (Set<String>, Set<String>) = ([], [])
            for node in nodes {
                guard let record = node.record, let location = place.location(of: record) else { continue }
                if node.isAlive, !node.isDraining { all.insert(location) }
                for other in (node.held[instance.assembly] ?? [:]).keys where other != instance {
                    guard let component = byName[other.component] else { continue }
                    // An instance on a lost or draining node is about to leave, unless a volume holds it there.
                    guard (node.isAlive && !node.isDraining) || component.hasVolumes else { continue }
                    let matters =
                        switch place.kind {
                        case .spread: true
                        case .apart: members.count == 1 || other.component != instance.component
                        case .together: other.index % period == instance.index % period
                        }
                    if matters { rule.counts[location, default: 0] += 1 } else { own.insert(location) }
                }
            }
            if place.kind == .apart, (own.count + 1) * members.count > all.count { rule.fairShare = own }
            rules.append(rule)
            guard place.kind == .together, place.by == "node", rule.counts.isEmpty else { continue }
            for member in members {
                for index in stride(from: instance.index % period, to: member.count, by: period) {
                    let other = InstanceID(assembly: instance.assembly, component: member.name, index: index)
                    if other != instance, following.insert(other).inserted { followers.append(member) }
                }
            }
        }
    }

    /// Returns why a rule forbids the node, if one does.
    func obstacle(at record: NodeRecord) -> Obstacle? {
        for rule in rules where rule.place.kind != .spread {
            guard let location = rule.place.location(of: record) else {
                return .noPlace(policy: rule.name, by: rule.place.by)
            }
            let isTaken = rule.counts[location] != nil
            if rule.place.kind == .apart ? isTaken : !isTaken && !rule.counts.isEmpty {
                return .policy(rule.name, rule.place)
            }
        }
        return nil
    }

    /// Returns a figure for each rule that says how little it likes the node. A node without a place comes last.
    func crowding(at record: NodeRecord) -> [Int] {
        rules.map { rule in
            guard let location = rule.place.location(of: record) else { return .max }
            if let share = rule.fairShare { return share.contains(location) ? 0 : 1 }
            return rule.place.kind == .spread ? rule.counts[location] ?? 0 : 0
        }
    }
}

extension PlaceRule {
    /// Returns the node's name, zone or label, whichever the rule goes by.
    fileprivate func location(of node: NodeRecord) -> String? {
        switch by {
        case "node": node.name
        case "zone": node.zone
        default: node.labels[String(by.dropFirst("label:".count))]
        }
    }
}

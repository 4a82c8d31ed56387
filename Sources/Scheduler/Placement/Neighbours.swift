import LaunchModel

/// Applies an assembly's rules `spread`, `together` and `apart` to one instance.
struct Neighbours {
    private struct Rule {
        var name: String
        var tally: Census.Tally
        var group: Int
        /// The weights of the group, and the part of them that does not matter to the instance.
        var weights: [String: Int]
        var ignored: [String: Int]
        /// For `together`: the weight of the heaviest place. Only such places are allowed, so a split group unites.
        var heaviest = 0
        /// For `together`, while the group has no place yet: the zone or label that its components ask for.
        var required: String?
        /// For `apart`: the instance's own component has its fair share of all places. It prefers these from then on,
        /// or it would leave no place for the other components.
        var hasFairShare = false

        var place: PlaceRule { tally.place }

        func weight(at location: String) -> Int { weights[location, default: 0] - ignored[location, default: 0] }
    }

    private let instance: InstanceID
    private let components: [String: ComponentSpecification]
    private var rules: [Rule] = []

    init(of instance: InstanceID, in census: Census?) {
        self.instance = instance
        components = census?.components ?? [:]
        for tally in census?.tallies(of: instance.component) ?? [] {
            guard let group = tally.group(of: instance), let name = tally.policies[instance.component] else { continue }
            let own = tally.ofInstance[instance] ?? [:]
            var rule = Rule(name: name, tally: tally, group: group, weights: tally.weights[group] ?? [:], ignored: own)
            if tally.place.kind == .together {
                rule.heaviest = rule.weights.keys.lazy.map(rule.weight).max() ?? 0
                if rule.heaviest == 0, tally.place.by != "node" {
                    let asked = Set(partners(in: rule).compactMap(tally.place.location(requiredBy:)))
                    rule.required = asked.count == 1 ? asked.first : nil
                }
            } else if tally.place.kind == .apart {
                if tally.policies.count > 1 { rule.ignored = tally.ofComponent[instance.component] ?? [:] }
                let places = rule.ignored.count - own.count { rule.ignored[$0] == $1 }
                rule.hasFairShare = (places + 1) * tally.policies.count > tally.places.count
            }
            rules.append(rule)
        }
    }

    /// The components of the instances that must follow to the same node, so the node needs capacity for them too.
    var followers: [ComponentSpecification] {
        rules.filter { $0.place.kind == .together && $0.place.by == "node" && $0.heaviest == 0 }.flatMap(partners)
    }

    private func partners(in rule: Rule) -> [ComponentSpecification] {
        rule.tally.groups?.members[rule.group]?.compactMap { $0 == instance ? nil : components[$0.component] } ?? []
    }

    /// Returns why a rule forbids the node, if one does.
    func obstacle(at record: NodeRecord) -> Obstacle? {
        for rule in rules where rule.place.kind != .spread {
            guard let location = rule.place.location(of: record) else {
                return .noPlace(policy: rule.name, by: rule.place.by)
            }
            let weight = rule.weight(at: location)
            if rule.place.kind == .apart ? weight > 0 : weight < rule.heaviest || rule.required ?? location != location
            {
                return .policy(rule.name, rule.place)
            }
        }
        return nil
    }

    /// No open node has a lower ``crowding(at:only:)`` by any rule.
    var leastCrowding: [Int] {
        rules.map { rule in
            // Some place is empty if there are more places than the assembly has instances in.
            guard rule.place.kind == .spread, rule.tally.places.count <= rule.weights.count else { return 0 }
            return rule.tally.places.keys.lazy.map(rule.weight).min() ?? 0
        }
    }

    /// Returns a figure for each rule that says how little it likes the node. A node without a place comes last.
    func crowding(at record: NodeRecord, only kind: PlaceRule.Kind? = nil) -> [Int] {
        rules.filter { kind ?? $0.place.kind == $0.place.kind }.map { rule in
            guard let location = rule.place.location(of: record) else { return .max }
            guard rule.hasFairShare else { return rule.place.kind == .spread ? rule.weight(at: location) : 0 }
            return rule.ignored[location, default: 0] > rule.tally.ofInstance[instance]?[location] ?? 0 ? 0 : 1
        }
    }
}

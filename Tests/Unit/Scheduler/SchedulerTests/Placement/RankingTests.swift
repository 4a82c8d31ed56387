import LaunchModel
import Scheduler
import SeededRandom
import Testing

/// Placement passes over most nodes by their load, and nodes come and go without a new start. Neither changes a choice.
@Test(arguments: UInt64(1)...8) func theChoiceIsThatOfRankingEveryNode(seed: UInt64) throws {
    var random = SplitMix64(seed: seed)
    var nodes: [String: Placement.Node] = [:]
    var placement = Placement(nodes: [])
    var placed: [(instance: InstanceID, node: String, millicores: Int64)] = []

    func changeANode() {
        let name = "n\(random.next(below: 80))"
        for each in placed where each.node == name {
            placement.release(name, each.instance, Resources(millicores: each.millicores))
        }
        placed.removeAll { $0.node == name }
        let new = node(
            name, millicores: 1_000 << random.next(below: 3), zone: "z\(random.next(below: 3))",
            isAlive: random.next(below: 8) > 0)
        nodes[name] = random.next(below: 6) > 0 ? new : nil
        placement.set(name, to: nodes[name])
    }

    func best(for instance: InstanceID, needing millicores: Int64, spreads: Bool) -> String? {
        let siblings = placed.filter { $0.instance.assembly == instance.assembly }
        let ranks = nodes.values.filter(\.isAlive).compactMap { node -> (rank: [Double], name: String)? in
            let own = placed.filter { $0.node == node.name }
            let load =
                Double(own.reduce(millicores) { $0 + $1.millicores }) / Double(node.record?.capacity.millicores ?? 1)
            let inZone = spreads ? siblings.count { nodes[$0.node]?.record?.zone == node.record?.zone } : 0
            let onNode = siblings.count { $0.node == node.name }
            return load > 1 ? nil : ([Double(inZone), Double(onNode), load, Double(own.count)], node.name)
        }
        return ranks.min { $0.rank == $1.rank ? $0.name < $1.name : $0.rank.lexicographicallyPrecedes($1.rank) }?.name
    }

    for _ in 0..<60 { changeANode() }
    for number in 0..<12 {
        let web = component("web", count: 8, millicores: 300 * Int64(random.next(below: 5)))
        let needs = web.requirements.resources
        var shop = AssemblySpecification(name: "a\(number)", components: [web])
        let spreads = number % 2 == 0
        if spreads {
            shop.policies = [Policy(name: "rule", components: ["web"], place: PlaceRule(.spread, by: "zone"))]
        }
        for instance in shop.instances {
            changeANode()
            let chosen = try? placement.place(instance, web, in: shop).get()
            try #require(chosen == best(for: instance, needing: needs.millicores, spreads: spreads))
            guard let chosen else { continue }
            placement.occupy(chosen, instance, needs)
            placed.append((instance, chosen, needs.millicores))
        }
    }
    #expect(placement.nodes.map(\.name) == nodes.keys.sorted())
}

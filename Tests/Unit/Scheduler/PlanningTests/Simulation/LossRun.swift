import Incidents
import LaunchModel

@testable import Scheduler

/// One run from a seed: a random cluster at rest, the forecast of a loss, and then that loss. Both must agree.
struct LossRun {
    private var cluster: SimulatedCluster
    private var dice: Dice
    private var names: [String] = []

    /// Returns the first difference; nil if there is none.
    static func failure(seed: UInt64) -> String? {
        var dice = Dice(seed: ~seed)
        let cluster = SimulatedCluster(
            seed: seed, nodes: dice.number(2...6), millicores: 100 * Int64(dice.number(4...12)))
        var run = LossRun(cluster: cluster, dice: dice)
        run.cluster.isCalm = true
        run.cluster.oracle.isGentle = true
        for name in ["a", "b", "c", "d"].prefix(run.dice.number(1...4)) { run.launch(name) }
        return run.loseNodes()
    }

    /// A launch that does not fit is taken back, because it would not be at rest.
    private mutating func launch(_ name: String) {
        var components: [ComponentSpecification] = []
        for kind in ["db", "job", "web", "alone", "front"] where kind == "web" || dice.one(in: 2) {
            var component = part(
                kind, count: dice.number(1...(kind == "web" ? 3 : 1)),
                binds: components.map(\.name).filter { _ in dice.one(in: 3) },
                millicores: 100 * Int64(dice.number(0...3)))
            if kind == "web" { component.routes = [.init(address: "\(name).test")] }
            components.append(component)
        }
        let rule = Policy(name: "q", components: ["web", "alone"], place: .init(dice.one(in: 2) ? .together : .apart))
        cluster.launch(
            name, components, policies: components.contains { $0.name == "alone" } && dice.one(in: 2) ? [rule] : [])
        if cluster.run(atMost: 8_000, until: { $0.state(name)?.state == .running }) {
            names.append(name)
        } else {
            cluster.want(name, .destroyed, deletesVolumes: true)
        }
        cluster.run(atMost: 3_000)
    }

    private mutating func loseNodes() -> String? {
        let lost = Set(
            (0..<dice.number(1...2)).map { _ in cluster.agents[dice.number(0...cluster.agents.count - 1)].name })
        let before = names.flatMap(cluster.runs).filter { lost.contains($0.node) }
        let served = names.filter { name in
            cluster.runs(name).contains { $0.instance.component == "web" && !lost.contains($0.node) }
        }
        let forecast = LossForecaster(
            cluster.store.readAll(), Surroundings(), engines: ["e"], at: Timestamp(milliseconds: cluster.now)
        )
        .forecast(lossOf: lost)
        for index in cluster.agents.indices where lost.contains(cluster.agents[index].name) {
            cluster.agents[index].die(at: cluster.now)
        }
        cluster.run(atMost: 100_000)

        func place(of instance: InstanceID) -> String? {
            cluster.store.assigned.values.first { $0.instance == instance && !lost.contains($0.node) }?.node
        }
        let moves = before.compactMap { run in place(of: run.instance).map { "\(run.instance) \(run.node) \($0)" } }
        let dark = names.filter { !served.contains($0) }.map { name in
            "\(name) \(!cluster.runs(name).contains { $0.instance.component == "web" && $0.run.state == .running })"
        }
        let volumes = lost.flatMap { node in
            cluster.store.keys(Keys.volumes(node)).map { String($0.dropFirst(Keys.volumes(node).count)) }
        }
        let pairs: [(String, [String], [String])] = [
            ("moves", forecast.moves.map { "\($0.instance) \($0.from) \($0.to)" }, moves),
            (
                "stranded", forecast.stranded.map { "\($0.instance)" },
                before.filter { place(of: $0.instance) == nil }.map { "\($0.instance)" }
            ),
            ("routes", forecast.routes.map { "\($0.assembly) \($0.staysDark)" }, dark),
            ("volumes", forecast.volumes.map(\.volume), volumes),
        ]
        return pairs.first { $0.1.sorted() != $0.2.sorted() }.map {
            "the forecast of the \($0) is \($1), but the loss of \(lost) gives \($2)"
        }
    }
}

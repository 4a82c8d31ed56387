import LaunchModel

@testable import Scheduler

/// The doors of some nodes. They follow the routes late, and know which runs they may still send requests to.
struct SimulatedIngress {
    /// The tokens of the runs that each door serves, by node and instance.
    private(set) var served: [String: [InstanceID: Set<Int64>]] = [:]
    private var revisions: [String: Int64] = [:]
    /// These doors follow nothing, although their nodes are alive.
    var stuck: Set<String> = []
    /// The doors have dice of their own, so that they do not change the course of a seed without them.
    private var dice = Dice(seed: 7)

    mutating func tick(_ store: inout StandaloneStore, agents: [SimulatedNode], lags: Bool) {
        for agent in agents where agent.isDoor && agent.link == .up && !stuck.contains(agent.name) {
            // A door lags for longer than a run lingers, or the wait for it would prove nothing.
            guard !lags || dice.one(in: 12), let lease = store.entries[Keys.alive(agent.name)]?.lease else { continue }
            let changed = store.history.last { $0.key.hasPrefix(Keys.routes) }?.revision ?? 0
            guard changed != revisions[agent.name] || store.entries[Keys.door(agent.name)] == nil else { continue }
            let all = store.keys(Keys.routes).compactMap { store.value($0, PublishedRoutes.self) }
            served[agent.name] = all.flatMap(\.targets).flatMap(\.servers).reduce(into: [:]) {
                $0[$1.instance, default: []].insert($1.token)
            }
            revisions[agent.name] = changed
            let status = IngressStatus(revision: changed, isServing: true, httpPort: 80, httpsPort: 443)
            store.put(Keys.door(agent.name), status, lease: lease)
        }
    }

    /// Returns the doors that work, and may send a request to a run.
    func leading(to instance: InstanceID, token: Int64) -> [String] {
        served.filter { !stuck.contains($0.key) && $0.value[instance]?.contains(token) == true }.keys.sorted()
    }
}

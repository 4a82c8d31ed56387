import LaunchModel

@testable import Scheduler

/// A store, agents and engines, driven by a seed, in steps of 100 ms.
struct SimulatedCluster {
    var store = StandaloneStore()
    var dice: Dice
    var agents: [SimulatedNode]
    /// The last one leads; those before it do not know that they lead no longer.
    var engines: [SimulatedEngine] = []
    var preflights = SimulatedPreflights()
    var doors = SimulatedIngress()
    var oracle = Oracle()
    var now: Int64 = 0
    /// Nothing lags and nothing is lost.
    var isCalm = false
    /// The number of requests so far, which is the id of the next.
    var requests = 0

    init(seed: UInt64, nodes: Int = 4, millicores: Int64 = 1_000) {
        dice = Dice(seed: seed)
        agents = (1...nodes).map { SimulatedNode(name: "n\($0)", millicores: millicores) }
        elect()
    }

    mutating func elect() {
        engines.last?.depose(&store)
        engines.append(SimulatedEngine(name: "e\(store.revision)", &store, at: now))
    }

    mutating func tick() {
        now += 100
        for index in agents.indices {
            agents[index].tick(&store, &dice, at: now, lags: !isCalm, breaks: !isCalm && !oracle.isGentle)
        }
        preflights.tick(&store, &dice, agents: agents, isFlaky: !isCalm)
        doors.tick(&store, agents: agents, lags: !isCalm)
        var oracle = oracle
        oracle.doors = doors
        for index in engines.indices {
            engines[index].tick(&store, &dice, at: now, isCalm: isCalm) { [now] in
                oracle.judge($0, before: $1, after: $2, at: now)
            }
        }
        self.oracle = oracle
        engines.removeAll(where: \.hasResigned)
        checkRuns()
    }

    /// - Returns: whether the condition came about in time.
    @discardableResult
    mutating func run(
        atMost milliseconds: Int64 = 120_000, until condition: (SimulatedCluster) -> Bool = { _ in false }
    ) -> Bool {
        let end = now + milliseconds
        while now < end, !condition(self) { tick() }
        return condition(self)
    }

    private mutating func checkRuns() {
        var live: [InstanceID: String] = [:]
        for agent in agents {
            for (instance, run) in agent.runs where run.assignment.component.onDisconnect == .stop {
                let other = live.updateValue(agent.name, forKey: instance)
                oracle.require(other == nil, "\(instance) runs on \(other ?? "") and \(agent.name)")
                let record = state(instance.assembly)
                oracle.require(
                    record?.state != .destroyed || record?.launch != run.assignment.launch,
                    "\(instance) runs on \(agent.name), and the assembly is said to be destroyed")
            }
        }
    }

    func state(_ name: String) -> AssemblyRecord? { store.value(Keys.state(name)) }

    var lastRequest: Request? { store.value(Keys.request("\(requests - 1)")) }

    /// The live runs of an assembly, in the order of their instances.
    func runs(_ name: String) -> [(instance: InstanceID, node: String, run: SimulatedNode.Run)] {
        agents.flatMap { agent in
            agent.runs.filter { $0.key.assembly == name }.map { ($0.key, agent.name, $0.value) }
        }.sorted { $0.0 < $1.0 }
    }
}

/// The transactions of `megam` and of the policy manager.
extension SimulatedCluster {
    mutating func ask(
        _ action: Request.Action, _ subject: String, revision: Int? = nil, instance: InstanceID? = nil,
        _ puts: [(String, [UInt8])]
    ) {
        var request = Request(action, subject: subject, time: Timestamp(milliseconds: now), by: "ann@home")
        (request.revision, request.instance) = (revision, instance)
        store.put(puts + [(Keys.request("\(requests)"), request.json)])
        requests += 1
    }

    mutating func launch(_ name: String, _ components: [ComponentSpecification], policies: [Policy]? = nil) {
        var specification = AssemblySpecification(name: name, components: components)
        specification.policies = policies
        ask(
            .launch, name, revision: 1,
            stored(specification, as: 1, .launch) + [(Keys.wanted(name), Wanted(.running).json)])
    }

    private func stored(
        _ content: AssemblySpecification, as number: Int, _ cause: RevisionNote.Cause, restores: Int? = nil
    ) -> [(String, [UInt8])] {
        var content = content
        precondition(content.complaint() == nil, "\(String(describing: content.complaint()))")
        content.revision = RevisionNote(
            number: number, cause: cause, time: Timestamp(milliseconds: now), by: "ann@home", restores: restores)
        let json = content.json
        return [(Keys.specification(content.name), json), (Keys.revision(content.name, number), json)]
    }

    mutating func revise(
        _ name: String, _ cause: RevisionNote.Cause = .update, restoring: Int? = nil,
        _ change: (inout AssemblySpecification) -> Void = { _ in }
    ) {
        guard let number = store.goal(name)?.revisionNumber, let action = Request.Action(rawValue: cause.rawValue),
            var content: AssemblySpecification = store.value(Keys.revision(name, restoring ?? number))
        else { return }
        change(&content)
        ask(action, name, revision: number + 1, stored(content, as: number + 1, cause, restores: restoring))
    }

    mutating func want(_ name: String, _ state: Wanted.State, deletesVolumes: Bool? = nil) {
        guard var wanted: Wanted = store.value(Keys.wanted(name)), wanted.state != .destroyed else { return }
        (wanted.state, wanted.deletesVolumes) = (state, deletesVolumes)
        if state == .running { wanted.generation += 1 }
        ask(state == .running ? .start : state == .stopped ? .stop : .destroy, name, [(Keys.wanted(name), wanted.json)])
    }

    mutating func move(_ instance: InstanceID, _ order: MoveOrder) {
        guard var wanted: Wanted = store.value(Keys.wanted(instance.assembly)) else { return }
        wanted.moves = (wanted.moves ?? [:]).merging(["\(instance)": order]) { _, new in new }
        ask(.move, instance.assembly, instance: instance, [(Keys.wanted(instance.assembly), wanted.json)])
    }

    mutating func drain(_ node: String) {
        ask(.drain, node, [(Keys.drain(node), Drain(since: Timestamp(milliseconds: now)).json)])
    }

    mutating func steer(_ name: String, _ change: (inout Steering) -> Void) {
        guard let launch = store.entries[Keys.specification(name)]?.createRevision else { return }
        var steering = store.value(Keys.steering(name)) ?? Steering(launch: launch)
        change(&steering)
        steering.decisions.append(
            .init(
                sequence: steering.decisions.count + 1, time: Timestamp(milliseconds: now), policy: "p",
                text: "at \(store.revision)"))
        store.put(Keys.steering(name), steering)
    }
}

/// Returns a component whose kind follows from its name. The command `sick` never passes its check, and `crash` fails.
/// `lucky` crashes soon after each start that looked healthy, and `late` after more than `stable-for`.
func part(_ name: String, count: Int = 1, binds: [String] = [], millicores: Int64 = 100) -> ComponentSpecification {
    var part = ComponentSpecification(name: name, command: "run", count: count, readyAfterMilliseconds: 300)
    part.requirements.resources.millicores = millicores
    part.health = HealthCheck(.command, command: ["check"])
    part.restart.backoffMilliseconds = 100
    part.update = UpdateRule()
    part.update?.lingerMilliseconds = 500
    part.update?.healthyWithinMilliseconds = 5_000
    part.update?.stableForMilliseconds = 1_500
    part.binds =
        binds.isEmpty ? nil : binds.map { Binding(component: $0, onChange: name == "front" ? .signal : .restart) }
    switch name {
    case "job": part.restart.when = .never
    case "alone": part.onDisconnect = .stop
    case "front": part.ports = [.init(name: "main", number: 80)]
    case "db": (part.volumes, part.ports) = ([.init(name: "data")], [.init(name: "http")])
    default: part.ports = [.init(name: "http")]
    }
    return part
}

import LaunchModel

@testable import Scheduler

/// One run from a seed: users and faults at random, then calm, and then everything must be as it is wanted.
///
/// Engines lag, lose answers and die in every run. With an even seed nodes and components fail too.
struct SeededRun {
    private static let names = ["a", "b"]
    private var cluster: SimulatedCluster
    private var dice: Dice
    /// The cluster is secure. An admin changes permissions and quotas, and a worker forges records.
    private let hasRules: Bool

    /// Returns the first broken rule; nil if the run passes.
    static func failure(seed: UInt64, hasRules: Bool = false) -> String? {
        var run = SeededRun(cluster: SimulatedCluster(seed: seed), dice: Dice(seed: ~seed), hasRules: hasRules)
        if hasRules { run.cluster.secure() }
        run.cluster.oracle.isGentle = seed % 2 == 1
        // A secure cluster's workers would need the label from the authority.
        for index in [0, 3] where !hasRules { run.cluster.agents[index].becomeDoor() }
        for _ in 0..<900 where run.cluster.oracle.complaints.isEmpty {
            run.actAsUser()
            run.causeFault()
            if hasRules { run.actAsAdminAndLiar() }
            run.cluster.tick()
        }
        if run.cluster.oracle.complaints.isEmpty { run.calmDown() }
        return run.cluster.oracle.complaints.first
    }

    private mutating func launch(_ name: String) {
        var components: [ComponentSpecification] = []
        for kind in ["db", "job", "web", "alone", name == "a" ? "front" : "cache"]
        where kind == "web" || dice.one(in: 2) {
            let binds = components.map(\.name).filter { _ in dice.one(in: 2) }
            components.append(
                part(
                    kind, count: dice.number(1...(kind == "web" ? 3 : 2)), binds: binds,
                    millicores: 100 * Int64(dice.number(0...3))))
            if kind == "job", dice.one(in: 2) { components[components.count - 1].isJob = true }
            if kind == "web" { components[components.count - 1].routes = [.init(address: "\(name).test")] }
            if kind == "web" { components[components.count - 1].update?.maxUnavailable = dice.number(0...2) }
        }
        let policy = Policy(
            name: "p", components: ["web"], scale: ScaleRule(metric: "cpu", target: 1, minimum: 1, maximum: 4))
        var policies = dice.one(in: 2) ? [policy] : []
        if components.contains(where: { $0.name == "alone" }),
            components.allSatisfy({ $0.update?.maxUnavailable != 0 }), dice.one(in: 2)
        {
            policies.append(
                Policy(name: "q", components: ["web", "alone"], place: .init(dice.one(in: 2) ? .together : .apart)))
        }
        cluster.launch(name, components, policies: policies)
    }

    private mutating func update(_ name: String) {
        var dice = Dice(seed: dice.next())
        let hasRules = hasRules
        cluster.revise(name) { content in
            for index in content.components.indices where dice.one(in: 2) {
                content.components[index].arguments = ["\(dice.next())"]
                let faults = ["sick", "crash", "absent", content.components[index].isJob == true ? "late" : "lucky"]
                content.components[index].command = dice.one(in: 4) ? faults[dice.number(0...3)] : "run"
                if hasRules { content.components[index].user = dice.one(in: 4) ? "root" : nil }
                if dice.one(in: 3) {
                    content.components[index].requirements.resources.millicores = 100 * Int64(dice.number(0...5))
                }
            }
            guard dice.one(in: 3) else { return }
            if content.component("extra") == nil {
                content.components.append(part("extra", binds: ["web"]))
            } else {
                content.components.removeLast()
            }
        }
    }

    private mutating func actAsUser() {
        let name = Self.names[dice.number(0...1)]
        guard let content: AssemblySpecification = cluster.store.value(Keys.specification(name)) else {
            if dice.one(in: 5) { launch(name) }
            return
        }
        let (count, node, coin) = (dice.number(1...3), "n\(dice.number(1...4))", dice.one(in: 2))
        let record = cluster.state(name)
        switch dice.number(0...699) {
        case 0...7: update(name)
        case 8, 9: cluster.revise(name, .rollback, restoring: dice.number(1...content.revisionNumber))
        case 10 where record?.settledRevision != nil: cluster.revise(name, .cancel, restoring: record?.settledRevision)
        case 11...13:
            let index = dice.number(0...content.components.count - 1)
            cluster.revise(name, .scale) { $0.components[index].count = count }
        case 14: cluster.want(name, .stopped)
        case 15,
            100...130 where record?.state == .stopped:
            cluster.want(name, .running)
        // A user likes to destroy what has just been placed, before the agents have said anything.
        case 16,
            100...106 where record?.state == .initialized:
            cluster.want(name, .destroyed, deletesVolumes: coin)
        case 17, 18:
            cluster.store.delete(cluster.store.keys(Keys.drains))
            if count > 1 { cluster.drain(node) }
        case 19, 20: cluster.steer(name) { $0.counts["web"] = count }
        case 21...24:
            guard let (instance, _, run) = cluster.runs(name).randomElement(using: &dice) else { return }
            if dice.one(in: 2) {
                return cluster.move(
                    instance, MoveOrder(token: run.token, node: count == 1 ? node : nil, withoutData: coin))
            }
            cluster.steer(name) {
                $0.remedies["\(instance)"] = .init(token: run.token, restart: coin ? count : nil, replace: !coin)
            }
        default: break
        }
    }

    private mutating func actAsAdminAndLiar() {
        let (amount, coin) = (Int64(dice.number(2...12)), dice.one(in: 2))
        switch dice.number(0...299) {
        case 0...3: cluster.changeRules { $0.quota.instances = amount }
        case 4, 5: cluster.changeRules { $0.quota.millicores = coin ? nil : 150 * amount }
        case 6...8: cluster.changeRules { $0.permissions = coin ? [] : [.root] }
        case 9, 10:
            let name = Self.names[dice.number(0...1)]
            cluster.forgeRecords(of: InstanceID(assembly: name, component: coin ? "db" : "alone", index: 0))
        default: break
        }
    }

    private mutating func causeFault() {
        if dice.one(in: 200) { cluster.elect() }
        guard !cluster.oracle.isGentle else { return }
        // A node likes to be back just when its instances are being moved.
        for node in cluster.engines.flatMap(\.nodesGivenUp) where dice.one(in: 3) {
            if let index = cluster.agents.firstIndex(where: { $0.name == node }) { cluster.agents[index].comeBack() }
        }
        let agent = dice.number(0...3)
        switch dice.number(0...399) {
        case 0, 1: cluster.agents[agent].cut(at: cluster.now)
        case 2: cluster.agents[agent].die(at: cluster.now)
        case 3...9: cluster.agents[agent].comeBack()
        default: break
        }
    }

    /// Ends the faults, adds capacity for all, fixes the files and starts what has failed.
    private mutating func calmDown() {
        cluster.isCalm = true
        if hasRules { cluster.changeRules { $0 = OrganisationRules(permissions: [.root]) } }
        cluster.agents.append(SimulatedNode(name: "n9", millicores: 0))
        for index in cluster.agents.indices { cluster.agents[index].enlarge(&cluster.store) }
        for name in Self.names where wanted(name) == .running { cluster.want(name, .running) }
        awaitQuiet()
        for name in Self.names
        where wanted(name) == .running
            && cluster.store.goal(name)?.components.contains(where: { $0.command != "run" }) == true
        {
            cluster.revise(name) { for index in $0.components.indices { $0.components[index].command = "run" } }
        }
        awaitQuiet()
        for name in Self.names { checkEnd(of: name) }
        for key in cluster.store.keys(Keys.requests) {
            let request: Request? = cluster.store.value(key)
            cluster.oracle.require(
                request?.state.isFinal == true, "a request never ends: \(String(describing: request))")
        }
    }

    private mutating func awaitQuiet() {
        var last = (revision: cluster.store.revision, moment: cluster.now)
        // Blocked requests are given up one after the other, each after 31 s.
        let open = cluster.store.keys(Keys.requests).count {
            cluster.store.value($0, Request.self)?.state.isFinal != true
        }
        let isQuiet = cluster.run(atMost: 150_000 + 31_000 * Int64(open)) {
            if $0.store.revision != last.revision { last = ($0.store.revision, $0.now) }
            return $0.now > last.moment + 17_000
        }
        let events = cluster.oracle.events.suffix(4)
        cluster.oracle.require(isQuiet, "the store is written although nothing changes: \(events)")
    }

    private func wanted(_ name: String) -> Wanted.State? { cluster.store.value(Keys.wanted(name), Wanted.self)?.state }

    private mutating func checkEnd(of name: String) {
        let (store, runs, record, wanted) = (cluster.store, cluster.runs(name), cluster.state(name), wanted(name))
        func require(_ holds: Bool, _ text: String) {
            cluster.oracle.require(
                holds, "in the end \(name) \(text): \(String(decoding: record?.json ?? [], as: UTF8.self))")
        }
        guard let goal = store.goal(name) else {
            let keys = store.entries.keys.filter {
                $0.split { "/.:".contains($0) }.contains(name[...]) && !$0.hasPrefix(Keys.volumes)
                    && !$0.hasPrefix(Keys.reports("liar"))
                    && !($0.hasPrefix(Keys.formerAssignments) && $0.contains(".db."))
            }
            let directories = cluster.agents.flatMap(\.machine.directories).filter { $0.instance.assembly == name }
            return require(keys.isEmpty && runs.isEmpty && directories.isEmpty, "has left \(keys) \(directories)")
        }
        let decisions = store.value(Keys.steering(name), Steering.self)?.decisions ?? []
        require(
            decisions.allSatisfy { cluster.oracle.events.contains("policy p: \($0.text)") }, "has an untold decision")
        guard wanted == .running else { return require(record?.state == .stopped && runs.isEmpty, "is not stopped") }
        require(record?.state == .running && record?.settledRevision == goal.revisionNumber, "has not settled")
        require(
            runs.map(\.instance) == goal.instances.filter { $0.component != "job" }.sorted(),
            "runs \(runs.map(\.instance))")
        let servers = store.value(Keys.routes(name), PublishedRoutes.self)?.targets.flatMap(\.servers).map(\.token)
        require(servers == runs.filter { $0.instance.component == "web" }.map(\.run.token), "has a stale route")
        for (instance, node, run) in runs {
            let component = run.assignment.component
            require(goal.isCurrent(run.assignment), "runs an old \(instance)")
            let mayStay = component.hasVolumes || record?.hindrances?["\(instance)"]?.contains("ordered") == true
            require(store.entries[Keys.drain(node)] == nil || mayStay, "has \(instance) on a drained node")
            for other in component.prerequisites.filter({ $0 != "job" }) {
                let actual = runs.filter { $0.instance.component == other }.map {
                    $0.node + ($0.run.ports?.first.map { ":\($0.value)" } ?? "")
                }
                let published = store.value(Keys.binding(name, other), Endpoints.self)?.instances.map(\.address)
                let bound = run.assignment.bound?[other]?["\(other.uppercased())_ADDRESSES"]
                require(
                    published == actual && bound == actual.joined(separator: ","), "has a stale binding in \(instance)")
            }
        }
    }
}

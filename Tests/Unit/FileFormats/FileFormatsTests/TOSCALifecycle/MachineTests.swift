import Bundles
import LaunchModel
import SeededRandom
import TOSCALifecycle
import TOSCAMapping
import Testing

/// Runners that take turns by chance, and whose scripts only note their names.
private struct World {
    struct Runner {
        let plan: HostPlan
        let identity: HostRecord
        var machine: HostMachine
        var call: HostMachine.Call?
        var ending: HostMachine.Ending?
    }

    var runners: [Runner] = []
    var calls: [String] = []
    var random: SplitMix64
    var exported = "[1,\"x\"]"

    /// `app` on host `a` requires `db` on host `b`, whose `pre_configure_target` needs an output of app's `create`.
    static let mapping = map(
        """
        a: {type: Compute}, b: {type: Compute},
        db: {type: SoftwareComponent, requirements: [host: b],
          interfaces: {Standard: {create: s.sh, configure: s.sh, start: s.sh, stop: s.sh}}},
        app: {type: SoftwareComponent, interfaces: {Standard: {create: s.sh, start: s.sh, stop: s.sh,
            configure: {implementation: s.sh, inputs: {X: {get_attribute: [b, private_address]}}}}},
          requirements: [host: a, dependency: {node: db, relationship: {type: DependsOn, interfaces: {Configure: {
            pre_configure_target: {implementation: s.sh, inputs: {X: {join: [{get_operation_output: [app, Standard, create, L]}, +]}}},
            add_target: s.sh, add_source: s.sh,
            target_changed: {implementation: s.sh, inputs: {X: {get_operation_output: [db, Standard, start, L]}}},
            remove_target: {implementation: s.sh, inputs: {X: {get_attribute: [b, private_address]}}}}}}}]}
        """
    ).files

    init(seed: UInt64) throws {
        random = SplitMix64(seed: seed)
        try add("a", at: "1")
        try add("b", at: "2")
    }

    mutating func add(_ host: String, at place: String) throws {
        guard case .file(let json, _)? = Self.mapping[host]?.last?.content else { throw RecordError("no plan") }
        let plan = try HostPlan(json: json)
        let identity = HostRecord(
            instance: InstanceID(assembly: "t", component: host, index: 0), place: place, launch: 1, address: place,
            ports: [:])
        let machine = HostMachine(plan: plan, journal: Journal(), identity: identity, directory: "/", attempt: "1")
        runners.append(Runner(plan: plan, identity: identity, machine: machine))
    }

    mutating func restart(_ index: Int, attempt: String = "1") throws {
        let old = runners[index]
        let machine = HostMachine(
            plan: old.plan, journal: try Journal(json: old.machine.journal.json), identity: old.identity,
            directory: "/", attempt: attempt)
        runners[index] = Runner(plan: old.plan, identity: old.identity, machine: machine)
    }

    /// Returns the calls of these turns.
    @discardableResult
    mutating func run(turns: Int = 80, hasStore: Bool = true) -> String {
        let before = calls.count
        for _ in 0..<turns {
            let index = random.next(below: runners.count)
            var runner = runners[index]
            guard runner.ending == nil else { continue }
            if hasStore { runner.machine.see(runners.filter { $0.ending == nil }.map(\.machine.record)) }
            if runner.call.take() != nil {
                runner.machine.finish(.succeeded(exported: ["L": exported], leftProcesses: true))
            }
            switch runner.machine.next() {
            case .run(let call):
                runner.call = call
                calls.append(
                    "\(call.node).\(call.title.prefix { $0 != " " })\(call.variables["X"].map { "=\($0)" } ?? "")")
            case .exit(let ending): runner.ending = ending
            default: break
            }
            runners[index] = runner
        }
        return calls[before...].joined(separator: " ")
    }
}

struct MachineTests {
    @Test(arguments: 0..<5 as Range<UInt64>) func hostsInACircleKeepTheOrderUpAndDown(seed: UInt64) throws {
        var world = try World(seed: seed)
        let (up, end) = (world.run(), "app.configure=2 app.start app.add_target db.add_source")
        #expect(up.hasSuffix("create db.pre_configure_target=1+x db.configure db.start \(end)"))
        for index in 0...1 { world.runners[index].machine.stop() }
        #expect(world.run() == "app.remove_target=2 app.stop db.stop")
    }

    @Test(arguments: 0..<50) func aKillAtAnyTurnRepeatsNoStepUntilAPersonAsks(seed: Int) throws {
        var world = try World(seed: UInt64(seed))
        world.run(turns: seed / 2)
        let cut = world.runners[seed % 2].call
        try world.restart(seed % 2)
        world.run()
        let steps = world.calls.filter { !$0.hasSuffix("start") }
        #expect(Set(steps).count == steps.count)
        let runner = world.runners[seed % 2]
        let isReported = runner.ending != nil || runner.machine.problem != nil
        #expect(isReported == (cut?.isStart == false))
        try world.restart(seed % 2, attempt: "2")
        world.run()
        #expect(world.runners.allSatisfy { $0.machine.isReady && $0.machine.problem == nil })
    }

    @Test func aSourceIsConfiguredAnewWhenItsTargetHasMoved() throws {
        var world = try World(seed: 1)
        world.run()
        world.runners.removeLast()
        #expect(world.run() == "app.remove_target=2")
        try world.add("b", at: "3")
        #expect(world.run().hasSuffix("db.start app.stop app.configure=3 app.start app.add_target db.add_source"))
    }

    @Test func aSourceHearsOnceOfItsTargetsNewOutput() throws {
        var world = try World(seed: 1)
        world.run()
        world.exported = "new"
        try world.restart(1)
        #expect(world.run() == "db.start app.target_changed=new")
    }

    @Test func aServiceStartsAgainWithoutTheStore() throws {
        var world = try World(seed: 1)
        world.run()
        world.runners[0].machine.serviceDied(of: "app", "ended")
        #expect(world.run(hasStore: false) == "")
        try world.restart(0)
        #expect(world.run(hasStore: false) == "app.start")
    }
}

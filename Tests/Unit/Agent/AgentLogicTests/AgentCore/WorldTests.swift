import Glibc
import LaunchModel
import RunModel
import SeededRandom
import Testing

@testable import AgentCore

/// A node in virtual time: its disk, its runs, its lease, the wishes of an engine, and an agent that is killed now and
/// then between any two steps. Everything is drawn from one seed.
struct World {
    struct Run {
        var deadline: BootTime?
        var isUp = false
        var wasAskedToStop = false
        /// Its guard does not react to being asked.
        var isFrozen = false
        var outcome: RunOutcome?
        var isWatched = false
        var assignment: Assignment
        /// The file of its bindings, and that file when the run last got a signal.
        var file: BoundVariables?
        var signalled: BoundVariables?
    }

    var random: SplitMix64
    var now = Now(boot: BootTime(nanoseconds: 1_000_000_000_000), wall: Timestamp(milliseconds: 1_790_000_000_000))
    // On the disk.
    var records: [InstanceID: InstanceRecord] = [:]
    var runs: [RunKey: Run] = [:]
    var movedAway: [KeptDirectory.ID: KeptDirectory] = [:]
    /// The volumes, with their tokens.
    var volumes: [VolumeKey: VolumeRecord] = [:]
    var savedStanding = Standing.sole
    // In the store.
    var storedVolumes: [VolumeRecord.ID: VolumeRecord] = [:]
    var volumeOrders: [Deletion.Subject: Int64] = [:]
    var assigned: [InstanceID: DesiredInstance] = [:]
    var revision: Int64 = 1
    /// When a person last ordered that all of the assembly be deleted.
    var order: Int64?
    var lastOrder: Int64 = 0
    /// When the store ends the lease if it is not renewed.
    var leaseEnd = BootTime(nanoseconds: 0)
    // The agent.
    var plan: NodePlan?
    var isRegistered = false
    var toldStanding = Standing.sole
    var inbox: [Event] = []
    var quick: [Effect] = []
    var slow: [Effect] = []
    var prepared: [InstanceID: Preparation] = [:]
    var checked: Set<RunKey> = []

    var usedKeys: Set<RunKey> = []
    var startCount = 0
    /// The runs that have ended by themselves.
    var ownEnds: [(key: RunKey, revision: Int, outcome: RunOutcome)] = []
    /// The rare things that have happened.
    var seen: Set<String> = []
    var complaints: [String] = []

    static let timeToLive = Duration.seconds(10)
    static let instances = (0..<4).map { InstanceID(assembly: "hello", component: "web", index: $0) }

    init(seed: UInt64) { random = SplitMix64(seed: seed) }

    mutating func chance(_ percent: Int) -> Bool { Int.random(in: 0..<100, using: &random) < percent }

    mutating func check(_ holds: Bool, _ what: @autoclosure () -> String) { if !holds { complaints.append(what()) } }

    // MARK: What happens by itself

    mutating func pass(_ duration: Duration) {
        now.boot = now.boot + duration
        now.wall = Timestamp(milliseconds: now.wall.milliseconds + duration.milliseconds)
        for key in runs.keys.sorted() where runs[key]?.outcome == nil {
            guard let deadline = runs[key]?.deadline, deadline <= now.boot else { continue }
            check(deadline < leaseEnd, "\(key) lived past its lease")
            end(key, .signalled(SIGKILL), .deadlinePassed)
        }
        inbox.append(.tick)
    }

    mutating func end(_ key: RunKey, _ ending: Ending, _ cause: RunModel.Cause) {
        guard runs[key]?.outcome == nil else { return }
        let outcome = RunOutcome(ending: ending, cause: cause, endedAt: now.wall.milliseconds)
        runs[key]?.outcome = outcome
        if cause == .byItself, let run = runs[key] { ownEnds.append((key, run.assignment.revision ?? 1, outcome)) }
        if runs[key]?.isWatched ?? false { inbox.append(.ended(key, outcome)) }
    }

    mutating func advanceRun(mayFreeze: Bool) {
        guard let key = runs.keys.sorted().filter({ runs[$0]?.outcome == nil }).randomElement(using: &random) else {
            return
        }
        if runs[key]?.wasAskedToStop ?? false {
            if !(runs[key]?.isFrozen ?? false) { end(key, .signalled(SIGTERM), .stopRequested) }
        } else if !(runs[key]?.isUp ?? true) {
            runs[key]?.isUp = true
            let freezes = mayFreeze && chance(20)
            runs[key]?.isFrozen = freezes
            if runs[key]?.isWatched ?? false {
                inbox.append(.started(key, pid: 42, at: now.wall.milliseconds))
            }
        } else if mayFreeze, runs[key]?.assignment.component.isJob == true, chance(50) {
            end(key, .exited(code: 0), .byItself)
        } else if mayFreeze, chance(30) {
            end(key, chance(50) ? .exited(code: 1) : .lost, .byItself)
        }
    }

    // MARK: The engine and the store

    mutating func changeWish() {
        guard let instance = Self.instances.randomElement(using: &random) else { return }
        revision += 1
        var token = revision
        var run = true
        let launch: Int64 = chance(85) ? 1 : 2
        if let present = assigned[instance]?.token {
            if chance(50) { return reviseAssignment(of: instance) }
            if chance(40) {
                assigned[instance] = nil
                if isRegistered { inbox.append(.changed([instance: .absent])) }
                return
            }
            if chance(60) {
                token = present
                run = chance(50)
            }
        }
        var wish: DesiredInstance = .assigned(
            token: token,
            Assignment(
                instance: instance, launch: token == assigned[instance]?.token ? self.launch(of: instance) : launch,
                generation: Int(revision), run: run,
                component: PlanHarness.component {
                    $0.restart = RestartPolicy(attempts: 1_000_000, backoffMilliseconds: 1)
                    $0.onDisconnect = instance.index % 2 == 0 ? .keep : .stop
                    if instance.index >= 2 { Self.addParts(&$0) }
                    if instance.index == 0, token.isMultiple(of: 2) { Self.makeJob(&$0) }
                }))
        if case .assigned(token, var assignment) = assigned[instance] {
            (assignment.generation, assignment.run) = (Int(revision), run)
            wish = .assigned(token: token, assignment)
        }
        assigned[instance] = wish
        if isRegistered { inbox.append(.changed([instance: wish])) }
    }

    func launch(of instance: InstanceID) -> Int64 {
        if case .assigned(_, let assignment) = assigned[instance] { assignment.launch } else { 1 }
    }

    /// Destroys the assigned instances, and adds a person's order to delete.
    mutating func destroy() {
        revision += 1
        (order, lastOrder) = (revision, revision)
        let subject = Deletion.Subject.assembly("hello")
        if isRegistered {
            inbox += [.changedDeletions([subject: revision]), .changed(assigned.mapValues { _ in .absent })]
        }
        assigned = [:]
        if chance(50) { orderDeletion(.volumes(assembly: "hello")) }
    }

    /// The order goes when the agent says that it has been carried out.
    mutating func takeBackOrder() {
        guard isRegistered, let order, plan?.carriedOut[.assembly("hello")] == order else { return }
        self.order = nil
        inbox.append(.changedDeletions([.assembly("hello"): nil]))
        for instance in Self.instances {
            let token = records[instance]?.token ?? lastOrder
            check(token >= order, "the order was taken back, and \(instance) of \(token) is left")
        }
        let left = movedAway.keys.filter { $0.token < order }
        check(left.isEmpty, "the order was taken back, and \(left) is left")
    }

    mutating func renew() {
        leaseEnd = now.boot + Self.timeToLive
        inbox.append(.leaseCertain(until: leaseEnd - .seconds(2)))
    }

    mutating func register() {
        guard plan != nil, !isRegistered else { return }
        isRegistered = true
        savedStanding = .sole
        var orders = volumeOrders
        orders[.assembly("hello")] = order
        inbox += [
            .registered, .worksFor(ClusterNote(id: "c")), .storedVolumes(storedVolumes), .deletions(orders),
            .assignments(assigned),
        ]
        renew()
    }

    mutating func unregister() {
        if isRegistered { inbox.append(.unregistered) }
        isRegistered = false
    }

    // MARK: The agent

    mutating func killAgent() {
        plan = nil
        isRegistered = false
        (inbox, quick, slow) = ([], [], [])
        (prepared, checked) = ([:], [])
        for key in runs.keys { runs[key]?.isWatched = false }
    }

    mutating func startAgent() {
        guard plan == nil else { return }
        var found: [FoundInstance] = []
        for instance in Self.instances {
            var here: [FoundInstance.Run] = []
            for key in runs.keys.sorted() where key.instance == instance {
                // A run that was still starting is not resumed.
                if runs[key]?.isUp == false { end(key, .lost, .stopRequested) }
                here.append(
                    FoundInstance.Run(
                        key: key, deadline: runs[key]?.deadline, stopGrace: .seconds(1),
                        mayLive: runs[key]?.outcome == nil))
            }
            if records[instance] != nil || !here.isEmpty {
                found.append(FoundInstance(instance: instance, record: records[instance], runs: here))
            }
        }
        var plan = NodePlan(now, keep: .seconds(100), standing: savedStanding)
        let effects = plan.adopt(found, kept: movedAway, volumes: volumes, now)
        checkStanding([.standing(savedStanding)], effects)
        enqueue(effects)
        self.plan = plan
    }

    /// A transaction of reports: it is seen to by an engine that takes an assignment away afterwards.
    mutating func writeReports() {
        guard isRegistered, let plan else { return }
        let tokens = plan.reports.mapValues(\.token).filter { assigned[$0.key]?.token == $0.value }
        writeVolumes()
        inbox.append(.reported(tokens))
    }

    mutating func think() {
        guard !inbox.isEmpty, var thorough = plan, let effects = plan?.handle(inbox, now), let plan else { return }
        if !plan.hasChanged {
            let hasSameRuns = plan.reports == thorough.reports && plan.awaitedTokens == thorough.awaitedTokens
            let hasSameData = plan.kept == thorough.kept && plan.volumeRecords == thorough.volumeRecords
            #expect(hasSameRuns && hasSameData && plan.carriedOut == thorough.carriedOut)
        }
        if inbox.allSatisfy(\.isPeriodic) {
            // Any other event makes the plan look at the resting instances too, which must make no difference.
            let all = thorough.handle(inbox + [.changed([:])], now)
            #expect(all == effects && thorough.nextWake(after: now.boot) == plan.nextWake(after: now.boot))
        }
        checkStanding(inbox, effects)
        checkEnds(in: plan.reports)
        inbox = []
        enqueue(effects)
    }

    private mutating func enqueue(_ effects: [Effect]) { quick += effects }

    mutating func doQuick(mayFail: Bool) {
        guard !quick.isEmpty else { return }
        switch quick.removeFirst() {
        case .save(let instance, let record): records[instance] = record
        case .watch(let key):
            runs[key]?.isWatched = true
            if let outcome = runs[key]?.outcome {
                inbox.append(.ended(key, outcome))
            } else if runs[key]?.isUp ?? false {
                inbox.append(.started(key, pid: 42, at: now.wall.milliseconds))
            }
        case .start(let key, let assignment, let deadline):
            checkStart(key, assignment)
            startCount += 1
            check(usedKeys.insert(key).inserted, "\(key) was used before")
            let living = runs.filter { $0.key.instance == key.instance && $0.value.outcome == nil }.keys
            check(living.isEmpty, "\(key) begins while \(living) live")
            check(records[key.instance]?.attempt == key.attempt, "\(key) begins before it is written down")
            check((deadline != nil) == (key.instance.index % 2 != 0), "\(key) has the wrong kind of deadline")
            if mayFail, chance(10) { return inbox.append(.startFailed(key, "the disk is full")) }
            runs[key] = Run(
                deadline: deadline, isWatched: true, assignment: assignment, file: assignment.bound,
                signalled: assignment.bound)
            if let deadline, deadline <= now.boot { end(key, .notStarted(errno: 0, message: "late"), .deadlinePassed) }
        case .requestStop(let key): runs[key]?.wasAskedToStop = true
        case .renew(let key, let moment):
            if runs[key]?.outcome == nil { runs[key]?.deadline = moment }
        case .kill(let key): slow.append(.kill(key))
        case .clear(let instance): slow.append(.clear(instance))
        case .measure(let instance): inbox.append(.measured(instance, 4_096))
        case .moveAway(let instance, let record): slow.append(.moveAway(instance, record))
        case .remove(let directory): slow.append(.remove(directory))
        case let effect: doPart(effect, mayFail: mayFail)
        }
    }

    func living(_ instance: InstanceID) -> [RunKey] {
        runs.filter { $0.key.instance == instance && $0.value.outcome == nil }.keys.sorted()
    }

    mutating func doSlow(mayFail: Bool) {
        guard let index = slow.indices.randomElement(using: &random) else { return }
        switch slow.remove(at: index) {
        case .kill(let key):
            if mayFail, chance(20) { return inbox.append(.killFailed(key)) }
            end(key, .lost, .stopRequested)
        case .clear(let instance):
            let living = living(instance)
            check(living.isEmpty, "\(instance) is cleaned up while \(living) live")
            check(!isPreparing(instance), "\(instance) is cleaned up during a preparation")
            if let record = records[instance] {
                check(record.token < lastOrder || !record.isUsed, "\(instance) is deleted, and nobody ordered that")
            }
            records[instance] = nil
            if mayFail, chance(20) { return inbox.append(.cleared(instance, false)) }
            runs = runs.filter { $0.key.instance != instance }
            inbox.append(.cleared(instance, true))
        case .moveAway(let instance, let record):
            let living = living(instance)
            check(living.isEmpty, "\(instance) is moved while \(living) live")
            check(!isPreparing(instance), "\(instance) is moved during a preparation")
            if mayFail, chance(20) { return inbox.append(.cleared(instance, false)) }
            let id = KeptDirectory.ID(instance, token: record.token)
            let kept = record.kept ?? KeptDirectory(since: now.wall, bytes: 1)
            movedAway[id] = kept
            records[instance] = nil
            runs = runs.filter { $0.key.instance != instance }
            inbox += [.movedAway(id, kept), .cleared(instance, true)]
        case .remove(let id):
            check(id.token < lastOrder, "\(id) is deleted, and nobody ordered that")
            if mayFail, chance(20) { return inbox.append(.removed(id, false)) }
            movedAway[id] = nil
            inbox.append(.removed(id, true))
        case .prepare(let order): finishPreparation(order, mayFail: mayFail)
        case .removeVolume(let key): removeVolume(key, mayFail: mayFail)
        default: break
        }
    }

    // MARK: The course of events

    mutating func step() {
        switch Int.random(in: 0..<122, using: &random) {
        case 120: meetRival(chance(50) ? .contested : .duplicate)
        case 121: if chance(20) { restoreStore() }
        case 100..<112: doQuick(mayFail: true)
        case 112..<116: writeReports()
        case 116..<119: probe(mayFail: true)
        case 119: if chance(30) { meddleWithVolume() }
        case 0..<25: doQuick(mayFail: true)
        case 25..<32: doSlow(mayFail: true)
        case 32..<35: writeReports()
        case 35..<60: think()
        case 60..<68: pass(.milliseconds(Int.random(in: 1...4_000, using: &random)))
        case 68..<80: advanceRun(mayFreeze: true)
        case 80..<83: changeWish()
        case 83:
            if chance(30) { destroy() } else { takeBackOrder() }
        case 84: killAgent()
        case 85..<89: startAgent()
        case 89..<94: register()
        case 94: unregister()
        default: if isRegistered { renew() }
        }
    }

    /// No more accidents: after a while all is as it is wanted.
    mutating func settle() {
        startAgent()
        register()
        for _ in 0..<25 {
            pass(.seconds(5))
            renew()
            for _ in 0..<3 {
                think()
                writeReports()
                think()
                while !quick.isEmpty { doQuick(mayFail: false) }
                while !slow.isEmpty { doSlow(mayFail: false) }
                for _ in 0..<4 { advanceRun(mayFreeze: false) }
                takeBackOrder()
                probe(mayFail: false)
            }
            for (id, record) in storedVolumes where record.isMissing == true { orderDeletion(.volume(id)) }
        }
        for instance in Self.instances {
            let living = runs.filter { $0.key.instance == instance && $0.value.outcome == nil }.keys
            switch assigned[instance] {
            case .assigned(_, let assignment) where plan?.reports[instance]?.state == .completed:
                check(assignment.component.isJob == true && living.isEmpty, "\(instance) has completed: \(living) live")
                check(plan?.reports[instance]?.revision ?? 1 == assignment.revision ?? 1, "\(instance) is outdated")
            case .assigned(let token, let assignment) where assignment.run:
                check(living.count == 1 && living.first?.token == token, "\(instance) of \(token): \(living) live")
                check(plan?.reports[instance]?.state == .running, "\(instance) is not reported as running")
                if let key = living.first { checkSettled(key, assignment) }
            case .assigned: check(living.isEmpty, "\(instance) is not to run, and \(living) live")
            default:
                check(living.isEmpty && plan?.reports[instance] == nil, "\(instance) is not assigned, and runs")
                guard let record = records[instance] else { continue }
                check(record.kept != nil, "what is left of \(instance) is not said to be kept")
            }
        }
        let left = "\(records.mapValues(\.token)), \(movedAway)"
        check(order == nil && volumeOrders.isEmpty, "an order was not carried out: \(left)")
    }
}

@Suite struct WorldTests {
    @Test func whateverHappensAnInstanceHasOneRunAtMostAndTheRightOneInTheEnd() {
        var starts = 0
        var seen: Set<String> = []
        let seeds: UInt64 = getenv("GULP_LONG") == nil ? 150 : 2_000
        for seed in 1...seeds {
            var world = World(seed: seed)
            world.startAgent()
            for _ in 0..<1_000 { world.step() }
            if seed.isMultiple(of: 3) { world.stayDuplicate() }
            world.settle()
            starts += world.startCount
            seen.formUnion(world.seen)
            guard world.complaints.isEmpty else {
                Issue.record("seed \(seed): \(world.complaints.prefix(3).joined(separator: "; "))")
                return
            }
        }
        #expect(seen == ["cancelled", "completed", "crash loop", "missing", "removed", "signalled"])
        #expect(starts > 10 * seeds, "only \(starts) runs were begun: the world is too quiet to show anything")
    }
}

import EtcdClient
import Logging
import NIOPosix

@testable import GRPC
@testable import StoreSimulation

/// One run of a scenario: five machines, those of a pool, the people's laptop, and the checks that watch them.
final class World: SingleThreaded, @unchecked Sendable {
    /// How often programs are started again, connections are reviewed, and the checks look at the machines.
    static let tickInterval = Microseconds.milliseconds(500)
    /// A second with more events than this is a loop.
    private static let mostEventsPerSecond = 200_000

    let scheduler = Scheduler.shared
    let network = Network()
    let timeline: Timeline
    /// The parent of the machines' data directories.
    let folder: String
    let store: StoreCluster
    private(set) var machines: [Machine] = []
    private(set) lazy var laptop = Machine("laptop", number: 100, in: self)
    private(set) lazy var people = People(in: self)
    private(set) lazy var database = ReplicatedDatabase(in: self)
    private(set) lazy var checks = Checks(in: self)
    private(set) lazy var cloud = ScriptedCloud(in: self)
    /// The backups in the bucket, oldest first.
    var bucket: [Backup] = []
    /// The end of the latest fault so far. It may be in the future.
    var faultsEnd = Microseconds.min / 2
    private(set) var breach: Breach?
    private var eventsSinceTick = 0

    var now: Microseconds { scheduler.now }
    /// Without those of trial copies.
    var liveRuns: [ScriptedRun] { machines.flatMap(\.runs).filter { $0.isAlive && $0.trial == nil } }
    var endpoints: [EtcdEndpoint] {
        Machine.voters.compactMap { try? EtcdEndpoint("\(machine($0).address):\(Machine.storePort)") }
    }

    init(seed: UInt64, folder: String, showsTimeline: Bool) {
        // Each client of the store names this group, and its threads never end. They get no work.
        _ = MultiThreadedEventLoopGroup.singleton
        scheduler.takeOver(seed: seed)
        self.folder = folder
        timeline = Timeline(isShown: showsTimeline)
        store = StoreCluster(seed: seed, network: network)
        machines = Machine.names.enumerated().map { Machine($1, number: $0 + 1, in: self) }
        RPCClient.simulatedNetwork.withLock { [network] in $0 = network }
        network.onLostAnswer = { [timeline] _ in timeline.count(.answersLost) }
    }

    func machine(_ name: String) -> Machine {
        guard let machine = machines.first(where: { $0.name == name }) else {
            preconditionFailure("no machine \(name)")
        }
        return machine
    }

    func addMachine(_ name: String, of pool: String) -> Machine {
        let machine = Machine(name, number: machines.count + 1, pool: pool, in: self)
        machines.append(machine)
        return machine
    }

    /// Starts a process. A program that ends by an error fails the run.
    @discardableResult
    func spawn(
        _ name: String, on machine: Machine, _ main: @escaping @Sendable (SimulatedProcess, Logger) async throws -> Void
    ) -> SimulatedProcess {
        let process = SimulatedProcess(name, on: machine, pid: scheduler.nextPID())
        scheduler.run(as: process) {
            Task.detached { [self] in
                do { try await main(process, timeline.logger(of: process)) } catch {
                    fail(.noCrash, "the \(name) of \(machine.name) has ended: \(error)")
                }
            }
        }
        return process
    }

    /// Ends the run, unless an earlier breach has.
    func fail(_ promise: Promise, _ finding: String) {
        guard breach == nil else { return }
        breach = Breach(promise: promise, finding: "at \(Timeline.clock(now)), \(finding)")
        timeline.note("check", "BROKEN \(promise.rawValue): \(finding)")
    }

    func run(_ scenario: Scenario) -> RunResult {
        tick()
        for step in scenario.steps {
            scheduler.schedule(after: step.time) { [self] in
                timeline.note("scenario", step.action)
                if step.verb.isFault { inject(step) } else { people.perform(step) }
            }
        }
        advance { now >= scenario.end }
        timeline.note("scenario", "the last step has ended")
        var rest = RestCheck(in: self)
        advance { rest.isReached() }
        var digest = timeline.digest
        digest.add(store.digest)
        var census = timeline.census
        census[.storeElections] = store.elections
        return RunResult(
            breach: breach, digest: String(digest.value, radix: 16), virtualSeconds: Int(now / .seconds(1)),
            census: census)
    }

    /// Performs the events of the store and of the programs in the order of their times.
    private func advance(until isDone: () -> Bool) {
        while breach == nil, let next = scheduler.nextTime {
            let storeNext = store.nextTime ?? .max
            scheduler.advance(to: min(next, storeNext))
            if storeNext <= next {
                store.performNext()
                for change in store.takeChanges() { checks.observe(change) }
                if let failure = store.failure { fail(.store, failure) }
            } else {
                store.advance(to: now)
                scheduler.runNext()
            }
            eventsSinceTick += 1
            if eventsSinceTick > Self.mostEventsPerSecond / 2 { fail(.rest, "the programs keep each other busy") }
            if eventsSinceTick == 1, isDone() { return }
        }
    }

    private func tick() {
        eventsSinceTick = 0
        for machine in machines { machine.startDuePrograms() }
        network.review()
        store.sweep()
        database.tick()
        checks.tick()
        scheduler.schedule(after: Self.tickInterval, tick)
    }
}

/// The outcome of one run.
struct RunResult: Codable {
    /// nil if all promises were kept.
    var breach: Breach?
    /// Covers each entry and message of the store, and each event of the machines, with its time.
    var digest: String
    var virtualSeconds: Int
    var census: [Situation: Int]
}

import CVirtualOS

@testable import StoreSimulation

/// A time or a duration in the simulation.
typealias Microseconds = Int64

extension Microseconds {
    static func seconds(_ count: Int) -> Microseconds { Microseconds(count) * 1_000_000 }
    static func milliseconds(_ count: Int) -> Microseconds { Microseconds(count) * 1_000 }
}

/// A running program: an agent, an engine, or a person's command.
final class SimulatedProcess: SingleThreaded, @unchecked Sendable {
    let name: String
    let machine: Machine
    let pid: Int32
    /// A dead process runs no further code, not even that for cancellation, as after `kill -9`.
    var isAlive = true
    var pausedUntil: Microseconds = 0
    /// The work that became due while it was paused or dead.
    fileprivate var held: [() -> Void] = []
    /// The time of its last work for a queue. Later work must not overtake that.
    fileprivate var lastQueued: Microseconds = 0

    init(_ name: String, on machine: Machine, pid: Int32) {
        self.name = name
        self.machine = machine
        self.pid = pid
    }
}

/// Marks a class whose `@unchecked Sendable` is safe because ``Scheduler`` runs all code of a simulation on one thread.
protocol SingleThreaded: AnyObject {}

/// Runs all tasks, queues and timers of the simulation one after another, in an order that follows from the seed.
///
/// Work belongs to the process whose code has scheduled it, so a process can be killed or paused with all its tasks.
final class Scheduler: SingleThreaded, @unchecked Sendable {
    private struct Job {
        let owner: SimulatedProcess?
        let work: () -> Void
    }

    /// The C library calls back without a context, and a process has only one simulation.
    static let shared = Scheduler()

    /// The monotonic clock at the start, in nanoseconds.
    private static let monotonicStart: Int64 = 1_000 * 1_000_000_000
    /// 2027-01-04T12:00:00Z, in nanoseconds.
    private static let wallStart: Int64 = 1_799_064_000 * 1_000_000_000
    /// Work that is due waits up to this long, so that seeds differ in the order of tasks.
    private static let longestDelay: Microseconds = 200

    private(set) var now: Microseconds = 0
    /// Linux has no pid above this, so a signal to a simulated process can reach no real one.
    private var lastPID: Int32 = 1 << 22
    /// nil while the simulator's own code runs.
    private(set) var current: SimulatedProcess?
    var random = SimulationRandom(seed: 0)
    private var agenda = Agenda<Job>()

    var nextTime: Microseconds? { agenda.nextTime }

    /// Takes over the clocks, the queues and the randomness of this process for good.
    func takeOver(seed: UInt64) {
        random = SimulationRandom(seed: seed)
        virtual_os_enter(random.next()) { deadline, isOrdered, work, context in
            Scheduler.shared.enqueue(deadline: deadline, isOrdered: isOrdered) { work(context) }
        }
        setClocks()
    }

    func nextPID() -> Int32 {
        lastPID += 1
        return lastPID
    }

    /// Converts a reading of the monotonic clock, and rounds up.
    static func time(ofMonotonic nanoseconds: Int64) -> Microseconds { (nanoseconds - monotonicStart + 999) / 1_000 }

    func schedule(after delay: Microseconds, as owner: SimulatedProcess? = nil, _ work: @escaping () -> Void) {
        agenda.schedule(Job(owner: owner, work: work), at: now + max(0, delay))
    }

    /// Runs work soon, after all that the process has queued before.
    func queue(for owner: SimulatedProcess, _ work: @escaping () -> Void) {
        owner.lastQueued = max(owner.lastQueued, now + 1 + random.below(Self.longestDelay))
        agenda.schedule(Job(owner: owner, work: work), at: owner.lastQueued)
    }

    func advance(to time: Microseconds) {
        now = max(now, time)
        setClocks()
    }

    func runNext() {
        guard let (_, job) = agenda.next() else { return }
        if let owner = job.owner, !owner.isAlive || now < owner.pausedUntil || !owner.held.isEmpty {
            owner.held.append(job.work)
        } else {
            run(as: job.owner, job.work)
        }
    }

    func run(as process: SimulatedProcess?, _ work: () -> Void) {
        let former = exchange(&current, with: process)
        setClocks()
        work()
        current = former
        setClocks()
    }

    func pause(_ process: SimulatedProcess, for duration: Microseconds) {
        process.pausedUntil = max(process.pausedUntil, now + duration)
        schedule(after: duration) { [self] in
            guard process.isAlive, now >= process.pausedUntil else { return }
            for work in exchange(&process.held, with: []) { run(as: process, work) }
        }
    }

    private func enqueue(deadline: Int64, isOrdered: Bool, _ work: @escaping () -> Void) {
        guard let owner = current else { preconditionFailure("the simulator woke a task outside of its process") }
        if isOrdered { return queue(for: owner, work) }
        let due = max(now, Self.time(ofMonotonic: deadline))
        agenda.schedule(Job(owner: owner, work: work), at: due + 1 + random.below(Self.longestDelay))
    }

    private func setClocks() {
        let error = current?.machine.clockError ?? 0
        virtual_os_set(Self.monotonicStart + now * 1_000, Self.wallStart + (now + error) * 1_000, current?.pid ?? .max)
    }
}

import AgentCore
import Glibc
import LaunchModel
import LocalNode
import RunModel

@testable import StoreSimulation

/// A process of an application under its guard. It outlives agents, and ends with its machine.
final class ScriptedRun {
    let key: RunKey
    let application: Application
    let release: Release
    let machine: Machine
    let port: Int?
    /// The directory of its volume.
    let volume: String?
    let stopGrace: Duration
    let pid: Int32
    /// In Unix milliseconds of its machine's clock.
    let startedAt = Timestamp.now.milliseconds
    private let outputs: String
    private let readyAt: Microseconds
    private let crashesAtOnce: Bool
    private(set) var deadline: BootTime?
    private(set) var isStopping = false
    private(set) var outcome: RunOutcome?
    private(set) var endedAt: Microseconds?
    /// Until then it answers nothing, and ignores SIGTERM.
    var hangsUntil: Microseconds = 0
    /// The agent that watches it.
    private var watcher: (process: SimulatedProcess, observer: Runtime.Observer)?

    private var world: World { machine.world }
    private var scheduler: Scheduler { world.scheduler }
    var name: String { "\(key.instance) (\(release)) on \(machine.name)" }
    /// nil for a run of production.
    var trial: TrialID? { key.instance.trial }
    var isAlive: Bool { outcome == nil }
    var hangs: Bool { world.now < hangsUntil }
    /// Whether it has passed its start, now or before its end.
    var hasBeenReady: Bool {
        release.flaw != .neverReady && !crashesAtOnce && readyAt <= endedAt ?? world.now
    }
    var isHealthy: Bool { isAlive && hasBeenReady && !hangs }
    /// Whether a visitor would get an answer from it.
    var isServing: Bool { isHealthy && !isStopping && release.flaw != .closedPort }

    init(_ run: PreparedRun, on machine: Machine, deadline: BootTime?) {
        // Only files can be copied.
        let application = run.key.instance.trial == nil ? Application(rawValue: run.key.instance.assembly) : .files
        guard let application, let release = Release(run.component) else {
            preconditionFailure("\(run.key) is of no simulated application")
        }
        let scheduler = machine.world.scheduler
        self.application = application
        self.release = release
        self.machine = machine
        key = run.key
        port = run.ports.values.first
        volume = run.volumes.values.first
        outputs = run.outputs
        stopGrace = .milliseconds(run.component.stopGraceMilliseconds)
        pid = scheduler.nextPID()
        readyAt = scheduler.now + scheduler.random.between(.milliseconds(200), .seconds(4))
        let rows: [UInt8]? = volume.flatMap { try? readSmallFile("\($0)/\(Application.dataFile)") }
        crashesAtOnce = release.flaw == .crashes || rows == Backup.spoiled
        if let deadline { renew(until: deadline) }
        if crashesAtOnce { endLater(.milliseconds(100), .exited(code: 1), cause: .byItself) }
        if release.flaw == .crashesLate {
            endLater(readyAt - scheduler.now + .seconds(6), .exited(code: 1), cause: .byItself)
        }
    }

    /// Tells an agent of the run's start and end, also of those in the past.
    func watch(from process: SimulatedProcess, _ observer: @escaping Runtime.Observer) {
        watcher = (process, observer)
        tell(.started(pid: pid, at: startedAt))
        if let outcome { tell(.ended(outcome)) }
    }

    func renew(until moment: BootTime) {
        deadline = moment
        scheduler.schedule(after: Scheduler.time(ofMonotonic: moment.nanoseconds) - world.now) { [self] in
            guard deadline == moment, isAlive else { return }
            world.timeline.count(.runsKilledAtDeadline)
            end(.signalled(SIGKILL), cause: .deadlinePassed)
        }
    }

    func stop() {
        guard isAlive, !isStopping else { return }
        world.checks.willStop(self)
        isStopping = true
        if hangs { return endLater(stopGrace.clampedNanoseconds / 1_000, .signalled(SIGKILL), cause: .stopRequested) }
        endLater(scheduler.random.below(.seconds(2)), .signalled(SIGTERM), cause: .stopRequested)
    }

    func end(_ ending: Ending, cause: RunModel.Cause) {
        guard isAlive else { return }
        let time = Timestamp.now.milliseconds + (scheduler.current == nil ? machine.clockError / 1_000 : 0)
        let outcome = RunOutcome(ending: ending, cause: cause, endedAt: time)
        self.outcome = outcome
        endedAt = world.now
        world.timeline.note(machine.name, "\(key.instance) (\(release)) has ended")
        tell(.ended(outcome))
    }

    /// Replaces its file of outputs. The agent goes by the file's time, so that must be virtual too.
    func writeOutputs(_ text: String) {
        try? replaceFile(outputs, Array(text.utf8))
        let time = timespec(tv_sec: Int(world.now / 1_000_000), tv_nsec: Int(world.now % 1_000_000) * 1_000)
        utimensat(AT_FDCWD, outputs, [time, time], 0)
    }

    private func endLater(_ delay: Microseconds, _ ending: Ending, cause: RunModel.Cause) {
        scheduler.schedule(after: delay) { [self] in end(ending, cause: cause) }
    }

    private func tell(_ event: RunEvent) {
        guard let (process, observer) = watcher else { return }
        scheduler.queue(for: process) { observer(event) }
    }
}

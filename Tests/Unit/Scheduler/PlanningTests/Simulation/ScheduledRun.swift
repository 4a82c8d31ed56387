import LaunchModel

@testable import Scheduler

/// One run from a seed of a job that is due every minute, beside a service that is restarted now and then.
///
/// Engines lag, lose answers and die, above all with a step in flight, and their clocks differ by seconds. The seed
/// chooses one more kind of fault.
struct ScheduledRun {
    enum Fault: CaseIterable { case none, clockJumps, restores, cutNodes }

    /// A whole minute in 2027.
    static let epoch: Int64 = 1_800_000_000_000

    private var cluster: SimulatedCluster
    private var dice: Dice
    private let fault: Fault
    private var jump: Int64 = 0
    private var skew: Int64 = 0
    private var snapshot: StandaloneStore?
    private var restarts = 0

    /// Returns the first broken rule; nil if the run passes.
    static func failure(seed: UInt64) -> String? {
        var run = ScheduledRun(
            cluster: SimulatedCluster(seed: seed), dice: Dice(seed: ~seed), fault: Fault.allCases[Int(seed % 4)])
        run.cluster.oracle.isGentle = true
        run.cluster.preflights.isLenient = true
        run.cluster.launch("a", [part("web", count: run.fault == .none ? 2 : 0), scheduledJob()])
        run.tick(until: 10_000, hasFaults: false)
        run.tick(until: 300_000, hasFaults: true)
        run.jump = 0
        for index in run.cluster.agents.indices { run.cluster.agents[index].comeBack() }
        run.tick(until: 570_000, hasFaults: false)
        run.checkEnd()
        return run.cluster.oracle.complaints.first
    }

    private mutating func tick(until end: Int64, hasFaults: Bool) {
        while cluster.now < end, cluster.oracle.complaints.isEmpty {
            if hasFaults { causeFaults() }
            for index in cluster.engines.indices { cluster.engines[index].clockOffset = Self.epoch + jump + skew }
            cluster.tick()
            guard hasFaults, fault == .none else { continue }
            let serving = cluster.runs("a").filter {
                $0.instance.component == "web" && $0.run.state == .running && !$0.run.isStopping
            }
            cluster.oracle.require(!serving.isEmpty, "no instance serves during a restart")
        }
    }

    private mutating func causeFaults() {
        let isBusy = cluster.engines.last?.stepsInFlight.isEmpty == false
        if dice.one(in: isBusy ? 25 : 400) {
            cluster.elect()
            skew = Int64(dice.number(-3_000...3_000))
        }
        switch fault {
        case .none where dice.one(in: 500) && cluster.lastRequest?.state == .done:
            restarts += 1
            cluster.revise("a") { $0.components[0].restartedByRevision = $0.revisionNumber + 1 }
        case .clockJumps where dice.one(in: 300):
            jump = [0, -90_000, 90_000, -86_400_000, 86_400_000, 400 * 86_400_000][dice.number(0...5)]
        // A snapshot likes to have a run that has not ended.
        case .restores where snapshot == nil && !cluster.store.assigned.isEmpty: snapshot = cluster.store
        case .restores where dice.one(in: 500):
            guard let earlier = snapshot else { break }
            snapshot = nil
            cluster.store.restore(earlier)
            cluster.engines = []
            for index in cluster.agents.indices { cluster.agents[index].reconnect() }
            cluster.elect()
        case .cutNodes where dice.one(in: 150):
            for index in cluster.agents.indices { cluster.agents[index].comeBack() }
            cluster.agents[dice.number(0...1)].cut(at: cluster.now)
        default: break
        }
    }

    private mutating func checkEnd() {
        let minutes = cluster.agents.flatMap(\.machine.dueTimes).map { ($0.milliseconds - Self.epoch) / 60_000 }
            .sorted()
        cluster.oracle.require(Set(minutes).count == minutes.count, "a due time has two runs: \(minutes)")
        cluster.oracle.require(minutes.contains(9), "the job does not run after the faults: \(minutes)")
        guard fault == .none else { return }
        cluster.oracle.require(minutes.filter { $0 > 0 } == Array(1...9), "a due time has no run: \(minutes)")
        let runs = cluster.state("a")?.schedules?["job"]?.runs ?? []
        cluster.oracle.require(
            runs.map(\.state) == minutes.map { _ in .succeeded }, "the history differs from the runs: \(runs)")
        let starts = cluster.agents.flatMap(\.machine.starts).count { $0.hasPrefix("a.web") }
        let expected = 2 + 2 * restarts
        cluster.oracle.require(starts == expected, "the restarts have made \(starts) runs, not \(expected)")
    }
}

/// Returns a job that is due every minute. The command `long` takes 90 s, and `crash` fails.
func scheduledJob(_ command: String = "run", _ change: (inout JobSchedule) -> Void = { _ in }) -> ComponentSpecification
{
    var job = part("job")
    var schedule = JobSchedule(cron: "* * * * *")
    change(&schedule)
    job.command = command
    job.isJob = true
    job.schedule = schedule
    return job
}

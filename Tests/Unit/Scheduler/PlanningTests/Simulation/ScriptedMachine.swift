import LaunchModel
import RunModel

@testable import AgentCore

/// The processes and the disk of a ``SimulatedNode``. It performs the effects of the agent's plan, and answers with events.
///
/// A program behaves as its command says: see ``part(_:count:binds:millicores:)``. Times are milliseconds.
struct ScriptedMachine {
    /// The content of every backup that is restored into a trial copy.
    static let restoredSize = FolderSize(files: 100, bytes: 1 << 20)
    private static let startingTime: Int64 = 300

    struct Process {
        let key: RunKey
        /// The assignment as far as the process has been told of it.
        var assignment: Assignment
        let startedAt: Int64
        /// It has crashed so often that it hangs in its start, so that a test can wait for a quiet store.
        let hangs: Bool
        var deadline: BootTime?
        var stopsAt: Int64?
        var healthySince: Int64?
        /// The last results of its probes; nil while it is not probed.
        var health: Health?
        var isPrimary: Bool?

        /// How long it is healthy before it crashes or completes; nil for a server.
        var workTime: Int64? {
            switch assignment.component.command {
            case "lucky": 800
            case "late": 3_000
            case "long": 90_000
            default:
                assignment.component.restart.when != .never ? nil : assignment.component.isJob == true ? 1_000 : 100
            }
        }
    }

    /// The `HEALTHCHECK` of the images of Compose's services.
    var imageCheck: HealthCheck?
    /// An instance whose check fails here.
    var sick: InstanceID?
    /// An instance that passes the check `primary` here.
    var primary: InstanceID?
    /// Each process takes this much longer to end.
    var stopDelay: Int64 = 0

    private(set) var processes: [InstanceID: Process] = [:]
    private(set) var records: [InstanceID: InstanceRecord] = [:]
    private(set) var movedAway: [KeptDirectory.ID: KeptDirectory] = [:]
    private(set) var volumes: [VolumeKey: VolumeRecord] = [:]
    /// The instance and command of every run so far.
    private(set) var starts: [String] = []
    /// The due time of every scheduled run so far.
    private(set) var dueTimes: [Timestamp] = []
    private var lastRuns: [InstanceID: RunKey] = [:]
    private var lastPort = 1_000

    var directories: [KeptDirectory.ID] {
        records.map { KeptDirectory.ID($0.key, token: $0.value.token) } + movedAway.keys
    }

    /// The instances that a new agent finds.
    var found: [FoundInstance] {
        records.sorted { $0.key < $1.key }.map { instance, record in
            let process = processes[instance]
            let run = lastRuns[instance].map {
                FoundInstance.Run(
                    key: $0, deadline: process?.deadline, stopGrace: .seconds(60), mayLive: process != nil)
            }
            return FoundInstance(instance: instance, record: record, runs: run.map { [$0] } ?? [])
        }
    }

    mutating func powerOff() { processes = [:] }

    mutating func crash(_ instance: InstanceID, at now: Int64) -> [Event] { end(instance, .exited(code: 1), at: now) }

    // MARK: Effects

    mutating func perform(_ effect: Effect, _ dice: inout Dice, at now: Int64) -> [Event] {
        switch effect {
        case .save(let instance, let record): records[instance] = record
        case .prepare(let preparation): return prepare(preparation, at: now)
        case .start(let key, let assignment, let deadline): return start(key, assignment, deadline, at: now)
        case .watch(let key):
            guard let process = processes[key.instance] else {
                return [.ended(key, RunOutcome(ending: .lost, cause: .byItself, endedAt: now))]
            }
            return [.started(key, pid: 1, at: process.startedAt)]
        case .check(let key, let judge, _): processes[key.instance]?.health = judge.health
        case .endChecks(let key) where processes[key.instance]?.key == key: processes[key.instance]?.health = nil
        case .watchPrimary(let key, let watch):
            processes[key.instance]?.isPrimary = watch.isPrimary
            processes[key.instance]?.assignment.handsOver = watch.handsOver ? true : nil
        case .endPrimaryWatch(let key) where processes[key.instance]?.key == key:
            processes[key.instance]?.isPrimary = nil
            processes[key.instance]?.assignment.handsOver = nil
        case .rebind(let key, let rebinding):
            processes[key.instance]?.assignment.bound = rebinding.bound
            return [.rebound(key, rebinding, true)]
        case .requestStop(let key):
            let delay = stopDelay + Int64(dice.number(0...8) * 100)
            processes[key.instance]?.stopsAt = now + delay
        case .renew(let key, let moment): processes[key.instance]?.deadline = moment
        case .clear(let instance):
            (records[instance], lastRuns[instance]) = (nil, nil)
            return [.cleared(instance, true)]
        case .measure(let instance): return [.measured(instance, 0)]
        case .moveAway(let instance, let record):
            var kept = record.kept ?? KeptDirectory(since: record.since, cluster: record.cluster)
            kept.bytes = 0
            let id = KeptDirectory.ID(instance, token: record.token)
            movedAway[id] = kept
            return [.movedAway(id, kept)] + perform(.clear(instance), &dice, at: now)
        case .saveKept(let id, let kept): movedAway[id] = kept
        case .remove(let id):
            movedAway[id] = nil
            return [.removed(id, true)]
        case .removeVolume(let key):
            volumes[key] = nil
            return [.volumeRemoved(key, true)]
        // A kill takes the rest of `stopDelay` too, and tests set the sizes of volumes in the store.
        case .cancelPreparation, .endChecks, .endPrimaryWatch, .kill, .measureVolume: break
        }
        return []
    }

    private mutating func prepare(_ preparation: Preparation, at now: Int64) -> [Event] {
        let (instance, token) = (preparation.key.instance, preparation.key.token)
        let isSeeded = preparation.seed?.sources.isEmpty == false
        var events: [Event] = []
        for (key, volume) in zip(preparation.volumes, preparation.component.volumes ?? []) {
            guard volumes[key] != nil || preparation.newVolumes.contains(key) || isSeeded else {
                return events + [.volumeOpened(key, nil), .preparationFailed(instance, "\(key.id) is missing")]
            }
            if volumes[key]?.isOpened(under: token) != true {
                var opened = VolumeRecord(since: volumes[key]?.since ?? Timestamp(milliseconds: now), token: token)
                opened.user = volume.isShared ? instance : nil
                opened.restored = instance.trial != nil && isSeeded ? Self.restoredSize : nil
                volumes[key] = opened
            }
            events.append(.volumeOpened(key, volumes[key]))
        }
        var ports: [String: Int] = [:]
        for port in preparation.component.ports ?? [] {
            lastPort += 1
            ports[port.name] = port.number ?? preparation.ports[port.name] ?? lastPort
        }
        guard let check = imageCheck, preparation.component.followsCompose else {
            return events + [.prepared(instance, ports: ports)]
        }
        var image = ImageTraits()
        image.check = check
        return events + [.prepared(instance, ports: ports, image: image)]
    }

    private mutating func start(_ key: RunKey, _ assignment: Assignment, _ deadline: BootTime?, at now: Int64)
        -> [Event]
    {
        let (instance, component) = (key.instance, assignment.component)
        precondition(processes[instance] == nil, "\(key) starts beside another run")
        let hangs = records[instance]?.failuresInRow ?? 0 >= Report.troublingFailures && component.command != "run"
        processes[instance] = Process(
            key: key, assignment: assignment, startedAt: now, hangs: hangs, deadline: deadline)
        lastRuns[instance] = key
        starts.append((["\(instance)", component.command] + component.arguments).joined(separator: " "))
        if let due = assignment.scheduled?.due { dueTimes.append(due) }
        let outputs = component.restoresIntoCopies ? [SelfReport.restorableUntil: "1"] : [:]
        return [.started(key, pid: 1, at: now), .outputs(key, outputs)]
    }

    // MARK: Processes

    /// Lets the processes work, and returns their ends and the changes that probes see.
    mutating func advance(to now: Int64) -> [Event] { processes.keys.sorted().flatMap { advance($0, to: now) } }

    private mutating func advance(_ instance: InstanceID, to now: Int64) -> [Event] {
        guard var process = processes[instance] else { return [] }
        let command = process.assignment.component.command
        if let deadline = process.deadline, deadline <= BootTime(milliseconds: now) {
            return end(instance, .signalled(9), cause: .deadlinePassed, at: now)
        }
        if let stopsAt = process.stopsAt {
            return stopsAt <= now ? end(instance, .signalled(15), cause: .stopRequested, at: now) : []
        }
        guard now >= process.startedAt + Self.startingTime, !process.hangs else { return [] }
        if command == "crash" { return crash(instance, at: now) }
        let isHealthy = command != "sick" && command != "absent" && sick != instance
        process.healthySince = isHealthy ? process.healthySince ?? now : nil
        if let since = process.healthySince, let workTime = process.workTime, now >= since + workTime {
            return end(instance, .exited(code: command == "lucky" || command == "late" ? 1 : 0), at: now)
        }
        var events: [Event] = []
        let health = isHealthy ? Health.healthy : .unhealthy("status 500")
        if let known = process.health, known != health {
            process.health = health
            events.append(.health(process.key, health))
        }
        if let known = process.isPrimary, case let isPrimary = isHealthy && primary == instance, known != isPrimary {
            process.isPrimary = isPrimary
            events.append(.role(process.key, isPrimary: isPrimary))
        }
        processes[instance] = process
        return events
    }

    private mutating func end(
        _ instance: InstanceID, _ ending: Ending, cause: RunModel.Cause = .byItself, at now: Int64
    )
        -> [Event]
    {
        guard let key = processes.removeValue(forKey: instance)?.key else { return [] }
        let lastLines: [Event] = ending == .exited(code: 1) ? [.lastLines(key, ["out of luck"])] : []
        return lastLines + [.ended(key, RunOutcome(ending: ending, cause: cause, endedAt: now))]
    }
}

extension BootTime {
    init(milliseconds: Int64) { self.init(nanoseconds: milliseconds * 1_000_000) }
}

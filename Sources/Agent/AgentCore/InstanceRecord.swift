import LaunchModel
import RunModel

/// The saved state of an instance, from which the next agent continues. The agent writes it to the instance's directory
/// before it performs the step that the record describes.
package struct InstanceRecord: Record {
    /// The file's format. A reader treats a newer format as damaged.
    package static let currentFormat = 1
    package var format = Self.currentFormat

    /// The token of the assignment that this record is about.
    package var token: Int64
    /// The assignment as last seen; nil if its value could not be read.
    package internal(set) var assignment: Assignment?
    /// The ``Assignment/generation`` that the counters belong to.
    var generation: Int
    /// The number of the last attempt that was begun. Never goes back while the token stays.
    package var attempt = 0
    /// Runs begun in this generation.
    var starts = 0
    /// The number of consecutive restarts after runs of less than a minute.
    var failuresInRow = 0
    var crashes: Report.Crashes?

    /// The state to report; nil while there is nothing to report.
    var state: Report.State?
    var since: Timestamp
    var pid: Int32?
    package var startedAt: Timestamp?
    var lastEnd: Report.End?
    var reason: String?
    var refusals: [LaunchModel.Cause]?
    /// Whether the live run began in the open cluster; nil without a run, and while the cluster is open.
    var isOpenRun: Bool?
    var outputs: [String: String] = [:]
    /// When the next attempt is due, while ``state`` is `waiting`.
    var retryAt: Timestamp?
    /// Whether the instance has failed and only a person can start it again.
    var hasFailedForGood: Bool?

    /// The assignment's version numbers that the reported state refers to. They lag behind while a run that must be replaced
    /// lives.
    var revision: Int?
    var restart: Int?
    var boundVersion: Int?
    /// The bound variables that the run has, or gets by ``rebinding``.
    var bound: BoundVariables?
    var rebinding: Rebinding?
    package internal(set) var ports: [String: Int]?
    /// The container's address, if other nodes can route to it.
    var address: String?
    /// The listeners at the live run's TCP ports; nil if the node does not watch them.
    var portHolders: [Int: PortHolder]?
    var image: ImageTraits?
    /// The names of the last run's volumes, or the ids of those that another instance holds; nil if they are not known.
    var volumes: [String]?
    /// The answer of a health check that fails.
    var unhealthy: String?
    /// The live run passes the check `primary`; nil for false.
    var isPrimary: Bool?
    /// The ``since`` of the healthy period that has passed its probation.
    var stableSince: Timestamp?
    /// Set from the preparation of a run to its start. The end of the last attempt has been handled then.
    var isPreparing: Bool?
    /// The number of consecutive preparations that failed.
    var failedPreparations: Int?

    /// The cluster of the assignment; nil means the first cluster that the agent worked for.
    package var cluster: String?
    /// Whether a run was started here, under this assignment or an earlier one.
    var wasUsed: Bool?
    /// The instance has returned to a directory that only a person may delete, such as one left by a lost node. A later
    /// update does not change that.
    var staysForGood: Bool?
    /// Set if the directory is kept although the instance is no longer assigned to this node.
    package var kept: KeptDirectory?

    /// Whether the directory may hold data of the component.
    var isUsed: Bool { wasUsed == true || attempt > 0 }

    init(token: Int64, assignment: Assignment?, since: Timestamp) {
        self.token = token
        self.assignment = assignment
        self.generation = assignment?.generation ?? 0
        self.since = since
    }

    /// Rebuilds a lost record from one of the instance's runs.
    static func unknown(_ run: RunKey, _ now: Now) -> InstanceRecord {
        var record = InstanceRecord(token: run.token, assignment: nil, since: now.wall)
        record.enter(.starting, now)
        return record
    }

    var report: Report? {
        guard let state else { return nil }
        // Failed preparations count only up to `troublingFailures`, so that the report stops changing.
        let failures = max(failuresInRow, min(failedPreparations ?? 0, Report.troublingFailures))
        var report = Report(
            token: token, generation: generation, state: state, since: since, pid: pid, startedAt: startedAt,
            restarts: max(0, starts - 1), lastEnd: lastEnd, reason: reason, outputs: outputs,
            failures: failures > 0 ? failures : nil, hasFailedForGood: hasFailedForGood)
        (report.revision, report.restart, report.boundVersion) = (revision, restart, boundVersion)
        (report.ports, report.address) = (ports, address)
        report.unhealthy = unhealthy
        report.isPrimary = isPrimary
        report.isStable = state == .running && stableSince == since ? true : nil
        report.crashes = crashes
        report.refusals = refusals
        report.isOpenRun = isOpenRun
        report.hasImageData = image?.dataPaths.isEmpty == false ? true : nil
        if state == .running, image?.hasPassed == true, let startedAt {
            let age: Int64 = since.milliseconds - startedAt.milliseconds
            report.imageProbeAgeMilliseconds = image?.check?.dockersProbe(from: age)
        }
        addPortHolders(to: &report)
        return report
    }

    mutating func countCrash(_ outcome: RunOutcome, _ upMilliseconds: Int64?) {
        let end = outcome.end
        var counted = crashes ?? Report.Crashes()
        counted.append(.init(time: end.time, code: end.code, signal: end.signal, upMilliseconds: upMilliseconds))
        crashes = counted
    }

    mutating func enter(_ state: Report.State, _ now: Now, reason: String? = nil) {
        if self.state != state { since = now.wall }
        self.state = state
        // A reason may quote a very long command, so shorten it.
        self.reason = reason.map { $0.count <= 1_000 ? $0 : $0.prefix(1_000) + "…" }
        refusals = nil
        retryAt = nil
        unhealthy = nil
        hasFailedForGood = nil
    }

    /// Rebuilds the record from a final report in the store, for example after the node's disk was replaced.
    init(ended report: Report, _ assignment: Assignment) {
        self.init(token: report.token, assignment: assignment, since: report.since)
        generation = report.generation
        state = report.state
        startedAt = report.startedAt
        lastEnd = report.lastEnd
        crashes = report.crashes
        reason = report.reason
        outputs = report.outputs
        starts = min(max(0, report.restarts), Int(Int32.max)) + 1
        (revision, restart, ports) = (report.revision, report.restart, report.ports)
        hasFailedForGood = report.hasFailedForGood
    }
}

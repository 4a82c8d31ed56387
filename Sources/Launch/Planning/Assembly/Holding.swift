import LaunchModel

/// An assignment of an instance, with what its agent says of it.
struct Holding {
    let node: String
    var assignment: Assignment
    /// Both revisions are 0 if this step creates the assignment.
    var token: Int64 = 0
    var modRevision: Int64 = 0
    /// The agent's report on this assignment. It may be about a run that the assignment no longer wants.
    var latest: Report?
    /// The store shows the address as withdrawn.
    var wasWithdrawn = false

    var instance: InstanceID { assignment.instance }
    var component: ComponentSpecification { assignment.component }

    var notes: Assignment.Notes {
        get { assignment.notes ?? .init() }
        set { assignment.notes = newValue == .init() ? nil : newValue }
    }

    /// The report on the run that the assignment wants.
    var runReport: Report? {
        guard let latest, latest.revision ?? 1 == assignment.revision ?? 1 else { return nil }
        if latest.state == .completed { return latest }
        let awaitsRestart = latest.state == .running && latest.boundVersion ?? 0 < notes.restartingVersion ?? 0
        return awaitsRestart || latest.restart ?? 0 < assignment.restart ?? 0 ? nil : latest
    }

    /// The report on that run in this generation. A report of completion counts for every generation.
    var report: Report? {
        runReport.flatMap { $0.state == .completed || $0.generation == assignment.generation ? $0 : nil }
    }

    var isExcused: Bool { notes.isExcused == true }
    var isCompleted: Bool { isExcused || runReport?.state == .completed }

    /// Whether the instance has ended and only a person can run it again.
    var hasEnded: Bool { isExcused || report?.isFinal == true }

    /// Whether the run is healthy. A new generation does not interrupt it.
    var isServing: Bool { assignment.run && runReport?.state == .running }
    var isUp: Bool { isServing || isCompleted }

    /// Whether the instance runs in this generation, or has completed.
    var isSatisfied: Bool { isCompleted || (assignment.run && report?.state == .running) }

    /// The run may be healthy although nothing says so, as just after its node has registered again.
    var isUnreported: Bool { assignment.run && latest == nil }

    /// Whether the agent still has the run of an earlier revision.
    var awaitsOldRun: Bool { latest?.state.isLive == true && latest?.revision ?? 1 != assignment.revision ?? 1 }

    /// Describes a fault of the run that waiting will not solve.
    var fault: String? {
        guard let report, !isSatisfied else { return nil }
        if report.state == .failed { return "failed: \(report.reason?.shortened ?? "its agent gives no reason")" }
        guard report.state.isLive else { return nil }
        if let answer = report.unhealthy { return "is unhealthy: \(answer.shortened)" }
        guard report.isTroubling else { return nil }
        let ends =
            "it ended \(report.failures ?? 0) times in a row" + (report.lastEnd.map { ", last: \($0.text)" } ?? "")
        return "\(Self.crashLoop) \((report.reason ?? ends).shortened); it is started again and again, see "
            + "\"megam logs \(instance.assembly)\"; to change the file, use \"megam update FILE\""
    }

    private static let crashLoop = "does not stay up:"

    /// Whether two reasons say of the same instance and node that it does not stay up. The rest of such a sentence
    /// changes twice with each restart.
    static func isSameCrashLoop(_ one: String, _ other: String) -> Bool {
        let head = one.prefix { $0 != ":" } + ":"
        return head.hasSuffix(crashLoop) && other.hasPrefix(head)
    }

    var claim: Step.Reservation {
        .init(node: node, instance: instance, resources: component.requirements.resources, ports: component.fixedPorts)
    }
}

extension Holding: CustomStringConvertible {
    var description: String { "\(instance) on \(node)" }
}

extension AssemblyView {
    /// Returns nil if there is no such assignment, or it cannot be read or names another instance.
    func holding(of instance: InstanceID, on node: String) -> Holding? {
        guard let stored = assignments[instance]?[node], let assignment = stored.value, assignment.instance == instance
        else { return nil }
        return Holding(
            node: node, assignment: assignment, token: stored.createRevision, modRevision: stored.modRevision,
            latest: report(of: instance, on: node), wasWithdrawn: assignment.notes?.isWithdrawn == true)
    }
}

extension String {
    /// The text cut to 1,000 bytes, so that foreign words cannot make a transaction too large.
    var shortened: String { utf8.count <= 1_000 ? self : String(decoding: utf8.prefix(1_000), as: UTF8.self) + "…" }
}

extension Int {
    /// The next number. It stops at the largest, because anybody may have written this one.
    var following: Int { self == .max ? self : self + 1 }
}

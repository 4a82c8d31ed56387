/// Says when a job runs. The job has an assignment only during a run.
public struct JobSchedule: Record {
    /// The rule for a due time at which the last run has not ended.
    public enum Overlap: String, Codable, Sendable, CaseIterable {
        case skip
        /// The run starts when the last one has ended.
        case wait
        /// The last run is stopped first.
        case replace
    }

    /// The rule for a run that cannot start within ``JobSchedule/lateAfterMilliseconds``.
    public enum Missed: String, Codable, Sendable, CaseIterable {
        /// It starts as soon as it can, unless a later due time has come.
        case run
        case skip
    }

    /// A ``CronExpression``.
    public var cron: String
    /// A zone of tzdata, such as `Europe/Berlin`; nil for UTC.
    public var timeZone: String?
    public var overlap = Overlap.skip
    public var missed = Missed.run
    /// A run is stopped after this time; nil for never.
    public var timeoutMilliseconds: Int64?

    /// A run counts as late this long after its due time. A change of the leading engine takes far less.
    public static let lateAfterMilliseconds: Int64 = 300_000
    /// The most scheduled jobs of one assembly, whose record holds their histories.
    public static let maximumJobs = 32

    public init(cron: String) { self.cron = cron }

    /// The expression with its zone, as in `0 3 * * * (UTC)`.
    public var timing: String { "\(cron) (\(timeZone ?? "UTC"))" }

    /// Whether a text is `UTC` or has the form `AREA/CITY`. Such a name is safe as a path below tzdata's folder.
    public static func isZoneName(_ name: String) -> Bool {
        let parts = name.split(separator: "/", omittingEmptySubsequences: false)
        let isPlain = name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "/_+-".contains($0)) }
        // The folder `right` has zones that count leap seconds, which no clock here does.
        let hasAreas = parts.allSatisfy { $0.first?.isUppercase == true }
        return name == "UTC" || (isPlain && hasAreas && parts.count > 1 && name.utf8.count <= 64)
    }
}

extension AssemblySpecification {
    /// The first field that sets a count of 0, which an engine of release 0.2 would refuse.
    public var fieldWithZeroCount: String? {
        if let idle = components.first(where: { $0.count == 0 }) { return "components.\(idle.name).count" }
        let policy = policies?.first {
            $0.scale?.minimum == 0 || $0.scale?.schedules?.contains { $0.minimum == 0 } == true
        }
        return policy.map { "policies.\($0.name).scale" }
    }

    /// Checks the scheduled jobs of an assembly whose components are otherwise sound.
    func checkSchedules() throws(SpecificationComplaint) {
        let jobs = components.filter { $0.schedule != nil }
        guard jobs.count <= JobSchedule.maximumJobs else {
            throw SpecificationComplaint(
                field: "components", "at most \(JobSchedule.maximumJobs) have a schedule; use several assemblies")
        }
        for job in jobs {
            try job.checkSchedule()
            if let other = components.first(where: { $0.prerequisites.contains(job.name) }) {
                throw SpecificationComplaint(
                    component: other.name, field: other.dependsOn.contains(job.name) ? "depends-on" : "binds",
                    "\(job.name) runs on a schedule, so nothing can wait for it; remove it here")
            }
            for policy in policies ?? [] where policy.scale != nil || policy.place?.kind == .together {
                guard policy.components.contains(job.name) else { continue }
                throw SpecificationComplaint(
                    field: "policies.\(policy.name).components",
                    "\(job.name) runs on a schedule, so `\(policy.kindName)` cannot apply to it; remove it here")
            }
        }
    }
}

extension ComponentSpecification {
    fileprivate func checkSchedule() throws(SpecificationComplaint) {
        guard let schedule else { return }
        func require(_ holds: Bool, _ field: String, _ text: String) throws(SpecificationComplaint) {
            if !holds { throw SpecificationComplaint(component: name, field: field, text) }
        }
        try require(isJob == true, "schedule", "only a job has one; add `kind: job`")
        do { _ = try CronExpression(schedule.cron) } catch { try require(false, error.field, error.text) }
        let zone = schedule.timeZone ?? "UTC"
        try require(
            JobSchedule.isZoneName(zone), "schedule.time-zone", "\"\(zone)\" is no zone such as Europe/Berlin or UTC")
        try require(
            1_000...30 * Self.longestMilliseconds ~= schedule.timeoutMilliseconds ?? 1_000, "schedule.timeout",
            "must be between 1s and 30d")
        try require(count <= 1, "count", "a scheduled job has one instance; write 1, or 0 to pause its schedule")
        try require(ports == nil, "ports", "a scheduled job serves nobody; remove them")
    }
}

extension AssemblySpecification {
    /// The first field that sets a count of 0, which an engine of release 0.2 would refuse.
    public var fieldWithZeroCount: String? {
        if let idle = components.first(where: { $0.count == 0 }) { return "components.\(idle.name).count" }
        let policy = policies?.first {
            $0.scale?.minimum == 0 || $0.scale?.schedules?.contains { $0.minimum == 0 } == true
        }
        return policy.map { "policies.\($0.name).scale" }
    }

    /// Checks the scheduled jobs of an assembly whose components are otherwise valid.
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

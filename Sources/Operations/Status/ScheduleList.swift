import LaunchModel

/// The scheduled jobs of an assembly, with their latest runs.
public struct ScheduleList: Codable, Sendable {
    /// One scheduled job.
    public struct Job: Codable, Sendable {
        public var component: String
        public var schedule: JobSchedule
        /// The assembly is stopped, or the job's count is 0.
        public var paused: Bool
        /// The next due time; nil while the job is paused, or until an engine has seen its schedule.
        public var next: Timestamp?
        /// Why a run that is due does not start.
        public var reason: String?
        /// The latest runs, the oldest first.
        public var runs: [ScheduleRecord.Run]
    }

    public var items: [Job]

    public init(_ assembly: Assembly) {
        items = assembly.specification.components.compactMap { component in
            guard let schedule = component.schedule else { return nil }
            let record = assembly.record?.schedules?[component.name]
            return Job(
                component: component.name, schedule: schedule, paused: assembly.isStopped || component.count == 0,
                next: record?.timing == schedule.timing ? record?.next : nil,
                reason: assembly.record?.hindrances?["\(assembly.name).\(component.name).0"], runs: record?.runs ?? [])
        }
    }
}

extension LaunchStore {
    /// Lists the scheduled jobs of an assembly.
    public func schedules(of name: String) async throws -> ScheduleList { ScheduleList(try await assembly(name)) }
}

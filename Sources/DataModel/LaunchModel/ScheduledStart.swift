/// Marks an assignment as one run of a scheduled job.
public struct ScheduledStart: Record {
    public var due: Timestamp
    /// See ``ScheduleRecord/store``.
    public var store: String?
    /// An agent sets this in its own copy if it has read the assignment from another store. The run may have taken
    /// place after the snapshot, so it does not start again.
    public var isFromSnapshot: Bool?

    public init(due: Timestamp, store: String?) {
        self.due = due
        self.store = store
    }
}

extension AssemblySpecification {
    /// Returns a steered specification in which each scheduled job with an open run has its instance.
    public func withOpenRuns(of record: AssemblyRecord?) -> AssemblySpecification {
        var specification = self
        for (index, component) in components.enumerated() where component.schedule != nil {
            guard record?.schedules?[component.name]?.runs.contains(where: \.isOpen) == true else { continue }
            specification.components[index].count = 1
        }
        return specification
    }
}

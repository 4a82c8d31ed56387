import LaunchModel

/// A part of a step that is written whole or not at all.
struct Edit {
    /// A change of the assembly's record that holds only if the edit is written.
    enum Amendment {
        case revision(Int)
        case lastDecision(Int)
        case published(String, digest: String?)
        case told(String, Timestamp)
        case toldPasswordRepair(Timestamp)
        case removedJob(InstanceID, isRemoved: Bool)
        case volumeOrder(node: String)
        case schedule(String, ScheduleRecord?)
    }

    struct Event {
        var cause: Cause
        var node: String?
        /// The revision whose author the event names.
        var note: RevisionNote?
    }

    var instance: InstanceID?
    var compares: [Step.Compare] = []
    var puts: [Step.Put] = []
    var deletes: [String] = []
    var reservations: [Step.Reservation] = []
    var events: [Event] = []
    var amendments: [Amendment] = []
    /// A request that the engine takes up with this edit. The step's events name its sender.
    var takesUp: Request?
    /// The edit only rewords a reason, so it may wait.
    var isMinor = false

    init(_ instance: InstanceID?) { self.instance = instance }

    mutating func delete(_ key: String, _ modRevision: Int64) {
        compares.append(.init(key: key, modRevision: modRevision))
        deletes.append(key)
    }

    mutating func emit(_ cause: Cause, _ node: String?) { events.append(Event(cause: cause, node: node)) }
}

extension AssemblyRecord {
    mutating func amend(_ amendment: Edit.Amendment) {
        var notes = notes ?? Notes()
        switch amendment {
        case .revision(let number): revision = number
        case .lastDecision(let sequence): lastDecision = sequence
        case .published(let component, let digest):
            notes.published = notes.published ?? [:]
            notes.published?[component] = digest
        case .told(let key, let time):
            notes.told = notes.told ?? [:]
            notes.told?[key] = time
        case .toldPasswordRepair(let time): notes.toldPasswordRepair = time
        case .removedJob(let instance, let isRemoved):
            let jobs = (notes.removedJobs ?? []).filter { $0 != instance } + (isRemoved ? [instance] : [])
            notes.removedJobs = jobs.suffix(AssemblySpecification.maximumInstances)
        case .volumeOrder(let node): notes.volumeOrders = (notes.volumeOrders ?? []) + [node]
        case .schedule(let component, let record):
            var all = schedules ?? [:]
            all[component] = record
            schedules = all.isEmpty ? nil : all
        }
        self.notes = notes == Notes() ? nil : notes
    }
}

extension Step {
    /// Adds an edit's operations, without its events.
    mutating func add(_ edit: Edit) {
        compares += edit.compares
        puts += edit.puts
        deletes += edit.deletes.map { .key($0) }
        reservations += edit.reservations
    }
}

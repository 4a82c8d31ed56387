import LaunchModel

/// An assembly in the list of all.
public struct AssemblySummary: Codable, Hashable, Sendable {
    /// The instances of all assemblies that run, that have completed, and that fail their checks.
    struct Census {
        var running: Set<InstanceID> = []
        var completed: Set<InstanceID> = []
        var unhealthy: Set<InstanceID> = []

        init(_ inventory: Inventory) {
            for (slot, report) in inventory.reports {
                if report.state == .running { running.insert(slot.instance) }
                if report.state == .completed { completed.insert(slot.instance) }
                if report.unhealthy != nil { unhealthy.insert(slot.instance) }
            }
            for (slot, assignment) in inventory.assignments where assignment.value.notes?.isExcused == true {
                completed.insert(slot.instance)
            }
            completed.subtract(running)
        }

        func mayLackExcusedJob(of assembly: Assembly) -> Bool {
            let goal = assembly.steered
            let jobs = Set(goal.components.filter { $0.restart.when != .always }.map(\.name))
            return goal.instances.contains {
                jobs.contains($0.component) && !running.contains($0) && !completed.contains($0)
            }
        }
    }

    public var name: String
    /// nil for `default`.
    public var organisation: String?
    /// The assembly of which it is a trial copy; nil for an ordinary one.
    public var copyOf: String?
    public var launch: Int64
    public var revision: Int
    public var wanted: Wanted?
    /// Not there until an engine has looked at it.
    public var state: AssemblyRecord?
    public var running: Int
    /// The number of instances that have completed; nil for none.
    public var completed: Int?
    public var unhealthy: Int
    /// The number of instances that are wanted now, after scaling.
    public var instances: Int
    /// The URLs of its routes; nil without any.
    public var addresses: [String]?
    /// The release that was last seen to run whole; nil before the first.
    public var live: Release?

    /// The number of instances that should be running, which leaves out completed jobs.
    public var expected: Int { instances - (completed ?? 0) }

    init(_ assembly: Assembly, _ census: Census, doors: Inventory?, live: Release?) {
        self.live = live
        addresses = doors?.addresses(of: assembly.specification)
        let all = assembly.steered.instances
        name = assembly.name
        organisation = assembly.organisation
        copyOf = assembly.copyOf
        launch = assembly.launch
        revision = assembly.specification.revisionNumber
        wanted = assembly.wanted
        state = assembly.record
        running = all.count(where: census.running.contains)
        let done = all.count(where: census.completed.contains)
        completed = done > 0 ? done : nil
        unhealthy = all.count(where: census.unhealthy.contains)
        instances = all.count
    }
}

extension LaunchStore {
    /// Lists all assemblies by name.
    public func list() async throws -> [AssemblySummary] {
        let names = try await names()
        var census = AssemblySummary.Census(try await inventory([.prefix(Keys.reports)]))
        var hasAssignments = false
        var ingressNodes: Inventory?
        var rows: [AssemblySummary] = []
        // A transaction has at most 128 operations. Events, which are many, are not read.
        for start in stride(from: 0, to: names.count, by: 24) {
            let some = names[start...].prefix(24)
            let inventory = try await inventory(some.flatMap(Assembly.ranges))
            let assemblies = some.compactMap { Assembly($0, in: inventory) }
            // Only its assignment shows that a rollback has excused a job. Assignments are large, and seldom needed.
            if !hasAssignments, assemblies.contains(where: census.mayLackExcusedJob) {
                census = AssemblySummary.Census(
                    try await self.inventory([.prefix(Keys.reports), .prefix(Keys.agents)]))
                hasAssignments = true
            }
            if ingressNodes == nil, assemblies.contains(where: { !$0.specification.routes.isEmpty }) {
                ingressNodes = try await self.inventory(Inventory.ingressRanges)
            }
            let histories = try await self.inventory(revisionsFor: assemblies)
            rows += assemblies.map {
                AssemblySummary($0, census, doors: ingressNodes, live: histories.liveRelease(of: $0))
            }
        }
        return rows
    }
}

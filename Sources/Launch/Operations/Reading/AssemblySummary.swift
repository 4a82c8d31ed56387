import LaunchModel

/// An assembly in the list of all.
public struct AssemblySummary: Codable, Hashable, Sendable {
    /// The instances of all assemblies that run, and that fail their checks.
    struct Census {
        var running: Set<InstanceID> = []
        var unhealthy: Set<InstanceID> = []

        init(_ inventory: Inventory) {
            for (slot, report) in inventory.reports {
                if report.state == .running { running.insert(slot.instance) }
                if report.unhealthy != nil { unhealthy.insert(slot.instance) }
            }
        }
    }

    public var name: String
    /// nil for `default`.
    public var organisation: String?
    public var launch: Int64
    public var revision: Int
    public var wanted: Wanted?
    /// Not there until an engine has looked at it.
    public var state: AssemblyRecord?
    public var running: Int
    public var unhealthy: Int
    /// The number of instances that are wanted now, after scaling.
    public var instances: Int

    init(_ assembly: Assembly, _ census: Census) {
        let all = assembly.steered.instances
        name = assembly.name
        organisation = assembly.organisation
        launch = assembly.launch
        revision = assembly.specification.revisionNumber
        wanted = assembly.wanted
        state = assembly.record
        running = all.count(where: census.running.contains)
        unhealthy = all.count(where: census.unhealthy.contains)
        instances = all.count
    }
}

extension LaunchStore {
    /// Lists all assemblies by name.
    public func list() async throws -> [AssemblySummary] {
        let names = try await names()
        let census = AssemblySummary.Census(try await inventory([.prefix(Keys.reports)]))
        var rows: [AssemblySummary] = []
        // A transaction has at most 128 operations. Events and revisions, which are many, are not read.
        for start in stride(from: 0, to: names.count, by: 24) {
            let some = names[start...].prefix(24)
            let inventory = try await inventory(some.flatMap(Assembly.ranges))
            rows += some.compactMap { Assembly($0, in: inventory) }.map { AssemblySummary($0, census) }
        }
        return rows
    }
}

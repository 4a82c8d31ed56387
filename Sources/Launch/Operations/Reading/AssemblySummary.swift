import LaunchModel

/// An assembly in the list of all.
public struct AssemblySummary: Codable, Sendable {
    public var name: String
    public var launch: Int64
    public var revision: Int
    public var wanted: Wanted?
    /// Not there until an engine has looked at it.
    public var state: AssemblyRecord?
    public var running: Int
    public var unhealthy: Int
    /// The number of instances that are wanted now, after scaling.
    public var instances: Int
}

extension LaunchStore {
    /// Lists all assemblies by name.
    public func list() async throws -> [AssemblySummary] {
        let names = try await names()
        let reports = try await inventory([.prefix(Keys.reports)]).reports
        let running = Set(reports.filter { $0.value.state == .running }.keys.map(\.instance))
        let unhealthy = Set(reports.filter { $0.value.unhealthy != nil }.keys.map(\.instance))
        var rows: [AssemblySummary] = []
        // A transaction has at most 128 operations. Events and revisions, which are many, are not read.
        for start in stride(from: 0, to: names.count, by: 24) {
            let some = names[start...].prefix(24)
            let inventory = try await inventory(some.flatMap(Assembly.ranges))
            for assembly in some.compactMap({ Assembly($0, in: inventory) }) {
                let instances = assembly.steered.instances
                rows.append(
                    AssemblySummary(
                        name: assembly.name, launch: assembly.launch, revision: assembly.specification.revisionNumber,
                        wanted: assembly.wanted, state: assembly.record,
                        running: instances.count(where: running.contains),
                        unhealthy: instances.count(where: unhealthy.contains), instances: instances.count))
            }
        }
        return rows
    }
}

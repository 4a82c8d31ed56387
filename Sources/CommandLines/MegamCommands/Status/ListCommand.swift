import ArgumentParser
import Deployments
import LaunchModel
import Operations

struct ListCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the assemblies.",
        discussion: """
            AGE is for how long the assembly has been in its state. REVISION appears once any assembly was changed, \
            and ORGANISATION once any belongs to another than "default". COMMIT appears once any has a commit, \
            and is the last one that ran; megam show has its message and author.

            \(CommandStatus.help)
            """)

    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws { try await Self.list(in: session) }

    static func list(in session: Session) async throws {
        let rows = try await session.cluster.list()
        let activities = Dictionary(grouping: try await session.cluster.activities(of: nil), by: \.assembly)
        func activity(of name: String, in organisation: String?) -> Activity? {
            activities[name]?.activity(of: name, in: organisation)
        }
        let answers = rows.map { WithActivity(base: $0, activity: activity(of: $0.name, in: $0.organisation)) }
        try session.print(answers) {
            var table = Table("NAME", "STATE", "RUNNING", "AGE", "REVISION", "ORGANISATION", "COMMIT", "REASON")
            for row in rows {
                let origin: String? = row.copyOf.map { original in
                    let preview = activity(of: original, in: row.organisation)?.previews?.first { $0.copy == row.name }
                    return preview.map { "preview of \(original): \($0.heading)" } ?? "copy of \(original)"
                }
                let reasons: [String?] = [
                    origin, activity(of: row.name, in: row.organisation)?.news,
                    row.unhealthy > 0 ? "\(row.unhealthy) unhealthy" : nil, row.state?.reason, row.state?.rollout,
                    row.completed.map { "\($0) completed" },
                ]
                table.add(
                    row.name, row.state?.state.rawValue ?? "accepted", "\(row.running)/\(row.expected)",
                    row.state.map { Words.age(since: $0.since) } ?? "-", "\(row.revision)",
                    row.organisation ?? Ownership.standard, row.live?.commit?.shortID ?? "-",
                    Words.shortened(reasons.compactMap(\.self).joined(separator: "; "), to: 60))
            }
            // Scripts of the first release count on its columns.
            if rows.allSatisfy({ $0.revision == 1 }) { table.remove(column: "REVISION") }
            if rows.allSatisfy({ [nil, Ownership.standard].contains($0.organisation) }) {
                table.remove(column: "ORGANISATION")
            }
            if rows.allSatisfy({ $0.live?.commit == nil }) { table.remove(column: "COMMIT") }
            return table.text(within: session.console.width)
        }
        session.warn(unlaunched(activities.values.joined(), beside: rows))
    }

    /// Describes the repositories whose first deployment has launched nothing yet.
    private static func unlaunched(_ activities: some Sequence<Activity>, beside rows: [AssemblySummary]) -> [String] {
        let launched = Set(rows.map(\.name))
        let names = activities.filter { $0.repository != nil && !launched.contains($0.assembly) }.map(\.assembly)
        return names.sorted().map { "\($0) is not launched yet; megam git show \($0) says why" }
    }
}

import ArgumentParser
import LaunchModel
import Operations

struct HistoryCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "history", abstract: "List the revisions of an assembly, and what each changed.",
        discussion: CommandStatus.help)

    @Argument(help: "The assembly (default: that of the project in this folder).")
    var name: String?

    @OptionGroup var global: GlobalOptions

    func validate() throws { try ProjectFolder.validate(given: name) }

    func run(in session: Session) async throws {
        let name = try await session.assembly(named: name)
        let entries = try await session.cluster.revisions(of: name)
        try session.print(entries) {
            let authors = AuthorColumn(hasVerified: entries.contains { $0.note?.verified == true })
            var table = Table("REVISION", "STATUS", "TIME", "CAUSE", authors.title)
            var shown: [String: String] = [:]
            for entry in entries {
                let images = (entry.images ?? [:]).filter { shown[$0.key] != $0.value }.sorted { $0.key < $1.key }
                shown = entry.images ?? [:]
                let note = entry.note
                var lines: [String] = []
                if let commit = entry.commit { lines.append("commit: \(commit.summaryWithAuthor)") }
                if let reason = note?.reason { lines.append("reason: \(reason)") }
                lines += entry.changes.map(\.line)
                lines += images.map { "image of \($0.key): \($0.value)" }
                table.add(
                    "\(entry.revision)", entry.status.rawValue, note.map { Words.time($0.time) } ?? "-",
                    note?.summary ?? "launch", authors.cell(note?.by, isVerified: note?.verified), notes: lines)
            }
            return table.text(within: session.console.width)
        }
    }
}

struct RollbackCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "rollback", abstract: "Roll back to an earlier revision of an assembly.",
        discussion: """
            It writes a new revision with the old content. Completed jobs do not run again, and the data in volumes \
            stays as it is. A second rollback goes further back.

            \(CommandStatus.help)
            """)

    @Argument(help: "The assembly (default: that of the project in this folder).")
    var name: String?

    @Option(
        help: ArgumentHelp(
            "The revision (default: the last one that ran and was not rolled back).", valueName: "number")
    )
    var to: Int?

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var global: GlobalOptions

    func validate() throws { try ProjectFolder.validate(given: name) }

    func run(in session: Session) async throws {
        let name = try await session.assembly(named: self.name, announcing: true)
        try await session.finish(session.cluster.rollBack(name, to: to), waiting)
    }
}

extension RevisionNote {
    /// `update`, `rollback (restores 2)`
    var summary: String {
        restarts == nil ? cause.rawValue + (restores.map { " (restores \($0))" } ?? "") : "restart"
    }
}

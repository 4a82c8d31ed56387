import ArgumentParser
import LaunchModel
import Operations

struct VolumesCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "volumes",
        abstract: "List volumes and the directories that instances have left behind; export, import or delete them.",
        discussion: """
            A volume (INSTANCE:VOLUME) stays until "megam volumes rm" or "megam destroy --volumes". The working \
            directory and logs of an instance that has left its node (INSTANCE@TOKEN) also go with a plain destroy, \
            and after an update or a scale-down they expire.

            \(CommandStatus.help)
            """,
        subcommands: [
            VolumesListCommand.self, VolumesRemoveCommand.self, VolumesExportCommand.self, VolumesImportCommand.self,
            VolumesCancelCommand.self,
        ], defaultSubcommand: VolumesListCommand.self)
}

struct VolumesListCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List volumes and kept directories, with their size and age.",
        discussion: CommandStatus.help)

    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws {
        let rows = try await session.cluster.data()
        try session.print(rows) {
            var table = Table("DIRECTORY", "NODE", "SIZE", "KEPT FOR", "STATE")
            for row in rows {
                table.add(
                    row.directory, row.node, row.bytes.map(Words.bytes) ?? "-", Words.age(since: row.since),
                    row.state.rawValue + (row.until.map { " until \(Words.time($0))" } ?? ""))
            }
            return table.text(within: session.console.width)
        }
    }
}

struct VolumesRemoveCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "rm", abstract: "Delete volumes that are not in use, and kept directories.",
        discussion: """
            Each is named as "megam volumes" shows it. An unreachable node deletes it when it is back.

            \(CommandStatus.help)
            """)

    @Argument(help: "INSTANCE:VOLUME or INSTANCE@TOKEN, one or several.")
    var directories: [String]

    @Option(help: "The node, where several keep a directory of that name.")
    var node: String?

    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws {
        let rows = try await session.cluster.deleteData(named: directories, on: node)
        session.tell { try session.print(rows) { rows.map { "deleting \($0.directory) on \($0.node)\n" }.joined() } }
    }
}

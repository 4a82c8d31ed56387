import ArgumentParser
import AssemblySources
import Deployments

struct PreviewEnvCommand: ParsableCommand {
    static let configuration = command(
        "env", "Set, list and remove the variables of previews, which get none of production's.",
        [List.self, Store.self, Unset.self])

    typealias Store = SetVariablesCommand<ChangeOptions>
    typealias Unset = UnsetVariablesCommand<ChangeOptions>

    /// The options of the commands that change variables.
    struct ChangeOptions: VariableChangeOptions {
        static let abstractOfUnset = "Remove variables."

        @OptionGroup var target: PreviewCommand.NamedTarget

        @Option(help: "Only for this component.")
        var component: String?

        func apply(_ changes: SettingChanges, in session: Session) async throws {
            let name = try session.assembly(named: target.name, announcing: true)
            var change = PreviewChange()
            change.variables = changes
            let overview = try await session.cluster.changePreviews(of: name, change)
            session.warn(overview.warnings)
            let names: String = changes.names.joined(separator: ", ")
            session.report(overview, "changed \(names) for the previews of \(name), from their next deployment on")
        }
    }

    struct List: StoreCommand {
        static let configuration = command("list", "List the names of the variables.")

        @OptionGroup var target: PreviewCommand.NamedTarget
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let name = try session.assembly(named: target.name)
            let rows: [SettingChanges.Name] = try await session.cluster.previews(of: name).variables
            var table = Table("NAME", "COMPONENT")
            for row in rows { table.add(row.name, row.component ?? "-") }
            try session.print(rows) { table.text(within: session.console.width) }
        }
    }
}

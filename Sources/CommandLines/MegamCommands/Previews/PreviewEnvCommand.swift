import ArgumentParser
import AssemblySources
import Deployments
import SecretRedaction

struct PreviewEnvCommand: ParsableCommand {
    static let configuration = command(
        "env", "Set, list and remove the variables of previews, which get none of production's.",
        [List.self, Store.self, Unset.self, Import.self])

    typealias Store = SetVariablesCommand<ChangeOptions>
    typealias Unset = UnsetVariablesCommand<ChangeOptions>
    typealias Import = ImportVariablesCommand<ChangeOptions>

    /// The options of the commands that change variables.
    struct ChangeOptions: VariableChangeOptions {
        static let abstractOfUnset = "Remove variables."

        @OptionGroup var target: SettingTarget
        @OptionGroup var scope: ScopeOptions

        func apply(_ changes: SettingChanges, in session: Session) async throws {
            let name = try await session.assembly(named: target.name, announcing: true)
            let outcome = "changed \(changes.names.joined(separator: ", ")) for the previews of \(name)"
            guard await !session.lacksAssembly(name) else {
                var waiting = changes
                waiting.ofPreviews = true
                let changed = try await session.cluster.changeSettings(
                    waiting, of: name, organisation: target.organisation)
                return session.report(changed, "\(outcome), which is not launched yet")
            }
            var change = PreviewChange()
            change.variables = changes
            let overview = try await session.cluster.changePreviews(of: name, change)
            session.warn(overview.warnings)
            session.report(overview, "\(outcome); those of pull requests are deployed again")
        }
    }

    struct List: StoreCommand {
        static let configuration = command("list", "List the variables. Operators see the values that are no secrets.")

        @OptionGroup var target: SettingTarget
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let name = try await session.assembly(named: target.name)
            let rows: [SettingList.Variable] = try await variables(of: name, in: session)
            var table = Table("NAME", "COMPONENT", "FILE", "VALUE")
            for row in rows {
                let value: String = row.value ?? (row.isSecret ? SecretFilter.mark : "-")
                table.add(
                    row.name, row.component ?? "-", row.path.map { "imported from \($0)" } ?? row.file ?? "-", value)
            }
            try session.print(rows) { table.text(within: session.console.width) }
        }

        private func variables(of name: String, in session: Session) async throws -> [SettingList.Variable] {
            if await session.lacksAssembly(name) {
                return try await session.cluster.settings(of: name, organisation: target.organisation).ofPreviews ?? []
            }
            let overview = try await session.cluster.previews(of: name)
            return overview.values
                ?? overview.variables.map { known in
                    var row = SettingList.Variable(name: known.name, origin: .setting)
                    row.component = known.component
                    return row
                }
        }
    }
}

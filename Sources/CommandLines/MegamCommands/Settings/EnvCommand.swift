import ArgumentParser
import AssemblySources
import LaunchModel

struct EnvCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "env", abstract: "Set, list and remove an assembly's variables, which outlast its file.",
        discussion: """
            A setting fills ${NAME} and a Dockerfile's ARG, and replaces a variable of its name. It is added to the \
            services whose env_file is .env, and to an assembly's only component. With --component or --env-file, \
            only those services get it.

            Each change is deployed at once. Before the first deployment it waits for that. Without --name, the \
            assembly is that of the project in this folder.

            \(CommandStatus.help)
            """, subcommands: [List.self, Store.self, Unset.self, Import.self], defaultSubcommand: List.self)

    typealias Store = SetVariablesCommand<SettingChangeOptions>
    typealias Import = ImportVariablesCommand<SettingChangeOptions>
    typealias Unset = UnsetVariablesCommand<SettingChangeOptions>

    struct List: StoreCommand {
        static let configuration = command("list", "List the variables, where each comes from, and who gets it.")

        @OptionGroup var target: SettingTarget
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let name = try await session.assembly(named: target.name)
            let list = try await session.cluster.settings(of: name, organisation: target.organisation)
            try session.print(list) { list.table.text(within: session.console.width) }
        }
    }
}

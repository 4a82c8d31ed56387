import ArgumentParser
import AssemblySources
import Foundation
import LaunchModel

struct EnvCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "env", abstract: "Set, list and remove an assembly's variables, which outlast its file.",
        discussion: """
            A setting fills ${NAME}, and replaces a variable of its name. It is added to the services whose env_file \
            is .env or is missing, to an assembly's only component, and to the one that --component names.

            Each change is deployed at once. Before the first deployment it waits for that. Without --name, the \
            assembly is that of the project in this folder.

            \(CommandStatus.help)
            """, subcommands: [List.self, Store.self, Unset.self, Import.self], defaultSubcommand: List.self)

    typealias Store = SetVariablesCommand<SettingChangeOptions>
    typealias Unset = UnsetVariablesCommand<SettingChangeOptions>

    struct List: StoreCommand {
        static let configuration = command("list", "List the variables, where each comes from, and who gets it.")

        @OptionGroup var target: SettingTarget
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let name = try session.assembly(named: target.name)
            let list = try await session.cluster.settings(of: name, organisation: target.organisation)
            try session.print(list) { list.table.text(within: session.console.width) }
        }
    }

    struct Import: StoreCommand {
        static let configuration = command("import", "Set the variables of a .env file, as Docker Compose reads it.")

        @Argument(help: "The file; - reads standard input.") var file = ".env"
        @OptionGroup var secrecy: SecrecyOptions
        @OptionGroup var change: SettingChangeOptions
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let content = Data(try SourceFile.contents(of: file))
            let lines = SettingChanges.Import(content: content, component: change.component, isSecret: secrecy.isSecret)
            let changes = try SettingChanges(envFile: lines).resolved(file: Words.file(file))
            guard changes.set != nil else {
                throw CommandFailure(.usage, "\(Words.file(file)) has no line NAME=VALUE; name another file")
            }
            try await change.apply(changes, in: session)
        }
    }
}

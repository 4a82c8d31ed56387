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

    struct Store: StoreCommand {
        static let configuration = command("set", "Set variables. A name alone asks for its value.")

        @Argument(
            help: ArgumentHelp("NAME=VALUE, or one NAME whose value is typed or piped in.", valueName: "variable"))
        var variables: [String]
        @OptionGroup var secrecy: SecrecyOptions
        @OptionGroup var change: SettingChangeOptions
        @OptionGroup var global: GlobalOptions

        func validate() throws {
            // A word without an equals sign may be a value, so it is not quoted.
            guard variables.count == 1 || variables.allSatisfy({ $0.utf8.contains(UInt8(ascii: "=")) }) else {
                throw ValidationError("write each variable as NAME=VALUE, or give one NAME to be asked for its value")
            }
        }

        func run(in session: Session) async throws {
            var values: [SettingChanges.Value] = []
            for word in variables {
                let parts = word.utf8.split(
                    separator: UInt8(ascii: "="), maxSplits: 1, omittingEmptySubsequences: false)
                let texts = parts.map { String(decoding: $0, as: UTF8.self) }
                var value = SettingChanges.Value(
                    name: texts.first ?? "", component: change.component, value: texts.dropFirst().first ?? "",
                    isSecret: secrecy.isSecret)
                if texts.count == 1 {
                    _ = try SettingChanges(set: [value]).resolved()
                    value.value = try Self.ask(in: session)
                }
                values.append(value)
            }
            try await change.apply(SettingChanges(set: values).resolved(), in: session)
        }

        /// The line end that `echo` adds is no part of the value.
        private static func ask(in session: Session) throws -> String {
            var text = try session.secretValue(prompt: "Value", file: nil)
            if text.last == "\n" || text.last == "\r\n" { text.removeLast() }
            guard !text.isEmpty else {
                throw CommandFailure(.usage, "no value was given; write NAME= for an empty one")
            }
            return text
        }
    }

    struct Unset: StoreCommand {
        static let configuration = command("unset", "Remove settings, or values that a deployment has kept.")

        @Argument(help: ArgumentHelp("The variable's name.", valueName: "variable"))
        var variables: [String]
        @OptionGroup var change: SettingChangeOptions
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let names = variables.map { SettingChanges.Name(name: $0, component: change.component) }
            try await change.apply(SettingChanges(unset: names).resolved(), in: session)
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

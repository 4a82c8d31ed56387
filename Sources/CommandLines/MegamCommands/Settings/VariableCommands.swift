import ArgumentParser
import AssemblySources
import Foundation

/// The options that say whose variables a command changes: an assembly's, or those of its previews.
protocol VariableChangeOptions: ParsableArguments {
    static var abstractOfUnset: String { get }
    var scope: ScopeOptions { get }
    /// Stores the changes, and reports the outcome.
    func apply(_ changes: SettingChanges, in session: Session) async throws
}

/// Narrows the variables of a command to one component, or to the services of one `env_file`.
struct ScopeOptions: ParsableArguments {
    @Option(help: "Only for this component.")
    var component: String?

    @Option(
        help: ArgumentHelp("Only for the services with this env_file, as the compose file names it.", valueName: "path")
    )
    var envFile: String?

    func validate() throws {
        if component != nil, envFile != nil { throw ValidationError("give only one of --component and --env-file") }
    }
}

/// `megam env set` and `megam preview env set`.
struct SetVariablesCommand<Options: VariableChangeOptions>: StoreCommand {
    static var configuration: CommandConfiguration { command("set", "Set variables. A name alone asks for its value.") }

    @OptionGroup var values: VariableArguments
    @OptionGroup var change: Options
    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws {
        try await change.apply(values.changes(for: change.scope, in: session), in: session)
    }
}

/// `megam env unset` and `megam preview env unset`.
struct UnsetVariablesCommand<Options: VariableChangeOptions>: StoreCommand {
    static var configuration: CommandConfiguration { command("unset", Options.abstractOfUnset) }

    @Argument(help: ArgumentHelp("The variable's name.", valueName: "variable"))
    var variables: [String]
    @OptionGroup var change: Options
    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws {
        let names = variables.map { variable in
            var name = SettingChanges.Name(name: variable, component: change.scope.component)
            name.file = change.scope.envFile
            return name
        }
        try await change.apply(SettingChanges(unset: names).resolved(), in: session)
    }
}

/// `megam env import` and `megam preview env import`.
struct ImportVariablesCommand<Options: VariableChangeOptions>: StoreCommand {
    static var configuration: CommandConfiguration {
        command("import", "Set the variables of a file. Those of a service's env_file go only to that service.")
    }

    @Argument(help: "The file; - reads standard input.") var file = ".env"
    @OptionGroup var secrecy: SecrecyOptions
    @OptionGroup var change: Options
    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws {
        let content = Data(try SourceFile.contents(of: file))
        var lines = SettingChanges.Import(
            content: content, component: change.scope.component, isSecret: secrecy.isSecret)
        lines.file = change.scope.envFile
        if lines.file == nil, file != "-" {
            // Store only the end of the path. It tells a project's files apart, and the folders above it are private to the user.
            lines.importedFrom = file.split(separator: "/").suffix(4).joined(separator: "/")
        }
        let changes = try SettingChanges(envFile: lines).resolved(file: Words.file(file))
        guard changes.set != nil else {
            throw CommandFailure(.usage, "\(Words.file(file)) has no line NAME=VALUE; name another file")
        }
        try await change.apply(changes, in: session)
    }
}

import ArgumentParser
import AssemblySources

/// The options that say whose variables a command changes: an assembly's, or those of its previews.
protocol VariableChangeOptions: ParsableArguments {
    static var abstractOfUnset: String { get }
    var component: String? { get }
    /// Stores the changes, and reports the outcome.
    func apply(_ changes: SettingChanges, in session: Session) async throws
}

/// `megam env set` and `megam preview env set`.
struct SetVariablesCommand<Options: VariableChangeOptions>: StoreCommand {
    static var configuration: CommandConfiguration { command("set", "Set variables. A name alone asks for its value.") }

    @OptionGroup var values: VariableArguments
    @OptionGroup var change: Options
    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws {
        try await change.apply(values.changes(for: change.component, in: session), in: session)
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
        let names = variables.map { SettingChanges.Name(name: $0, component: change.component) }
        try await change.apply(SettingChanges(unset: names).resolved(), in: session)
    }
}

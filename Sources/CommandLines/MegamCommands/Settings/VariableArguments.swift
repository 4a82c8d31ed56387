import ArgumentParser
import AssemblySources

/// The variables that a command sets, and whether they are secret.
struct VariableArguments: ParsableArguments {
    @Argument(help: ArgumentHelp("NAME=VALUE, or one NAME whose value is typed or piped in.", valueName: "variable"))
    var variables: [String]
    @OptionGroup var secrecy: SecrecyOptions

    func validate() throws {
        // A word without an equals sign may be a value, so it is not quoted.
        guard variables.count == 1 || variables.allSatisfy({ $0.utf8.contains(UInt8(ascii: "=")) }) else {
            throw ValidationError("write each variable as NAME=VALUE, or give one NAME to be asked for its value")
        }
    }

    /// Returns the checked changes. It asks for the value of a name that stands alone.
    func changes(for scope: ScopeOptions, in session: Session) throws -> SettingChanges {
        var values: [SettingChanges.Value] = []
        for word in variables {
            let parts = word.utf8.split(separator: UInt8(ascii: "="), maxSplits: 1, omittingEmptySubsequences: false)
            let texts = parts.map { String(decoding: $0, as: UTF8.self) }
            var value = SettingChanges.Value(
                name: texts.first ?? "", component: scope.component, value: texts.dropFirst().first ?? "",
                isSecret: secrecy.isSecret)
            value.file = scope.envFile
            if texts.count == 1 {
                _ = try SettingChanges(set: [value]).resolved()
                value.value = try Self.ask(in: session)
            }
            values.append(value)
        }
        return try SettingChanges(set: values).resolved()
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

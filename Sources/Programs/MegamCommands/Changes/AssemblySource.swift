import ArgumentParser
import AssemblySources
import ClusterAccess

/// FILE, `--name` and `--input`, for every command that takes a file.
struct AssemblySource: ParsableArguments {
    @Argument(help: "The assembly's file; - reads standard input.")
    var file: String

    @Option(help: "The assembly's name, in place of the file's.")
    var name: String?

    @Option(
        name: .customLong("input"),
        help: ArgumentHelp("A value for one of the file's inputs; may be given several times.", valueName: "name=value")
    )
    var inputs: [String] = []

    func validate() throws { _ = try givenInputs() }

    func open(resetting reset: [String] = []) throws -> GivenFile {
        try GivenFile(SourceFile(path: file), name: name, inputs: givenInputs(), reset: reset)
    }

    var shownName: String { Words.file(file) }

    func givenInputs() throws -> [String: String] {
        var given: [String: String] = [:]
        for input in inputs {
            guard let equals = input.firstIndex(of: "="), equals != input.startIndex else {
                throw ValidationError("--input \(input): write it as NAME=VALUE")
            }
            guard
                given.updateValue(String(input[input.index(after: equals)...]), forKey: String(input[..<equals])) == nil
            else { throw ValidationError("--input \(input[..<equals]) is given twice") }
        }
        return given
    }
}

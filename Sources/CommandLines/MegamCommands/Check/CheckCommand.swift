import ArgumentParser
import AssemblySources

/// It has no session, whose client would call the store.
struct CheckCommand: ParsableCommand {
    struct Output: Printing {
        var console: any Console
        var format: OutputFormat
    }

    static let configuration = CommandConfiguration(
        commandName: "check", abstract: "Check an assembly, compose or TOSCA file, without a cluster.",
        discussion: """
            FILE may also be a CSAR, or a folder with an unpacked one or with a compose file. A required input without a \
            value is listed, and is no error. The exit code is 0 for a valid file, also with warnings, and 2 for any other.
            """)

    @OptionGroup var source: AssemblySource
    @OptionGroup var global: GlobalOptions

    func run(on console: any Console) throws {
        let result: CheckResult
        do {
            let file = try source.imports.open(source.file)
            result = try file.check(name: source.name, inputs: source.inputs.values(for: file, on: console))
        } catch let error as SourceError {
            result = CheckResult(file: source.shownName, errors: error.errors)
        }
        if global.output == .table {
            for warning in result.warnings { console.complain("warning: \(warning.message)") }
            for error in result.errors { console.complain(error.message) }
        }
        do {
            try Output(console: console, format: global.output).print(result) { result.valid ? result.summary : "" }
        } catch is OutputClosed {
            // The exit code is the verdict, even if nobody reads the output.
        }
        guard result.valid else {
            throw CommandFailure(.usage, "\(result.file) has \(Words.count(result.errors.count, "error"))")
        }
    }
}

extension CheckResult {
    /// For people, about a file without errors.
    var summary: String {
        let counts = [
            Words.count(nodes.count, form == "tosca" ? "node" : "component"),
            Words.count(relationships.count, "relationship"),
            Words.count(inputs.count, "input"), Words.count(warnings.count, "warning"),
        ]
        let missing = inputs.filter(\.missing).map { "--input \(printable($0.name))=VALUE" }
        return "\(printable(file)) is valid: \(counts.joined(separator: ", "))\n"
            + (missing.isEmpty ? "" : "a launch needs \(missing.joined(separator: " "))\n")
    }
}

import ArgumentParser
import AssemblySources

/// It has no session, whose client would call the store.
struct ConvertCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "convert", abstract: "Print a compose file in megam's own form, without a cluster.",
        discussion: """
            Save the result beside the compose file, because its paths start there. It launches as the compose file \
            does. Secrets from .env and other files are left out, and must be given as inputs.
            """)

    @OptionGroup var source: AssemblySource
    @OptionGroup var global: GlobalOptions

    func run(on console: any Console) throws {
        let file = try source.imports.open(source.file)
        let conversion = try file.convert(name: source.name, inputs: source.inputs.values(for: file, on: console))
        if global.output == .table {
            for warning in conversion.warnings { console.complain("warning: \(warning.message)") }
            let needed = conversion.requiredInputs.map { "--input \($0)=VALUE" }
            if !needed.isEmpty { console.complain("a launch of the result needs \(needed.joined(separator: " "))") }
        }
        try CheckCommand.Output(console: console, format: global.output).print(conversion) { conversion.text }
    }
}

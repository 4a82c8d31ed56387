import ArgumentParser
import AssemblySources
import BundleTransfer
import Bundles
import LaunchModel
import Operations

extension LoadedAssembly {
    /// Sends the bundles to the agents, which must succeed before the specification is stored.
    func prepare(in session: Session) async throws {
        do {
            for warning in try await BundleUpload(session.client).send(bundles) {
                session.console.complain("warning: \(warning)")
            }
        } catch let error as BundleError { throw CommandFailure(.failed, error.description) }
    }
}

/// Turns FILE, `--name` and `--input` into a specification, for every command that takes a file.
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

    /// Reads the file as a new assembly.
    func load() throws -> LoadedAssembly { try SourceFile(path: file).load(name: name, inputs: givenInputs()) }

    /// Reads the file as the next revision of its assembly, with the inputs that were given earlier.
    ///
    /// - Returns: also the current specification; nil if the assembly is not launched.
    func load(
        in session: Session, resetting reset: [String]
    ) async throws -> (loaded: LoadedAssembly, earlier: AssemblySpecification?) {
        let source = try SourceFile(path: file)
        let outline = try source.outline()
        var earlier: AssemblySpecification?
        if let name = name ?? outline.name {
            earlier = try await session.store.inventory([.key(Keys.specification(name))]).specifications[name]?.value
        }
        let inputs = try CarriedInputs(given: givenInputs(), reset: reset, outline: outline, earlier: earlier)
        var loaded = try source.load(name: name, inputs: inputs.values)
        loaded.warnings += inputs.warnings
        return (loaded, earlier)
    }

    var shownName: String { file == "-" ? "standard input" : file }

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

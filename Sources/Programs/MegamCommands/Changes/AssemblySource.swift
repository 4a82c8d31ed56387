import ArgumentParser
import AssemblyFile
import Foundation
import LaunchModel
import Operations

/// An assembly that was read from its file and is not stored yet.
struct LoadedAssembly {
    var specification: AssemblySpecification
    var warnings: [String] = []
    /// Steps that must succeed before the specification is stored. A command that stores nothing does not run them.
    var beforeStoring: [(Session) async throws -> Void] = []

    func prepare(in session: Session) async throws {
        for step in beforeStoring { try await step(session) }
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
    func load() throws -> LoadedAssembly { try load(TemplateSource.contents(of: file), inputs: givenInputs()) }

    /// Reads the file as the next revision of its assembly, with the inputs that were given earlier.
    ///
    /// - Returns: also the current specification; nil if the assembly is not launched.
    func load(
        in session: Session, resetting reset: [String]
    ) async throws -> (loaded: LoadedAssembly, earlier: AssemblySpecification?) {
        let bytes = try TemplateSource.contents(of: file)
        let outline = try outline(bytes)
        var earlier: AssemblySpecification?
        if let name = name ?? outline.name {
            earlier = try await session.store.inventory([.key(Keys.specification(name))]).specifications[name]?.value
        }
        let inputs = try CarriedInputs(given: givenInputs(), reset: reset, outline: outline, earlier: earlier)
        var loaded = try load(bytes, inputs: inputs.values)
        loaded.warnings += inputs.warnings
        return (loaded, earlier)
    }

    private func load(_ bytes: [UInt8], inputs: [String: String]) throws -> LoadedAssembly {
        var loaded = try read(bytes, inputs: inputs)
        loaded.specification.givenInputs = inputs.keys.sorted()
        return loaded
    }

    var shownName: String { file == "-" ? "standard input" : file }

    private func outline(_ bytes: [UInt8]) throws -> AssemblyOutline {
        if let template = try TemplateSource(path: file, bytes: bytes) { return template.outline }
        do { return try AssemblyFile.outline(bytes, file: shownName) } catch {
            throw CommandFailure(.usage, error.description)
        }
    }

    private func read(_ bytes: [UInt8], inputs: [String: String]) throws -> LoadedAssembly {
        if let template = try TemplateSource(path: file, bytes: bytes) {
            return try template.load(name: name, inputs: inputs)
        }
        do {
            let files = ComponentFiles(beside: file)
            var loaded = LoadedAssembly(
                specification: try AssemblyFile.read(
                    bytes, file: shownName, name: name, inputs: inputs, packFiles: files.pack))
            loaded.bring(files.bundles)
            return loaded
        } catch { throw CommandFailure(.usage, error.description) }
    }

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

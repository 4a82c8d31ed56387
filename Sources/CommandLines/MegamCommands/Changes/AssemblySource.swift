import ArgumentParser
import AssemblySources

/// FILE, `--name` and the inputs, for the commands that need a file.
struct AssemblySource: ParsableArguments {
    @Argument(help: ArgumentHelp("The assembly's file; - reads standard input.", valueName: "file"))
    var path: String?

    @Option(help: "The assembly's name, in place of the file's.")
    var name: String?

    @OptionGroup var inputs: InputOptions
    @OptionGroup var imports: ImportOptions

    var file: String { path ?? imports.files.first ?? "" }

    func validate() throws {
        guard path != nil || !imports.files.isEmpty else { throw ValidationError("Missing expected argument '<file>'") }
        try inputs.validate(besides: file)
    }

    func open(on console: any Console) throws -> GivenFile {
        let source = try imports.open(file)
        return try GivenFile(source, name: name, inputs: inputs.values(for: source, on: console), reset: [])
    }

    var shownName: String { Words.file(file) }
}

/// `--import-map` and `-f`.
struct ImportOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Read a TOSCA template's imports below a URL from a folder; may be given several times.",
            valueName: "url-prefix=folder"))
    var importMap: [String] = []

    @Option(
        name: .customShort("f"),
        help: ArgumentHelp("Merge a compose file over those before it; may be given several times.", valueName: "file"))
    var files: [String] = []

    func validate() throws {
        do { _ = try ImportMap(importMap) } catch { throw ValidationError("--import-map \(error)") }
    }

    func open(_ path: String) throws -> SourceFile {
        if !files.isEmpty, let listed = try SourceFile.opening(listed: files, in: path) { return listed }
        var source = try SourceFile(path: path, followsList: files.isEmpty)
        source.importMap = try ImportMap(importMap)
        // As with Compose, the first -f may name the main file.
        try source.merge(Array(files.drop { $0 == path }))
        return source
    }
}

/// `--input` and `--inputs`.
struct InputOptions: ParsableArguments {
    @Option(
        name: .customLong("input"),
        help: ArgumentHelp("A value for one of the file's inputs; may be given several times.", valueName: "name=value")
    )
    var pairs: [String] = []

    @Option(
        name: .customLong("inputs"),
        help: ArgumentHelp(
            "A YAML, JSON or .env file with values for inputs; - reads standard input. Later files and --input win.",
            valueName: "file"))
    var files: [String] = []

    var isEmpty: Bool { pairs.isEmpty && files.isEmpty }

    /// - Parameter file: the command's FILE argument.
    func validate(besides file: String?) throws {
        _ = try pairValues()
        guard (files + [file ?? ""]).count(where: { $0 == "-" }) <= 1 else {
            throw ValidationError("standard input can be read only once; give - for one file only")
        }
    }

    func values(for source: SourceFile, on console: any Console) throws -> [String: String] {
        // A file without an outline has errors, which its reading will report.
        let names: [String] = files.isEmpty ? [] : (try? source.outline()).map { Array($0.inputs.keys) } ?? []
        return try values(for: names, on: console)
    }

    /// - Parameter names: the declared inputs, to which the files' names are matched.
    func values(for names: [String], on console: any Console) throws -> [String: String] {
        var values: [String: String] = [:]
        for path in files {
            let file = try InputsFile(path: path)
            for warning in file.warnings { console.complain("warning: \(printable(warning))") }
            values.merge(try file.values(for: names)) { _, later in later }
        }
        return values.merging(try pairValues()) { _, pair in pair }
    }

    private func pairValues() throws -> [String: String] {
        var given: [String: String] = [:]
        for input in pairs {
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

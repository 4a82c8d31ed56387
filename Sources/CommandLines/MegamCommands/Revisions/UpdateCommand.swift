import ArgumentParser
import AssemblySources
import LaunchModel
import Operations

/// The next revision of an assembly: a file, or the assembly's name for its kept file.
struct UpdateSource: ParsableArguments {
    enum Next {
        case file(GivenFile)
        case inputs(GivenInputs)
    }

    @Argument(
        help: ArgumentHelp(
            "The assembly's file; - reads standard input. Or the assembly's name, to use the file that it keeps.",
            valueName: "file"))
    var subject: String?

    @Option(help: "The assembly's name, in place of the file's.")
    var name: String?

    @OptionGroup var inputs: InputOptions
    @OptionGroup var imports: ImportOptions

    @Option(
        help: ArgumentHelp(
            "An input that returns to the file's default; may be given several times.", valueName: "name"))
    var resetInput: [String] = []

    func validate() throws {
        guard subject != nil || name != nil else {
            throw ValidationError("Missing expected argument '<file>'; give a file or an assembly's name")
        }
        if subject == nil, let complaint = name.flatMap(Names.complaint(about:)) {
            throw ValidationError("--name: \(complaint)")
        }
        try inputs.validate(besides: subject)
    }

    func open(in session: Session) async throws -> Next {
        if let subject, name != nil || Names.complaint(about: subject) != nil || SourceFile.exists(at: subject) {
            var source = try imports.open(subject)
            if name == nil { source = try await session.keepingName(of: source) }
            var file = try GivenFile(
                source, name: name, inputs: inputs.values(for: source, on: session.console), reset: resetInput)
            file.progress = { session.progress(printable($0)) }
            return .file(file)
        }
        let name = subject ?? name ?? ""
        guard imports.files.isEmpty else { throw ValidationError("-f needs the first compose file as the argument") }
        guard imports.importMap.isEmpty else {
            throw CommandFailure(
                .usage, "--import-map needs a file; the file that \(name) keeps has its imports with it")
        }
        let known: [String]
        do {
            known = Array(try await session.cluster.specification(of: name).inputs.keys)
        } catch {
            // A missing file is a mistake of usage, and scripts rely on that exit code.
            guard subject != nil, let failure = CommandFailure(known: error), failure.status == .failed else {
                throw error
            }
            let hint = SourceFile.isComposeFolder(name) ? "; write ./\(name) for the folder" : ""
            throw CommandFailure(.usage, "there is no file \(name), and \(failure.text)\(hint)")
        }
        // megam launch takes the same word as the folder.
        if subject != nil, SourceFile.isComposeFolder(name) {
            session.warn([
                "using the file that the assembly \(name) keeps, not the folder \(name); write ./\(name) for the folder, or --name \(name) for the kept file"
            ])
        }
        var given = GivenInputs(
            name: name, inputs: try inputs.values(for: known, on: session.console), reset: resetInput)
        given.progress = { session.progress(printable($0)) }
        return .inputs(given)
    }
}

struct UpdateCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "update", abstract: "Roll out an assembly's changed file, or new inputs.",
        usage: """
            megam update <file> [<options>]
            megam update <name> --input <name=value> [<options>]
            megam update --cancel <name> [<options>]
            """,
        discussion: """
            Inputs that were given earlier keep their values. If nothing has changed, nothing is written, and --wait \
            follows the update under way. If new runs do not become healthy in time, the engine rolls back, and --wait \
            ends with 3.

            With a name, the file that the assembly keeps is read again, and the changes of megam scale and megam \
            policy stay. If a file has the same name, give only --name.

            \(CommandStatus.help)
            """)

    @OptionGroup var next: UpdateSource

    @Flag(help: "Cancel the update under way. Give the assembly's name in place of the file.")
    var cancel = false

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var global: GlobalOptions

    func validate() throws {
        guard cancel else { return }
        guard Names.complaint(about: next.subject ?? "") == nil, next.name == nil, next.inputs.isEmpty,
            next.resetInput.isEmpty
        else { throw ValidationError("--cancel takes only the assembly's name: megam update --cancel NAME") }
    }

    func run(in session: Session) async throws {
        if cancel { return try await session.finish(session.cluster.cancelUpdate(next.subject ?? ""), waiting) }
        let revised =
            switch try await next.open(in: session) {
            case .file(let file): try await session.cluster.update(file) { session.warn([$0]) }
            case .inputs(let inputs): try await session.cluster.update(inputs) { session.warn([$0]) }
            }
        try await session.finish(revised, waiting)
    }
}

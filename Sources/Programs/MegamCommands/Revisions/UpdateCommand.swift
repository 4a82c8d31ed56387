import ArgumentParser
import ClusterAccess
import LaunchModel
import Operations

/// A file that stands for the next revision of its assembly.
struct UpdateSource: ParsableArguments {
    @OptionGroup var source: AssemblySource

    @Option(
        help: ArgumentHelp(
            "An input that returns to the file's default; may be given several times.", valueName: "name"))
    var resetInput: [String] = []

    func open() throws -> GivenFile { try source.open(resetting: resetInput) }
}

struct UpdateCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "update", abstract: "Roll an assembly over to its changed file.",
        usage: "megam update <file> [<options>]\nmegam update --cancel <name> [<options>]",
        discussion: """
            Inputs that were given earlier keep their values. If nothing has changed, nothing is written, and --wait \
            follows the update under way. If new runs do not become healthy in time, the engine goes back, and --wait \
            ends with 3.

            \(CommandStatus.help)
            """)

    @OptionGroup var next: UpdateSource

    @Flag(help: "Call off the update under way. Give the assembly's name in place of the file.")
    var cancel = false

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var global: GlobalOptions

    func validate() throws {
        guard cancel else { return }
        let source = next.source
        guard Names.complaint(about: source.file) == nil, source.name == nil, source.inputs.isEmpty,
            next.resetInput.isEmpty
        else { throw ValidationError("--cancel takes only the assembly's name: megam update --cancel NAME") }
    }

    func run(in session: Session) async throws {
        if cancel { return try await session.finish(session.cluster.cancelUpdate(next.source.file), waiting) }
        let revised = try await session.cluster.update(next.open()) { session.warn([$0]) }
        try await session.finish(revised, waiting)
    }
}

import ArgumentParser
import Operations

struct RestartCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "restart", abstract: "Replace the runs of an assembly or a component, a few at a time.",
        discussion: """
            It writes a new revision that changes nothing else, and follows the rules of an update. The new runs read \
            their secrets again. Jobs do not run again.

            \(CommandStatus.help)
            """)

    @Argument(help: "An assembly, or one of its components, as shop.web (default: the project in this folder).")
    var name: String?

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var global: GlobalOptions

    func validate() throws { try ProjectFolder.validate(given: name) }

    func run(in session: Session) async throws {
        let name = try await session.subject(named: self.name, announcing: true)
        let parts = name.split(separator: ".", omittingEmptySubsequences: false).map(String.init)
        guard parts.count <= 2 else {
            throw CommandFailure(.usage, "\"\(name)\" is not ASSEMBLY or ASSEMBLY.COMPONENT")
        }
        try await session.finish(session.cluster.restart(parts[0], components: Array(parts.dropFirst())), waiting)
    }
}

import ArgumentParser
import Operations

struct PsCommand: StoreCommand {
    static let configuration = command("ps", "List an assembly's instances; outside a project, list the assemblies.")

    @Argument(help: "The assembly (default: that of the project in this folder).")
    var name: String?

    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws {
        guard name != nil || ProjectFolder.exists else { return try await ListCommand.list(in: session) }
        let detail = try await session.showProject(named: name)
        try session.print(detail.instances) { detail.instancesText(within: session.console.width) }
    }
}

import ArgumentParser

struct DeployCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "deploy", abstract: "Launch or update the project in a folder, wait, and print its address.",
        discussion: """
            A project has a compose file, a file in megam's own form, a TOSCA template, or only a Dockerfile. \
            The values of megam env and the counts of megam scale override the file. A variable that the project \
            lacks keeps its last value.

            With a repository's URL, the cluster fetches the project itself, and deploys each later push. \
            megam git shows and changes that.

            The cluster carries the deployment out, so Ctrl-C ends only the wait. megam deployments shows it later.

            \(CommandStatus.help)
            """)

    @OptionGroup var options: DeployOptions
    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws { try await options.deploy(in: session) }
}

/// The name that users of Docker Compose type.
struct UpCommand: StoreCommand {
    static let configuration = command("up", "The same as megam deploy.")

    @OptionGroup var options: DeployOptions
    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws { try await options.deploy(in: session) }
}

import ArgumentParser
import LaunchModel
import Operations

struct LaunchCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "launch", abstract: "Launch an assembly from its file.",
        discussion: """
            The file is checked whole before anything is stored. \
            --wait ends with 0 when every instance runs, with 3 and the reason when the assembly ends in an error \
            state, and with 4 when it takes too long; the assembly stays in either case.

            \(CommandStatus.help)
            """)

    @OptionGroup var source: AssemblySource

    @Option(help: "The organisation that it belongs to (default: \"default\", or else your only one).")
    var organisation: String?

    @Flag(help: "Give each component, or TOSCA Compute node, a machine of its own from a pool.")
    var ownMachines = false

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var global: GlobalOptions

    func validate() throws {
        if let complaint = organisation.flatMap(Names.complaint(about:)) {
            throw ValidationError("--organisation: \(complaint)")
        }
    }

    func run(in session: Session) async throws {
        var file = try source.open(on: session.console)
        file.hasOwnMachines = ownMachines
        file.progress = { session.progress(printable($0)) }
        let launched = try await session.cluster.launch(file, organisation: organisation) {
            session.warn([$0])
        }
        await session.announce(
            "launched \(launched.name) (\(Words.count(launched.instances.count, "instance")))\n",
            warnings: launched.warnings)
        if waiting.wait {
            try await AssemblyWait(
                session: session, name: launched.name, launch: launched.launch, goal: .running(generation: 1)
            )
            .run(after: launched.launch, limit: waiting.waitTimeout)
        }
        for line in Words.addresses(launched.addresses) { session.progress(line) }
        session.conclude(launched)
    }
}

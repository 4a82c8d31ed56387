import ArgumentParser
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
    @OptionGroup var waiting: WaitOptions
    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws {
        let loaded = try source.load()
        session.warn(loaded.warnings)
        let launched = try await session.store.launch(loaded.specification) { try await loaded.prepare(in: session) }
        await session.announce(
            "launched \(launched.name) (\(Words.count(launched.instances.count, "instance")))\n",
            warnings: launched.warnings)
        if waiting.wait {
            try await AssemblyWait(
                session: session, name: launched.name, launch: launched.launch, goal: .running(generation: 1)
            )
            .run(after: launched.launch, limit: waiting.waitTimeout)
        }
        session.conclude(launched)
    }
}

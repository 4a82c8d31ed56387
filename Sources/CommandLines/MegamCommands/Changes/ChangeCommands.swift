import ArgumentParser
import LaunchModel
import Operations

struct StopCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "stop", abstract: "Stop an assembly; it keeps its nodes, its logs and its name.",
        discussion: CommandStatus.help)

    @Argument(help: "The assembly (default: that of the project in this folder).")
    var name: String?

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var global: GlobalOptions

    func validate() throws { try ProjectFolder.validate(given: name) }

    func run(in session: Session) async throws {
        let name = try await session.assembly(named: self.name, announcing: true)
        let change = try await session.cluster.stop(name)
        try await session.finish(
            change, change.formerState == .stopped ? nil : .stopped, waiting, said: "stopping \(name)\n")
    }
}

struct StartCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "start", abstract: "Start a stopped assembly, or try again what has failed.",
        discussion: """
            Running instances are left alone; to restart them, stop the assembly first. Completed instances stay \
            completed, unless --again names their component.

            \(CommandStatus.help)
            """)

    @Argument(help: "The assembly (default: that of the project in this folder).")
    var name: String?

    @Option(
        help: ArgumentHelp(
            "A component whose completed instances are to run once more; may be given several times.",
            valueName: "component"))
    var again: [String] = []

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var global: GlobalOptions

    func validate() throws { try ProjectFolder.validate(given: name) }

    func run(in session: Session) async throws {
        let name = try await session.assembly(named: self.name, announcing: true)
        let change = try await session.cluster.start(name, again: again)
        try await session.finish(
            change, .running(generation: change.wanted.generation), waiting, said: announcement(of: change))
    }

    private func announcement(of change: WantedChange) -> String {
        let name = change.name
        guard again.isEmpty, change.formerWanted == .running else { return "starting \(name)\n" }
        let restart = "to restart it: megam stop \(name) --wait && megam start \(name)\n"
        return change.formerState == .running
            ? "\(name) is running already, so nothing is restarted; \(restart)"
            : "starting the instances of \(name) that are not running; the others are left alone\n"
    }
}

struct DestroyCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "destroy", abstract: "Stop an assembly and forget it.",
        discussion: """
            Its working directories and logs are deleted on every node that has or had any of it; a node that is lost does so \
            when it is back. --wait ends when nothing of it is left on the others, and its name is free. Its volumes \
            stay unless --volumes is given, and a later launch of the same name finds them.

            \(CommandStatus.help)
            """)

    @Argument(help: "The assembly.")
    var name: String

    @Flag(help: "Also delete its volumes, and its keys and queues under /app/NAME/.")
    var volumes = false

    @Flag(help: "Also if other assemblies still bind it.")
    var evenIfUsed = false

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws {
        let change = try await session.cluster.destroy(name, withVolumes: volumes, evenIfUsed: evenIfUsed)
        let fates = (change.volumes ?? []).map {
            $0.state == .deleting
                ? "deleting volume \($0.directory) on \($0.node)\n"
                : "leaving volume \($0.directory) on \($0.node); megam volumes rm deletes it\n"
        }
        try await session.finish(change, .gone, waiting, said: "destroying \(name)\n" + fates.joined())
    }
}

extension Session {
    /// - Parameter goal: what `--wait` waits for; nil: it is there already.
    fileprivate func finish(
        _ change: WantedChange, _ goal: AssemblyWait.Goal?, _ waiting: WaitOptions, said text: String
    ) async throws {
        await announce(text)
        if waiting.wait, let goal {
            try await AssemblyWait(
                session: self, name: change.name, launch: change.launch, goal: goal,
                awaitsNextCheck: change.formerState != .stopped
            )
            .run(after: change.position, limit: waiting.waitTimeout)
        }
        conclude(change)
    }
}

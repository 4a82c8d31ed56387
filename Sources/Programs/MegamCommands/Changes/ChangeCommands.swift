import ArgumentParser
import AssemblyFile
import LaunchModel

struct StopCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "stop", abstract: "Stop an assembly; it keeps its places, its logs and its name.",
        discussion: CommandStatus.help)

    @Argument(help: "The assembly.")
    var name: String

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws {
        let changed = try await session.store.change(name) { wanted in
            try refuseDestroyed(wanted, name)
            return wanted.state == .stopped ? nil : wanted.changed(to: .stopped)
        }
        let isStopped = changed.state?.state == .stopped && changed.state?.launch == changed.launch
        try await session.finish(
            name, changed, isStopped ? nil : .stopped, waiting, said: "stopping \(name)")
    }
}

struct StartCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "start", abstract: "Start a stopped assembly, or try again what has failed.",
        discussion: """
            What has completed stays completed: --again runs it once more.

            \(CommandStatus.help)
            """)

    @Argument(help: "The assembly.")
    var name: String

    @Option(
        help: ArgumentHelp(
            "A component whose completed instances are to run once more; may be given several times.",
            valueName: "component"))
    var again: [String] = []

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws {
        try await checkComponents(session)
        let changed = try await session.store.change(name) { wanted in
            try refuseDestroyed(wanted, name)
            var new = wanted.changed(to: .running)
            new.generation += 1
            for component in again {
                new.again = (new.again ?? [:]).merging([component: new.generation]) { _, new in new }
            }
            return new
        }
        try await session.finish(
            name, changed, .running(generation: changed.wanted.generation), waiting, said: "starting \(name)")
    }

    private func checkComponents(_ session: Session) async throws {
        guard !again.isEmpty else { return }
        let inventory = try await session.store.inventory([.key(Keys.specification(name))])
        guard let specification = inventory.specifications[name]?.value else {
            throw try await session.store.notFound(name)
        }
        let names = specification.components.map(\.name)
        for component in again where !names.contains(component) {
            let near = Spelling.nearest(to: component, among: names).map { "did you mean \($0)?" }
            throw CommandFailure(
                .failed,
                "\(name) has no component \"\(component)\"; \(near ?? "it has \(names.joined(separator: ", "))")")
        }
    }
}

struct DestroyCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "destroy", abstract: "Stop an assembly and forget it.",
        discussion: """
            Its working directories and logs are deleted on every node that has or had any of it; a node that is lost does so \
            when it is back. --wait ends when nothing of it is left on the others, and its name is free.

            \(CommandStatus.help)
            """)

    @Argument(help: "The assembly.")
    var name: String

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws {
        let changed = try await session.store.change(name) { wanted in
            wanted.state == .destroyed ? nil : wanted.changed(to: .destroyed)
        }
        try await session.finish(name, changed, .gone, waiting, said: "destroying \(name)")
    }
}

extension Wanted {
    fileprivate func changed(to state: State) -> Wanted {
        var new = self
        new.state = state
        return new
    }
}

private func refuseDestroyed(_ wanted: Wanted, _ name: String) throws {
    if wanted.state == .destroyed {
        throw CommandFailure(.failed, "\(name) is being destroyed; launch it anew when it is gone")
    }
}

extension Session {
    /// - Parameter goal: what `--wait` waits for; nil: it is there already.
    fileprivate func finish(
        _ name: String, _ changed: LaunchStore.Changed, _ goal: AssemblyWait.Goal?, _ waiting: WaitOptions,
        said text: String
    ) async throws {
        if format == .table { tell { try console.write("\(text)\n") } }
        await store.warnWithoutEngine()
        if waiting.wait, let goal {
            try await AssemblyWait(session: self, name: name, launch: changed.launch, goal: goal)
                .run(after: changed.revision, limit: waiting.waitTimeout)
        }
        if format != .table {
            tell { try print(ChangeDocument(name: name, launch: changed.launch, wanted: changed.wanted)) { "" } }
        }
    }
}

/// The JSON or YAML output of stop, start and destroy.
private struct ChangeDocument: Encodable {
    var name: String
    var launch: Int64
    var wanted: Wanted
}

import ArgumentParser
import LaunchModel
import Operations
import Synchronization

struct LogsCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "logs", abstract: "Show what components wrote, in the order of time.",
        discussion: """
            The lines are asked of the agents that have them. Lines that begin with "-- " are the agents' own. \
            With several instances each line begins with its component and index. With -o json each is an object. \
            A line of more than 1 MiB comes in pieces. Lines from before an update are included, for as long as \
            their nodes keep them.

            With -f it goes on through restarts of components and agents, and follows instances to other nodes, \
            until the assembly is gone. Without, an agent that cannot be asked makes the exit code 1.

            \(CommandStatus.help)
            """)

    @Argument(help: "An assembly, one of its components, or one instance (default: the project in this folder).")
    var name: String?

    @Flag(name: [.short, .long], help: "Go on with new lines.")
    var follow = false

    @Option(help: "Only the last so many lines of each instance.")
    var tail: Int64?

    @Option(
        help: ArgumentHelp(
            "Only lines from this time on, such as 10m, yesterday or 2030-11-29T08:00Z.", valueName: "time"),
        transform: { Timestamp(milliseconds: try timeSpan($0).lowerBound) })
    var since: Timestamp?

    @Flag(name: [.short, .long], help: "Begin each line with its time in UTC.")
    var timestamps = false

    @OptionGroup var global: GlobalOptions

    func validate() throws {
        if let tail, tail < 1 { throw ValidationError("--tail must be at least 1") }
        try ProjectFolder.validate(given: name)
    }

    func run(in session: Session) async throws {
        let name = try await session.subject(named: self.name)
        do { try await print(name, in: session) } catch { throw await session.pointingToSearch(error, subject: name) }
    }

    private func print(_ name: String, in session: Session) async throws {
        let printer = Mutex<LogPrinter?>(nil)
        try await session.cluster.logs(
            of: name, tail: tail, since: since, follow: follow, connectTimeout: min(session.timeout, .seconds(5))
        ) { [follow, timestamps] news in
            switch news {
            case .sources(let sources):
                printer.withLock { $0 = $0 ?? LogPrinter(session, sources, showsTimes: timestamps) }
            case .lines(let batch): try printer.withLock { try $0?.print(batch) }
            case .notice(let text): session.console.complain(text)
            case .caughtUp(let isWhole):
                if isWhole || follow { return }
                throw CommandFailure(.failed, "these are not all lines of \(name): not every agent could be asked")
            }
        }
    }
}

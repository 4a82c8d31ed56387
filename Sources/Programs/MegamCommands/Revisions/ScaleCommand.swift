import ArgumentParser
import Operations

struct ScaleCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "scale", abstract: "Change how many instances of components run.",
        discussion: "It writes a new revision. The next update takes the file's counts again.\n\n\(CommandStatus.help)")

    @Argument(help: "The assembly.")
    var name: String

    @Argument(help: ArgumentHelp("Such as web=3 or worker=0; one or several.", valueName: "component=count"))
    var counts: [String]

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws {
        var wanted: [String: Int] = [:]
        for text in counts {
            let parts = text.split(separator: "=", omittingEmptySubsequences: false)
            guard parts.count == 2, let count = Int(parts[1]) else {
                throw CommandFailure(.usage, "\"\(text)\" is not COMPONENT=COUNT, such as web=3")
            }
            guard wanted.updateValue(count, forKey: String(parts[0])) == nil else {
                throw CommandFailure(.usage, "the count of \(parts[0]) is given twice")
            }
        }
        try await session.finish(session.cluster.scale(name, to: wanted), waiting)
    }
}

import ArgumentParser
import Operations

struct ScaleCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "scale", abstract: "Change how many instances of components run.",
        discussion:
            "It writes a new revision. megam deploy keeps the counts, and megam update FILE does not.\n\n\(CommandStatus.help)"
    )

    @Argument(
        help: ArgumentHelp(
            "The assembly (default: that of the project in this folder), and counts such as web=3 or worker=0.",
            valueName: "[name] component=count"))
    var words: [String]

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var global: GlobalOptions

    private var name: String? { words.first.flatMap { $0.contains("=") ? nil : $0 } }
    private var counts: ArraySlice<String> { words.dropFirst(name == nil ? 0 : 1) }

    func validate() throws {
        try ProjectFolder.validate(given: name)
        if counts.isEmpty { throw ValidationError("give a count, such as web=3") }
    }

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
        let name = try await session.assembly(named: self.name, announcing: true)
        try await session.finish(session.cluster.scale(name, to: wanted), waiting)
    }
}

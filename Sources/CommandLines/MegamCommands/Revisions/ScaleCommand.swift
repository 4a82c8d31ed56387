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

    func validate() throws {
        let request = try ScaleWords(words)
        try ProjectFolder.validate(given: request.assembly)
        if request.counts.isEmpty { throw ValidationError("give a count, such as web=3") }
    }

    func run(in session: Session) async throws {
        let request = try ScaleWords(words)
        let name = try await session.assembly(named: request.assembly, announcing: true)
        try await session.finish(session.cluster.scale(name, to: request.counts), waiting)
    }
}

/// The arguments of `megam scale`. A component may have its full name, as in `shop.web=3`.
struct ScaleWords {
    private(set) var assembly: String?
    private(set) var counts: [String: Int] = [:]

    init(_ words: [String]) throws {
        assembly = words.first.flatMap { $0.contains("=") ? nil : $0 }
        for text in words.dropFirst(assembly == nil ? 0 : 1) {
            let parts = text.split(separator: "=", omittingEmptySubsequences: false)
            let names: [String] = parts[0].split(separator: ".", omittingEmptySubsequences: false).map(String.init)
            guard parts.count == 2, let count = Int(parts[1]), names.count <= 2, let component = names.last else {
                throw ValidationError("\"\(printable(text))\" is not COMPONENT=COUNT, such as web=3")
            }
            if names.count == 2 {
                if let assembly, assembly != names[0] {
                    throw ValidationError(
                        "\(printable(text)) is not a count of \(printable(assembly)); scale one assembly at a time")
                }
                assembly = names[0]
            }
            guard counts.updateValue(count, forKey: component) == nil else {
                throw ValidationError("the count of \(printable(component)) is given twice")
            }
        }
    }
}

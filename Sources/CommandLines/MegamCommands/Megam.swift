import ArgumentParser
import AssemblyFile
import StoreFlags

/// The command line's root: what all commands share.
struct Megam: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "megam",
        abstract: "Deploys applications on a gulp cluster, and manages them.",
        discussion: """
            A day with it:
              cd hello; megam deploy
              megam status; megam ps; megam logs -f; megam open
              megam env set LOG=debug; megam deploy --plan; megam deployments
              megam why hello; megam rollback hello --wait
              megam destroy hello --wait

            \(CommandStatus.help)
            """,
        version: "megam \(MegamCommands.version)",
        subcommands: CommandTopic.all.flatMap { $0.commands })

    @OptionGroup var global: GlobalOptions

    /// Returns the arguments before `--` that are neither flags nor the values of global flags.
    ///
    /// - Parameter others: further flags that have a value.
    static func words(in arguments: [String], skippingValuesOf others: [String] = []) -> [String] {
        var words: [String] = []
        var rest = arguments[...]
        while let word = rest.popFirst(), word != "--" {
            if !word.hasPrefix("-") {
                words.append(word)
            } else if GlobalOptions.withValues.contains(word) || others.contains(word) {
                _ = rest.popFirst()
            }
        }
        return words
    }

    /// Throws for an unknown command. The parser would only call the word unexpected or, after `help`, ignore it.
    static func checkCommand(_ arguments: [String]) throws {
        // These may follow a group whose default command takes them, as in `megam env --name shop`.
        var words = words(in: arguments, skippingValuesOf: ["--name", "--organisation", "--email"])
        if words.first == "help" { words.removeFirst() }
        let hasToken: Bool = arguments.contains { $0 == "--token" || $0.hasPrefix("--token=") }
        if hasToken, ["deploy", "up", "git"].contains(words.first ?? "") {
            throw CommandFailure(
                .usage, "there is no --token, because other users can read arguments; \(RepositoryOptions.tokenAdvice)")
        }
        var command: any ParsableCommand.Type = Megam.self
        var path = "megam"
        for (position, word) in words.enumerated() {
            let commands = command.configuration.subcommands
            if commands.isEmpty { return }
            let names = commands.compactMap { $0.configuration.commandName }
            guard let index = names.firstIndex(of: word) else {
                // Its default command takes an assembly's name.
                if command is DeploymentsCommand.Type { return }
                // Its default command takes a preview's key.
                if command is PreviewCommand.Type, !PreviewCommand.mistakenCommands.contains(word) { return }
                let hint: String? =
                    CommandHints.advice(for: Array(words[...position]))
                    ?? Spelling.nearest(to: word, among: names).map { "did you mean \($0)?" }
                throw CommandFailure(
                    .usage,
                    "there is no command \"\(path) \(word)\"; \(hint ?? "there are \(names.joined(separator: ", "))") "
                        + "(see megam --help)")
            }
            command = commands[index]
            path += " \(word)"
        }
    }
}

/// Flags that every command has, before or after its name.
struct GlobalOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Members of the store, host:port or URLs with commas between (default: $MEGAM_ENDPOINTS, else the gateway of megam login, else 127.0.0.1:2379).",
            discussion: ShortHelp.storeFlagsHint, valueName: "host:port,…"))
    var endpoints: String?

    @Option(
        name: [.customShort("o"), .customLong("output")],
        help: ArgumentHelp("table for people; json and yaml are documents for programs.", valueName: "output"))
    private var format: OutputFormat = .table

    @Flag(help: "The same as -o json.")
    private var json = false

    var output: OutputFormat { json ? .json : format }

    @Option(help: "How long to wait for the store or the gateway (default: 10s).", transform: duration)
    var timeout: Duration = .seconds(10)

    @OptionGroup(title: "TLS and logins of the store", visibility: ShortHelp.storeFlagVisibility)
    var store: StoreFlags<StoreFlagSpelling>

    /// The flags whose value may be the next argument.
    static let withValues = ["--endpoints", "-o", "--output", "--timeout"] + StoreFlags<StoreFlagSpelling>.withValues

    /// Refuses the store's flags in a command that goes to a gateway, where they would not do what they say.
    func requireNoStoreFlags() throws {
        guard let flag = store.firstGiven else { return }
        throw CommandFailure(
            .usage, "\(flag) is for the store, but this command goes to a gateway; remove it, or use --endpoints")
    }
}

/// How results are written.
enum OutputFormat: String, ExpressibleByArgument, CaseIterable, Sendable { case table, json, yaml }

/// `--wait` and its limit.
struct WaitOptions: ParsableArguments {
    @Flag(help: "Wait until it is done, and show what happens meanwhile.")
    var wait = false

    @Option(help: "How long --wait waits (default: 5m).", transform: duration)
    var waitTimeout: Duration = .seconds(300)
}

/// A flag's duration.
@Sendable func duration(_ text: String) throws -> Duration {
    let milliseconds: Int64
    do { milliseconds = try Quantity.duration(text) } catch { throw ValidationError(error.description) }
    guard milliseconds > 0 else { throw ValidationError("it must be more than nothing") }
    return .milliseconds(milliseconds)
}

import ArgumentParser

/// Shortens the argument parser's help. `--help-hidden` shows the whole of it.
enum ShortHelp {
    /// True only while help is written. Flags that were always hidden would also be missing from the completion
    /// scripts, and from the suggestions for a mistyped flag.
    private static let hidesStoreFlags = TaskLocal<Bool>(wrappedValue: false)

    static var storeFlagVisibility: ArgumentVisibility { hidesStoreFlags.get() ? .hidden : .default }

    /// Returns the help, the version or the completion script for the request that the parser has thrown.
    static func text(for request: any Error, arguments: [String]) -> String {
        let isForShell = arguments.contains { $0.hasPrefix("--generate-completion-script") }
        return hidesStoreFlags.withValue(!isForShell) { () -> String in
            let text = Megam.fullMessage(for: request)
            // The request's type is private to the parser, so only its text shows whose help it asks for.
            return text == Megam.helpMessage() ? overview : text
        }
    }

    /// Replaces the parser's help for `megam` itself, which puts flags first and takes two lines for most commands.
    private static var overview: String {
        """
        \(Megam.configuration.abstract)

        Usage: megam COMMAND [OPTIONS], such as megam deploy in a project's folder

        \(CommandTopic.all.map(section).joined(separator: "\n\n"))

        Options:
        \(line("-o, --output FORMAT", "table, json or yaml; --json is -o json"))
        \(line("--endpoints HOST:PORT,…", "Use this store instead of your login's gateway"))
        \(line("--timeout DURATION", "How long to wait for an answer (default: 10s)"))
        \(line("--version", "Show the version"))

        megam COMMAND --help shows a command's flags and the exit codes.
        \(storeFlagsHint)
        """
    }

    static let storeFlagsHint = "--help-hidden also lists the store's flags for TLS and logins."

    private static func section(for topic: CommandTopic) -> String {
        let rows = topic.rows.map { row -> String in
            let names: [String] = row.commands.compactMap { $0.configuration.commandName }
            return line(names.joined(separator: ", "), row.summary)
        }
        return "\(topic.title):\n" + rows.joined(separator: "\n")
    }

    private static func line(_ label: String, _ summary: String) -> String {
        let labelColumns = 27
        let gap = String(repeating: " ", count: max(2, labelColumns - label.count))
        return "  \(label)\(gap)\(summary)"
    }
}

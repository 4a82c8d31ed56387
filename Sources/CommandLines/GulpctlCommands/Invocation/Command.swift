import EtcdClient

/// A subcommand with its help, flags and action, or a group of subcommands, such as `lease`.
struct Command: Sendable {
    /// With the group's name before it: `lease grant`.
    let name: String
    let summary: String
    /// The arguments, as in `KEY [RANGE_END]`.
    let arguments: String
    let details: String
    let flags: [CommandFlag]
    /// A group's commands. They take the group's flags too.
    let subcommands: [Command]
    /// The possible arguments, for shells to complete; empty: anything.
    let words: [String]
    let run: @Sendable (Invocation) async throws -> Void

    init(
        name: String, summary: String, arguments: String, details: String = "", flags: [CommandFlag],
        subcommands: [Command] = [], words: [String] = [],
        run: @escaping @Sendable (Invocation) async throws -> Void = { _ in }
    ) {
        self.name = name
        self.summary = summary
        self.arguments = arguments
        self.details = details
        self.flags = flags
        self.subcommands = subcommands
        self.words = words
        self.run = run
    }

    /// The last word of the name.
    var word: Substring { name.split(separator: " ").last ?? "" }

    static func group(_ name: String, _ summary: String, flags: [CommandFlag] = [], _ subcommands: [Command])
        -> Command
    {
        Command(name: name, summary: summary, arguments: "COMMAND", flags: flags, subcommands: subcommands)
    }
}

/// A command line that has been read, and the world in which it runs.
struct Invocation: Sendable {
    typealias Connect = @Sendable (GlobalOptions, any Console) throws -> any EtcdConnection

    let flags: ParsedFlags
    let options: GlobalOptions
    let environment: [String: String]
    let console: any Console
    let connect: Connect

    init(
        flags: ParsedFlags, options: GlobalOptions, environment: [String: String], console: any Console,
        connect: @escaping Connect
    ) {
        self.flags = flags
        self.options = options
        self.environment = environment
        self.console = console
        self.connect = connect
    }

    /// The format asked for and a connection to the endpoints. Called when the command's own arguments have
    /// been found good, as their errors come first.
    func open() throws -> (any OutputFormat, any EtcdConnection) {
        let format = try options.outputFormat()
        return (format, try connect(options, console))
    }

    /// An environment variable of gulpctl's, or the one of etcdctl's that it stands for.
    func variable(_ name: String) -> String? {
        let value = environment["GULPCTL_" + name] ?? environment["ETCDCTL_" + name]
        return value == "" ? nil : value
    }

    /// The argument at `index` as text.
    func argument(_ index: Int) -> String { String(decoding: flags.arguments[index], as: UTF8.self) }
}

import Foundation
import Release

/// `gulpctl`: the command line for an etcd-compatible store, call for call what etcdctl 3.5 is.
///
/// ```
///   argv ─▶ FlagParser ─▶ Command ─▶ request ─▶ EtcdConnection ─▶ response ─▶ OutputFormat ─▶ stdout
///                          │                    (ClusterConnection: the library's EtcdClient)
///                          ├── watch: WatchSession (one stream, resumed when it is lost)
///                          ├── lock, elect: LeasedHold (a lease of their own, until a signal)
///                          ├── make-mirror: Mirror; check perf, check datascale: WriteLoad
///                          └── check data: no connection; a stopped member's files (Storage)
/// ```
///
/// For the same arguments, environment and answers of the server, standard output, the last `Error:` line and the exit
/// status are those of etcdctl 3.5.1. The log lines on standard error and the help texts are our own. etcdctl's bugs
/// are not copied: it crashes on a transaction that compares leases, hangs in `lease list` without a server, reports
/// success for an unknown command or unwritable output, and refuses a flag whose variable is set.
///
/// Every command turns flags into a request in a pure function and an answer into bytes in another;
/// in between stands `EtcdConnection`, which tests replace.
///
/// A new command goes into the list `commands`. The folders:
///
/// - `Flags/` parses arguments with the syntax and the error texts of Go's pflag. They stay bytes, because keys need not be UTF-8.
/// - `Invocation/` is the frame in which a command runs: global flags, help, the connection, child processes and signals.
/// - `Output/` has the formats, each a pure function from a response to the bytes that etcdctl prints, and the exit statuses.
/// - `Commands/`, `Logins/`, `Trust/`, `Discovery/`, `Snapshots/` and `Checks/` have the commands. `check data` is why gulpctl links RocksDB.
package enum Gulpctl {
    /// The version that `gulpctl version` prints.
    static let version = Release.version

    /// Runs one command line against real servers and the process's own input and output.
    ///
    /// - Parameters:
    ///   - arguments: everything after the program's name, byte for byte: keys need not be UTF-8.
    ///   - environment: the process's variables.
    /// - Returns: the status to exit with.
    package static func run(arguments: [[UInt8]], environment: [String: String]) async -> Int32 {
        await run(arguments, environment, StandardConsole()) { options, console in
            try ClusterConnection(options, console: console)
        }
    }

    static func run(
        _ arguments: [[UInt8]], _ environment: [String: String], _ console: any Console,
        connect: @escaping Invocation.Connect
    ) async -> Int32 {
        do {
            try await dispatch(arguments, environment, console, connect)
            return ExitStatus.success.rawValue
        } catch let failure as UsageFailure {
            console.writeError("Error: \(failure.text)\nRun '\(failure.help)' for usage.\n")
            return ExitStatus.error.rawValue
        } catch is SilentFailure {
            return ExitStatus.error.rawValue
        } catch let failure as ChildFailure {
            console.writeError("Error: \(failure.text)\n")
            return failure.status
        } catch {
            let failure = CommandFailure(error)
            console.writeError("Error: \(failure.text)\n")
            return failure.status.rawValue
        }
    }

    static let commands = [
        GetCommand.command, PutCommand.command, DeleteCommand.command, TransactionCommand.command,
        WatchCommand.command, LeaseCommands.command, LockCommand.command, ElectCommand.command,
        MemberCommands.command, EndpointCommands.command, CompactionCommand.command, DefragmentCommand.command,
        AlarmCommands.command, MoveLeaderCommand.command, MirrorCommand.command, CheckCommands.command,
        AuthCommands.command, UserCommands.command, UserRoleCommands.command,
        JoinURLCommand.command, CredentialsCommands.command, AuthorityCommands.command, SealingKeyCommands.command,
        SecureCommand.command,
        DiscoveryCommands.command, SnapshotCommands.command, CompletionCommand.command, VersionCommand.command,
    ]

    /// These must not wait for this machine's credentials.
    private static let commandsWithoutStore = [
        "discovery new", "discovery show", "version", "completion", "check data", "snapshot restore", "snapshot status",
        "snapshot import",
    ]

    private static func dispatch(
        _ arguments: [[UInt8]], _ environment: [String: String], _ console: any Console,
        _ connect: @escaping Invocation.Connect
    ) async throws {
        if arguments.first == Array(CompletionCommand.question.utf8) {
            let words = arguments.dropFirst().map { String(decoding: $0, as: UTF8.self) }
            return console.write(CommandLineCompletion.answer(to: words, commands))
        }
        var rest = arguments
        guard let name = takeWord(from: &rest, GlobalOptions.flags) else {
            _ = try parse(arguments, GlobalOptions.flags, of: "gulpctl")
            return console.write(Help.overview(commands))
        }
        if name == "help" { return console.write(try help(on: rest)) }
        var command = try command(named: name)
        if !command.subcommands.isEmpty {
            let flags = command.flags + GlobalOptions.flags
            let word = takeWord(from: &rest, flags)
            guard let word, let found = self.command(named: word, in: command.subcommands) else {
                _ = try parse(rest, flags, of: "gulpctl \(command.name)")
                if let word { throw unknown(word, of: "gulpctl \(command.name)") }
                // As etcdctl does: a group alone is a question for help.
                return console.write(Help.text(of: command))
            }
            command = found
        }
        let flags = try parse(rest, command.flags + GlobalOptions.flags, of: "gulpctl \(command.name)")
        if flags.bool("help") { return console.write(Help.text(of: command)) }
        var options = try GlobalOptions(flags, environment)
        if !commandsWithoutStore.contains(command.name) { await options.findLocalStore() }
        try await command.run(
            Invocation(
                flags: flags, options: options, environment: environment, console: console, connect: connect))
    }

    private static func parse(
        _ arguments: [[UInt8]], _ flags: [CommandFlag], of command: String
    ) throws(UsageFailure) -> ParsedFlags {
        do { return try FlagParser(flags).parse(arguments) } catch {
            throw UsageFailure(text: error.text, help: "\(command) --help")
        }
    }

    private static func help(on topic: [[UInt8]]) throws(UsageFailure) -> String {
        var rest = topic
        guard let first = takeWord(from: &rest, GlobalOptions.flags) else { return Help.overview(commands) }
        let command = try command(named: first)
        guard !command.subcommands.isEmpty, let second = takeWord(from: &rest, GlobalOptions.flags) else {
            return Help.text(of: command)
        }
        guard let subcommand = self.command(named: second, in: command.subcommands) else {
            throw unknown(second, of: "gulpctl \(command.name)")
        }
        return Help.text(of: subcommand)
    }

    private static func command(named name: String) throws(UsageFailure) -> Command {
        if let command = command(named: name, in: commands) { return command }
        throw unknown(name, of: "gulpctl")
    }

    private static func unknown(_ name: String, of parent: String) -> UsageFailure {
        UsageFailure(text: "unknown command \"\(name)\" for \"\(parent)\"", help: "\(parent) --help")
    }

    /// A command goes by its name or by any beginning of it that no other command shares.
    static func command(named name: String, in commands: [Command]) -> Command? {
        if let exact = commands.first(where: { $0.word == name }) { return exact }
        let candidates = commands.filter { $0.word.hasPrefix(name) }
        // `a` has meant `alarm` since before there was `auth`.
        if name == "a", let alarm = candidates.first(where: { $0.word == "alarm" }) { return alarm }
        // `s` has meant `snapshot` since before there was `secure`.
        if name == "s", let snapshot = candidates.first(where: { $0.word == "snapshot" }) { return snapshot }
        return candidates.count == 1 && !name.isEmpty ? candidates[0] : nil
    }

    /// Takes a command's name out: the first argument that is neither a flag nor a flag's value.
    /// A flag of a command before its name must carry its value after `=`, since which command's it is,
    /// and so whether it takes a value at all, is not known yet.
    static func takeWord(from arguments: inout [[UInt8]], _ flags: [CommandFlag]) -> String? {
        var index = 0
        while index < arguments.count {
            let argument = String(decoding: arguments[index], as: UTF8.self)
            guard argument.hasPrefix("-"), argument.count > 1 else {
                arguments.remove(at: index)
                return argument
            }
            if argument == "--" { return nil }
            index += GlobalOptions.takesNextArgument(argument, flags) ? 2 : 1
        }
        return nil
    }
}

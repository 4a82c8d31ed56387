import AgentClient
import ArgumentParser
import Foundation

struct ExecCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "exec", abstract: "Run a command inside a running instance.",
        discussion: """
              megam exec shop.web                      # a shell
              megam exec shop.db -- psql <dump.sql

            The command ends with the instance's run. \(ShellOptions.help)
            """)

    @OptionGroup var shell: ShellOptions
    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws { try await shell.run(isOneOff: false, in: session) }
}

struct RunCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "run", abstract: "Run a one-off command with a component's files, variables and secrets.",
        discussion: """
              megam run shop.web -- ./manage.py migrate

            It runs beside an instance, also one that has crashed or ended, and a container gets a fresh copy. \
            \(ShellOptions.help)
            """)

    @OptionGroup var shell: ShellOptions
    @OptionGroup var global: GlobalOptions

    func run(in session: Session) async throws { try await shell.run(isOneOff: true, in: session) }
}

/// The arguments and the work that `exec` and `run` share.
struct ShellOptions: ParsableArguments {
    static let help = """
        All its processes end with it, and when the connection is lost. Once it has started, the exit code is the \
        command's.

        \(CommandStatus.help)
        """

    @Argument(
        help: "An assembly with one component, a component, or an instance (default: the project in this folder).")
    var name: String?

    @Argument(help: .private)
    var misplaced: [String] = []

    @Argument(parsing: .postTerminator, help: "After --, the program and its arguments (default: sh).")
    var command: [String] = []

    @Flag(name: [.short, .long], help: "Give it a terminal (default: if standard input and output are one).")
    var tty = false

    @Flag(name: [.customShort("T"), .long], help: "Give it no terminal.")
    var noTty = false

    @Flag(name: [.short, .long], help: "Do not pass standard input on.")
    var noInput = false

    /// `-it` is a habit from docker and kubectl.
    @Flag(name: .short, help: .private)
    var interactive = false

    func validate() throws {
        if let first = misplaced.first {
            throw ValidationError("put -- before the command, as in: \(name ?? "") -- \(first)")
        }
        try ProjectFolder.validate(given: name)
        if tty, noTty || noInput { throw ValidationError("--tty excludes --no-tty and --no-input") }
    }

    func run(isOneOff: Bool, in session: Session) async throws {
        guard session.format == .table else {
            throw CommandFailure(.usage, "the output is the command's own; leave out -o and --json")
        }
        let name = try await session.subject(named: self.name, announcing: true)
        let hasTerminal = tty || !noTty && !noInput && isatty(STDIN_FILENO) == 1 && session.console.isTerminal
        var terminal = hasTerminal ? Keyboard.size : nil
        terminal?.type = session.environment["TERM"].flatMap { $0.isEmpty ? nil : $0 }
        let parts = name.split(separator: ".", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
        let request = CommandRequest(
            instance: parts.dropFirst().first, command: command.isEmpty ? ["sh"] : command, oneOff: isOneOff,
            terminal: terminal, input: !noInput)
        let keyboard = Keyboard(hasTerminal: hasTerminal, readsInput: !noInput, session.console)
        var end: CommandEvent?
        do {
            defer { keyboard.restore() }
            try await session.cluster.runCommand(request, in: parts[0]) { event, send in
                switch event.kind {
                case .started: keyboard.connect(to: event.id ?? "", by: send)
                case .stdout: try session.console.write(Array(event.data ?? Data()))
                case .stderr: try? FileHandle.standardError.write(contentsOf: event.data ?? Data())
                case .exit: end = event
                }
            }
        }
        if let reason = end?.reason { session.console.complain(printable(reason)) }
        // A command's code is none of megam's own.
        if let code = end?.code, code != 0 { Foundation.exit(code) }
    }
}

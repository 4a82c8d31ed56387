import ArgumentParser
import GatewayClient
import LaunchModel
import REST

/// A command about what only a gateway's database knows.
protocol AccountCommand: StoreCommand {
    func run(_ gateway: GatewayClient, _ session: Session) async throws
}

extension AccountCommand {
    func run(in session: Session) async throws { try await run(session.requireGateway(), session) }
}

extension ParsableCommand {
    /// Describes a command. The first of its subcommands is the default.
    static func command(_ name: String, _ abstract: String, _ subcommands: [any ParsableCommand.Type] = [])
        -> CommandConfiguration
    {
        CommandConfiguration(
            commandName: name, abstract: abstract, discussion: CommandStatus.help, subcommands: subcommands,
            defaultSubcommand: subcommands.first)
    }
}

extension Session {
    /// Prints a list, for people as the rows of `table`.
    func print<Row: Encodable>(_ rows: [Row], in table: Table, add: (inout Table, Row) -> Void) throws {
        try print(rows) { rows.reduce(into: table, add).text(within: console.width) }
    }

    /// Prints the result of a change, for people as a line.
    func report(_ result: some Encodable, _ line: String) { tell { try print(result) { printable(line) + "\n" } } }
}

extension Words {
    static func time(_ moment: Timestamp?, or absent: String) -> String { moment.map { time($0) } ?? absent }
}

extension Role: ExpressibleByArgument {}

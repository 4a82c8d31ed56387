import AccountModel
import ArgumentParser
import GatewayClient

struct SessionsCommand: ParsableCommand {
    static let configuration = command("sessions", "List and end sessions.", [List.self, Remove.self])

    struct List: AccountCommand {
        static let configuration = command("list", "List your sessions.")

        @Option(help: "Another person; for admins.") var email: String?
        @OptionGroup var global: GlobalOptions

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            let rows: [ListedSession] = try await gateway.list(["sessions"], query: ["email": email])
            try session.print(rows, in: Table("ID", "BY", "SINCE", "UNTIL", "ADDRESS", "CLIENT")) { table, row in
                let way: String = row.way?.rawValue ?? "-"
                let client: String = row.isCurrent ? "(this one)" : (row.client ?? "-")
                let address: String = row.address ?? "-"
                table.add(row.id, way, Words.time(row.createdAt), Words.time(row.expiresAt), address, client)
            }
        }
    }

    struct Remove: AccountCommand {
        static let configuration = command("rm", "End a session, or all but this one.")

        @Argument(help: "The id from the list.") var id: String?
        @Flag(help: "End all sessions and unused links, except this session.") var all = false
        @Option(help: "With --all, another person; for admins.") var email: String?
        @OptionGroup var global: GlobalOptions

        func validate() throws {
            guard all == (id == nil) else { throw ValidationError("give either a session's id or --all") }
            guard all || email == nil else { throw ValidationError("--email goes with --all; an id needs none") }
        }

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            if let id {
                try await gateway.perform(.delete, ["sessions", id])
                session.report(["ended": id], "ended \(id)")
            } else {
                try await gateway.perform(.delete, ["sessions"], query: ["email": email])
                session.report(["ended": "all"], "ended the sessions")
            }
        }
    }
}

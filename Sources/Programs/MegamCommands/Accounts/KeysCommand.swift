import AccountModel
import ArgumentParser
import GatewayClient

struct KeysCommand: ParsableCommand {
    static let configuration = command(
        "keys", "List, create and revoke keys for programs.", [List.self, Add.self, Remove.self])

    struct List: AccountCommand {
        static let configuration = command("list", "List your keys.")

        @Option(help: "Another person; for admins.") var email: String?
        @OptionGroup var global: GlobalOptions

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            let rows: [ProgramKey] = try await gateway.list(["keys"], query: ["email": email])
            try session.print(rows, in: Table("ID", "NAME", "SIGNS", "EXPIRES", "LAST USE")) { table, row in
                table.add(
                    row.id, row.name, row.signs ? "yes" : "no", Words.time(row.expiresAt, or: "never"),
                    Words.time(row.lastUsedAt, or: "never"))
            }
        }
    }

    struct Add: AccountCommand {
        static let configuration = command("add", "Create a key and print it. It is shown only this once.")

        @Argument(help: "The program that will use it.") var name: String
        @Flag(help: "Let it sign requests; the database then holds the key itself.") var signs = false
        @Option(help: "Its life (default: no end).") var expiresInDays: Int?
        @OptionGroup var global: GlobalOptions

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            let new = NewProgramKey(name: name, signs: signs, expiresInDays: expiresInDays)
            let key: ProgramKey = try await gateway.send(.post, ["keys"], body: new)
            session.report(key, key.secret ?? "")
        }
    }

    struct Remove: AccountCommand {
        static let configuration = command("rm", "Revoke a key.")

        @Argument(help: "The id from the list.") var id: String
        @OptionGroup var global: GlobalOptions

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            try await gateway.perform(.delete, ["keys", id])
            session.report(["removed": id], "removed \(id)")
        }
    }
}

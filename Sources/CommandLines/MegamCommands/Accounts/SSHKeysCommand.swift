import AccountModel
import ArgumentParser
import AssemblySources
import GatewayClient
import REST

struct SSHKeysCommand: ParsableCommand {
    static let configuration = command(
        "ssh-keys", "List, add and remove public SSH keys.", [List.self, Add.self, Remove.self, Authorized.self])

    struct List: AccountCommand {
        static let configuration = command("list", "List your SSH keys.")

        @Option(help: "Another person; for admins.") var email: String?
        @OptionGroup var global: GlobalOptions

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            let rows: [SSHKey] = try await gateway.list(["ssh-keys"], query: ["email": email])
            try session.print(rows, in: Table("ID", "NAME", "TYPE", "FINGERPRINT")) { table, row in
                table.add(row.id, row.name, row.type, row.fingerprint)
            }
        }
    }

    struct Add: AccountCommand {
        static let configuration = command("add", "Add a public key.")

        @Argument(help: "A .pub file, or - for standard input.") var file: String
        @Option(help: "Its name (default: its comment).") var name: String?
        @OptionGroup var global: GlobalOptions

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            let text = SSHPublicKey.text(ofFile: try SourceFile.contents(of: file))
            // The key is checked here too, so that a private key never leaves this host.
            do { _ = try SSHPublicKey(pasted: text) } catch let problem as Problem {
                throw CommandFailure(.usage, "\(Words.file(file)): \(problem.errors?.first?.message ?? problem.detail)")
            }
            let key: SSHKey = try await gateway.send(
                .post, ["ssh-keys"], body: NewSSHKey(publicKey: text, name: name))
            session.report(key, "added \(key.fingerprint)")
        }
    }

    struct Remove: AccountCommand {
        static let configuration = command("rm", "Remove an SSH key.")

        @Argument(help: "The id from the list.") var id: String
        @OptionGroup var global: GlobalOptions

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            try await gateway.perform(.delete, ["ssh-keys", id])
            session.report(["removed": id], "removed \(id)")
        }
    }

    struct Authorized: AccountCommand {
        static let configuration = command(
            "authorized", "Print authorized_keys for an organisation's operators and owners.")

        @Argument(help: "The organisation.") var organisation: String
        @OptionGroup var global: GlobalOptions

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            try await gateway.download(["organisations", organisation, "authorized_keys"]) {
                try session.console.write($0)
            }
        }
    }
}

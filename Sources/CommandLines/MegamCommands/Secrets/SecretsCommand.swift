import ArgumentParser
import LaunchModel
import Operations
import SecretRedaction

struct SecretsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "secrets", abstract: "Set, list and remove the secrets of an assembly.",
        discussion: """
            A component gets one as a variable by `secrets: {DB_PASSWORD: {secret: db-password}}`. A secret can be set \
            before the first launch, is never shown again, and stays until "megam secrets rm" or \
            "megam destroy --volumes".

            \(CommandStatus.help)
            """, subcommands: [List.self, Store.self, Remove.self], defaultSubcommand: List.self)

    struct List: StoreCommand {
        static let configuration = command("list", "List the secrets, without their values.")

        @Argument(help: "Only this assembly.") var assembly: String?
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let rows = try await session.cluster.secrets(of: assembly)
            try session.print(rows, in: Table("ASSEMBLY", "SECRET", "ORGANISATION", "SET", "BY")) { table, row in
                table.add(row.assembly, row.name, row.organisation, Words.time(row.updatedAt), row.by ?? "-")
            }
        }
    }

    struct Store: StoreCommand {
        static let configuration = command("set", "Set a secret from a prompt, from standard input or from a file.")

        @Argument(help: "The assembly, which need not be launched yet.") var assembly: String
        @Argument(help: "The secret.") var name: String
        /// Without this, the parser would quote a value that was typed as an argument.
        @Argument(help: .private) var misplaced: [String] = []
        @Option(help: "Read the value from this file.") var file: String?
        @Option(
            help: "The organisation, if the assembly is not launched yet (default: \"default\", or else your only one)."
        )
        var organisation: String?
        @OptionGroup var global: GlobalOptions

        func validate() throws {
            guard misplaced.isEmpty, !name.contains("=") else {
                throw ValidationError(
                    "the value is no argument, because other users and your shell's history would see it; "
                        + "type it at the prompt, pipe it in, or give --file")
            }
            if let complaint = organisation.flatMap(Names.complaint(about:)) {
                throw ValidationError("--organisation: \(complaint)")
            }
        }

        func run(in session: Session) async throws {
            let id = try SecretID(checking: name, of: assembly)
            let value = try session.secretValue(prompt: "Value", file: file)
            let stored = try await session.cluster.setSecret(id, to: value, organisation: organisation)
            let effect = stored.warning == nil ? "; an instance whose file names it gets it at its next start" : ""
            session.report(stored, "set \(name) of \(assembly)\(effect)")
            session.warn(stored.warning.map { [$0] } ?? [])
        }
    }

    struct Remove: StoreCommand {
        static let configuration = command("rm", "Remove a secret. An instance that needs it waits at its next start.")

        @Argument(help: "The assembly.") var assembly: String
        @Argument(help: "The secret.") var name: String
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let removed = try await session.cluster.removeSecret(SecretID(checking: name, of: assembly))
            session.report(removed, "removed \(name) of \(assembly)")
        }
    }
}

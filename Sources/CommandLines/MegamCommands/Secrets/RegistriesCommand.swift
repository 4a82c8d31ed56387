import ArgumentParser
import Operations

struct RegistriesCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "registries", abstract: "Add, list and remove logins at registries of images.",
        discussion: """
            A login serves the pulls and builds of one organisation on every node, also on those that join later. Its \
            password is never shown again.

            \(CommandStatus.help)
            """, subcommands: [List.self, Add.self, Remove.self], defaultSubcommand: List.self)

    /// Gives `--user` of `registries add` to the registry. In every other command it names a user of the store.
    static func claimingUserFlag(in arguments: [String]) -> [String] {
        guard Megam.words(in: arguments).starts(with: ["registries", "add"]),
            !arguments.contains(where: { $0.hasPrefix("--username") })
        else { return arguments }
        return arguments.map { $0 == "--user" || $0.hasPrefix("--user=") ? "--username" + $0.dropFirst(6) : $0 }
    }

    struct Choice: ParsableArguments {
        @Argument(help: "HOST or HOST/NAMESPACE, such as docker.io or ghcr.io/team.") var registry: String
        @Option(help: "The organisation (default: \"default\", or else your only one).") var organisation: String?
    }

    struct List: StoreCommand {
        static let configuration = command("list", "List the logins, without their passwords.")

        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let rows = try await session.cluster.registries()
            try session.print(rows, in: Table("REGISTRY", "USER", "ORGANISATION", "SET", "BY")) { table, row in
                table.add(row.registry, row.user, row.organisation, Words.time(row.updatedAt), row.by ?? "-")
            }
        }
    }

    struct Add: StoreCommand {
        static let configuration = command(
            "add", "Add or replace a login. The password comes from a prompt, standard input or a file.")

        @OptionGroup var choice: Choice
        /// Without this, the parser would quote a password that was typed as an argument.
        @Argument(help: .private) var misplaced: [String] = []
        @Option(help: "The user's name at the registry. Here --user means this too.") var username: String
        @Option(help: "Read the password or token from this file.") var file: String?
        @OptionGroup var global: GlobalOptions

        func validate() throws {
            guard misplaced.isEmpty, global.store.firstGiven != "--password" else {
                throw ValidationError(
                    "the password is no argument, because other users and your shell's history would see it; "
                        + "type it at the prompt, pipe it in, or give --file")
            }
        }

        func run(in session: Session) async throws {
            let name = try RegistryName(choice.registry)
            var password = try session.secretValue(prompt: "Password", file: file)
            if password.last?.isNewline == true { password.removeLast() }
            let added = try await session.cluster.addRegistry(
                name, user: username, password: password, organisation: choice.organisation)
            session.report(
                added, "added the login for \(name) to the organisation \(added.organisation); the next pull uses it")
            if "\(name)".contains(".dkr.ecr.") {
                session.warn([
                    "a password of Amazon ECR ends after 12 hours, and a new or healed machine then cannot pull; "
                        + "repeat this command on a schedule, as docs/reference/containers.md shows"
                ])
            }
        }
    }

    struct Remove: StoreCommand {
        static let configuration = command("rm", "Remove a login. Instances that run go on.")

        @OptionGroup var choice: Choice
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let removed = try await session.cluster.removeRegistry(
                RegistryName(choice.registry), organisation: choice.organisation)
            session.report(
                removed, "removed the login for \(removed.registry) from the organisation \(removed.organisation)")
        }
    }
}

import AccountModel
import ArgumentParser
import GatewayClient
import LaunchModel
import REST

struct KeysCommand: ParsableCommand {
    static let configuration = command(
        "keys", "List, create and revoke keys for programs.", [List.self, Add.self, Remove.self])

    struct List: AccountCommand {
        static let configuration = command("list", "List your keys.")

        @Option(help: "Another person; for admins.") var email: String?
        @OptionGroup var global: GlobalOptions

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            let rows: [ProgramKey] = try await gateway.list(["keys"], query: ["email": email])
            try session.print(rows, in: Table("ID", "NAME", "SIGNS", "EXPIRES", "LAST USE", "LIMITS")) { table, row in
                let verbs = row.verbs?.map(\.rawValue).joined(separator: ",") ?? "all verbs"
                let names =
                    row.assemblies.map { KeyLimits.describe($0, in: row.organisations ?? [:]) } ?? "all assemblies"
                table.add(
                    row.id, row.name, row.signs ? "yes" : "no", Words.time(row.expiresAt, or: "never"),
                    Words.time(row.lastUsedAt, or: "never"),
                    row.verbs == nil && row.assemblies == nil ? "none" : "\(verbs) on \(names)")
            }
            session.warn(rows.compactMap(\.warning))
        }
    }

    struct Add: AccountCommand {
        static let configuration = command("add", "Create a key and print it. It is shown only this once.")

        @Argument(help: "The program that will use it.") var name: String
        @Flag(help: "Let it sign requests; the database then holds the key itself.") var signs = false
        @Option(help: "Its life (default: no end, or 90 days after single sign-on).") var expiresInDays: Int?
        @Option(help: "Its last day in UTC, such as 2027-06-30, or a time in RFC 3339.") var until: String?
        @Option(
            name: .customLong("assembly"),
            help: "Limit it to this assembly, as NAME or ORGANISATION/NAME; repeat it, or use commas.")
        var assemblies: [String] = []
        @Option(
            help: "The assemblies' organisation (default: each name's owner, or else \"default\" or your only one).")
        var organisation: String?
        @Option(name: .customLong("verb"), help: "Limit it to this; repeat it, or use commas: \(Add.verbNames).")
        var verbs: [String] = []
        @OptionGroup var global: GlobalOptions

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            var new = NewProgramKey(name: name, signs: signs, expiresInDays: expiresInDays)
            new.assemblies = Self.split(assemblies)
            new.organisation = organisation
            new.verbs = try chosenVerbs()
            new.expiresAt = try end()
            let key: ProgramKey = try await gateway.send(.post, ["keys"], body: new)
            session.report(key, key.secret ?? "")
            if let warning = key.warning { session.warn([warning]) }
            if session.format == .table, let names = key.assemblies, let organisations = key.organisations {
                session.console.complain(printable("the key is for \(KeyLimits.describe(names, in: organisations))"))
            }
        }

        func validate() throws { _ = (try chosenVerbs(), try end()) }

        private static let verbNames = KeyLimits.Verb.allCases.map(\.rawValue).joined(separator: ", ")

        /// An empty value stays in the list, so that an unset variable in a script gives an error, and no key without limits.
        private static func split(_ values: [String]) -> [String]? {
            values.isEmpty
                ? nil : values.flatMap { $0.split(separator: ",", omittingEmptySubsequences: false) }.map(String.init)
        }

        private func chosenVerbs() throws -> [KeyLimits.Verb]? {
            try Self.split(verbs)?.map { word in
                if let verb = KeyLimits.Verb(rawValue: word) { return verb }
                throw ValidationError("--verb: \"\(word)\" is none of \(Self.verbNames)")
            }
        }

        private func end() throws -> Timestamp? {
            guard let until else { return nil }
            if let time = Timestamp(rfc3339: until) ?? Timestamp(rfc3339: until + "T23:59:59Z") { return time }
            throw ValidationError("--until: write a day such as 2027-06-30")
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

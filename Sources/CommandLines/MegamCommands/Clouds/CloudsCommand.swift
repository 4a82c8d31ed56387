import ArgumentParser
import AssemblySources
import CloudModel
import CloudOperations
import Foundation
import Provisioners
import TextParsing

struct CloudsCommand: ParsableCommand {
    static let configuration = command(
        "clouds", "Add, list, check and remove the clouds in which machines are made.",
        [List.self, Add.self, Check.self, Remove.self, Kinds.self])

    struct List: CloudCommand {
        static let configuration = command("list", "List the clouds, without their credentials.")

        @OptionGroup var place: CloudPlace
        @OptionGroup var global: GlobalOptions

        func run(on desk: CloudCommandContext) async throws {
            let rows = try await desk.clouds.clouds()
            try desk.print(rows) {
                var table = Table("NAME", "KIND", "ACCOUNT", "CREDENTIALS", "POOLS", "MACHINES", "SETTINGS")
                for row in rows {
                    let source = row.hasCredentials ? "stored" : "environment"
                    table.add(
                        row.cloud.name, row.cloud.kind.rawValue, row.cloud.account ?? "-",
                        Provisioners.keepsRole(of: row.cloud, given: [:]) ? "role" : source, Words.list(row.pools),
                        "\(row.machines)",
                        Words.pairs(row.cloud.settings.mapValues { Words.shortened($0, to: 80) }))
                }
                return table.text(within: desk.console.width)
            }
        }
    }

    struct Add: CloudCommand {
        /// The contents of `--from`.
        private struct Given: Decodable {
            var kind: Cloud.Kind?
            var settings, credentials: [String: String]?
        }

        static let configuration = command(
            "add", "Add a cloud with the credentials that its own tools would use. Add it again to replace them.")

        @Argument(help: "A name of your choice.") var name: String
        @Option(help: "The kind of cloud.") var kind: Cloud.Kind?
        @Option(help: ArgumentHelp("A setting; megam clouds kinds lists them.", valueName: "name=value"))
        var set: [String] = []
        @Option(help: ArgumentHelp("JSON with kind, settings and credentials; - is standard input.", valueName: "file"))
        var from: String?
        @OptionGroup var place: CloudPlace
        @OptionGroup var global: GlobalOptions

        func run(on desk: CloudCommandContext) async throws {
            var definition = try given()
            if try await !keepsRole(definition, on: desk) {
                definition = try definition.discovered(as: name, in: desk.environment)
            }
            try desk.report(await desk.clouds.addCloud(name, definition), "added \(name)\(desk.whereabouts)")
        }

        /// A change of a setting must not replace a cluster's role by the key that this shell happens to have.
        private func keepsRole(_ definition: CloudDefinition, on desk: CloudCommandContext) async throws -> Bool {
            guard definition.kind == .ec2, desk.clouds is any CloudAccess,
                let former = try await desk.clouds.clouds().first(where: { $0.cloud.name == name })
            else { return false }
            let given = (definition.settings ?? [:]).merging(definition.credentials ?? [:]) { $1 }
            return Provisioners.keepsRole(of: former.cloud, given: given)
        }

        private func given() throws -> CloudDefinition {
            let file = try from.map(Self.read)
            guard let kind = kind ?? file?.kind else {
                throw CommandFailure(
                    .usage, "--kind is missing; choose among \(Words.list(Cloud.Kind.allValueStrings))")
            }
            let settings = try Words.pairs(in: set, of: "--set")
            let definition = CloudDefinition(
                kind: kind, settings: settings.merging(file?.settings ?? [:]) { flag, _ in flag },
                credentials: file?.credentials)
            if let secret = definition.secretNames.first(where: { settings[$0] != nil }) {
                throw CommandFailure(
                    .usage,
                    "--set: \(secret) is a secret, which other users and your shell's history would see; "
                        + "leave it in the cloud's own files or variables, or give it by --from")
            }
            return definition
        }

        /// The decoders' errors are left out, because they quote the file.
        private static func read(_ path: String) throws -> Given {
            let data = Data(((try? TextFile.decode(SourceFile.contents(of: path))) ?? "").utf8)
            let fields = (try? JSONSerialization.jsonObject(with: data)) as? [String: Any]
            guard fields?.keys.allSatisfy(["kind", "settings", "credentials"].contains) == true,
                let given = try? JSONDecoder().decode(Given.self, from: data)
            else {
                throw CommandFailure(
                    .usage,
                    "--from: \(Words.file(path)) must be readable JSON such as "
                        + #"{"kind": "ec2", "settings": {"NAME": "TEXT"}, "credentials": {"NAME": "TEXT"}}"#)
            }
            return given
        }
    }

    struct Check: CloudCommand {
        static let configuration = command("check", "Try a cloud's credentials, and show its account and zones.")

        @Argument(help: "The cloud.") var name: String
        @OptionGroup var place: CloudPlace
        @OptionGroup var global: GlobalOptions

        func run(on desk: CloudCommandContext) async throws {
            try desk.report(await desk.clouds.checkCloud(name), "\(name) accepts the credentials")
        }
    }

    struct Remove: CloudCommand {
        static let configuration = command("rm", "Remove a cloud that has no pool and no machine.")

        @Argument(help: "The cloud.") var name: String
        @Flag(help: "Do not call the cloud, and leave the cluster's firewall rules there.") var force = false
        @OptionGroup var place: CloudPlace
        @OptionGroup var global: GlobalOptions

        func run(on desk: CloudCommandContext) async throws {
            try desk.print(await desk.clouds.removeCloud(name, skipsCloud: force)) { "removed \(name)\n" }
        }
    }

    struct Kinds: CloudCommand {
        static let configuration = command("kinds", "List the kinds of cloud with their settings.")

        @OptionGroup var place: CloudPlace
        @OptionGroup var global: GlobalOptions

        func isForThisMachine(_ environment: [String: String]) async throws -> Bool { true }

        func run(on desk: CloudCommandContext) async throws {
            let kinds = Cloud.Kind.allCases.map { CloudKindSummary($0) }
            try desk.print(kinds) {
                var table = Table("KIND", "SETTING", "MEANING")
                for kind in kinds {
                    for setting in kind.settings {
                        table.add(
                            kind.kind.rawValue, setting.name + (setting.isSecret ? " (secret)" : ""), setting.help)
                    }
                }
                return table.text()
            }
        }
    }
}

extension Cloud.Kind: ExpressibleByArgument {}

extension Words {
    static func list(_ items: [String]) -> String { items.isEmpty ? "-" : items.joined(separator: ", ") }

    static func pairs(_ values: [String: String]) -> String { list(values.map { "\($0)=\($1)" }.sorted()) }

    /// Reads `NAME=VALUE`s. The error quotes none, because a secret may have been pasted.
    static func pairs(in texts: [String], of flag: String) throws -> [String: String] {
        try texts.reduce(into: [:]) { values, text in
            let parts = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
            guard parts.count == 2, values.updateValue(parts[1], forKey: parts[0]) == nil else {
                throw CommandFailure(.usage, "\(flag): write NAME=VALUE, and each name once")
            }
        }
    }
}

import ArgumentParser
import AssemblySources
import Bundles
import Deployments
import Foundation
import GatewayClient
import LaunchModel
import Operations
import Waiting

struct PreviewCommand: ParsableCommand {
    static let configuration = command(
        "preview", "Run a folder, or each pull request, as a copy with an address of its own.",
        [
            Deploy.self, List.self, Remove.self, SwitchOn.self, SwitchOff.self, Change.self, PreviewEnvCommand.self,
            Password.self,
        ])

    /// `megam preview ls` is meant as a command, so these are keys only after the word `deploy`.
    static let mistakenCommands: Set<String> = ["ls", "ps", "rm", "delete", "destroy", "show", "status", "logs"]

    fileprivate static func check(key: String) throws {
        if let complaint = PreviewContract.complaint(aboutKey: key) { throw ValidationError(complaint) }
    }

    struct Deploy: StoreCommand {
        static let configuration = command("deploy", "Launch or update a preview from a folder, and print its address.")

        @Argument(help: "The preview's name, such as the number of its pull request.")
        var key: String

        @Argument(help: "The project's folder.")
        var folder = "."

        @Option(help: "The assembly in production (default: that of the project in the folder).")
        var name: String?

        @Option(help: "The project's file, from the folder (default: as megam preview set has chosen).")
        var file: String?

        @Flag(name: [.short, .long], help: "Store the deployment, and do not wait for it.")
        var detach = false

        @Option(help: "How long to wait (default: until the deployment ends).", transform: duration)
        var waitTimeout: Duration?

        @OptionGroup var global: GlobalOptions

        func validate() throws {
            try PreviewCommand.check(key: key)
            try NameOptions.validate(name: name, organisation: nil)
            if detach, waitTimeout != nil { throw ValidationError("--detach does not wait; leave --wait-timeout out") }
            guard access(folder + "/.", F_OK) == 0 else {
                throw ValidationError(
                    "there is no folder \(printable(folder)); give the project's, and a file by --file")
            }
            guard name != nil || SourceFile.isProject(folder: folder) else {
                throw ValidationError(
                    "the folder has no project; go to the project's folder, or give --name and --file")
            }
        }

        func run(in session: Session) async throws {
            let assembly = if let name { name } else { try await session.assembly(ofFolder: folder) }
            let archive = try packFolder(in: session)
            let stored: Deployment
            do {
                stored = try await session.cluster.deployPreview(key, of: assembly, archive: archive, entry: file)
            } catch {
                // A checkout in CI often has another name than the assembly.
                let isForbidden: Bool = (error as? GatewayError)?.status == 403
                if name == nil, isForbidden || error.isNotFound {
                    session.inform("the name \(assembly) comes from the folder; for another assembly, give --name NAME")
                }
                throw error
            }
            session.warn(stored.warnings ?? [])
            if detach {
                await session.announce("\(stored.title) is stored; megam preview list \(assembly) shows its state\n")
                return session.conclude(stored)
            }
            let ended = try await session.awaitEnd(of: stored, limit: waitTimeout, shownWarnings: stored.warnings ?? [])
            session.conclude(ended)
            if let failure = ended.failure { throw failure }
            session.progress("deployed the preview \(key) of \(assembly), as \(printable(ended.assembly))")
            for address in ended.addresses ?? [] { session.progress(printable(address)) }
        }

        private func packFolder(in session: Session) throws -> [UInt8] {
            let limits = BundleLimits(bytes: SourceFile.maximumBytes, entries: BundleLimits.standard.entries)
            let bundle = try PackedBundle(path: folder, limits: limits)
            for entry in try bundle.entries() {
                guard case .file(let packed) = entry, packed.path == ".env" else { continue }
                session.warn([
                    "the preview gets the folder's .env; if that has production's values, list it in .megamignore"
                ])
            }
            let archive = try bundle.tar()
            let size = Int(try archive.status().st_size)
            guard size <= SourceFile.maximumBytes else {
                throw CommandFailure(
                    .usage, "the folder packs to more than 64 MiB; list the files that it does not need in .megamignore"
                )
            }
            return try archive.read(0..<size)
        }
    }

    struct List: StoreCommand {
        static let configuration = command("list", "List an assembly's previews, and their settings.")

        @OptionGroup var target: Target
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let name = try await session.assembly(named: target.name)
            let overview = try await session.cluster.previews(of: name)
            var table = Table("KEY", "STATE", "COMMIT", "ADDRESS", "EXPIRES", "COPY")
            for row in overview.previews {
                let hasEnded = row.state == .removing || row.state == .removed
                let expiry: String = hasEnded ? "-" : "in \(Words.age(since: .now, now: row.expiresAt))"
                var notes: [String] = Array(row.addresses.dropFirst())
                if let title = row.title { notes.append("title: \(title)") }
                // A removal or a closed pull request is the ordinary end, and needs no reason.
                if let reason = row.reason, row.ending != .cancelled { notes.append("reason: \(reason)") }
                let commit: String = row.commit?.shortID ?? "-"
                let address: String = row.addresses.first ?? "-"
                table.add(row.key, row.state.rawValue, commit, address, expiry, row.copy, notes: notes)
            }
            for pull in overview.waiting ?? [] {
                table.add(
                    "\(pull.number)", "waiting", "-", "-", "-", "-", notes: pull.title.map { ["title: \($0)"] } ?? [])
            }
            // An address that is cut would be useless, so the table may be wider than the terminal.
            let text: String =
                overview.previews.isEmpty && overview.waiting == nil ? "\(name) has no previews\n" : table.text()
            try session.print(overview) { text + "\n" + overview.rules.fieldText }
            session.warn(overview.warnings)
        }
    }

    struct Remove: StoreCommand {
        static let configuration = command("remove", "Remove a preview with its data. It may be gone already.")

        @Argument(help: "The preview's name.")
        var key: String

        @OptionGroup var target: NamedTarget
        @OptionGroup var waiting: WaitOptions
        @OptionGroup var global: GlobalOptions

        func validate() throws { try PreviewCommand.check(key: key) }

        func run(in session: Session) async throws {
            let name = try await session.assembly(named: target.name, announcing: true)
            var found: PreviewSummary?
            do { found = try await session.cluster.removePreview(key, of: name) } catch {
                guard Self.isAbsentPreview(error) else { throw error }
                found = try await session.cluster.previews(of: name).previews.first(where: { $0.key == key })
            }
            guard var summary = found else {
                let document: [String: String] = ["key": key, "state": PreviewSummary.State.removed.rawValue]
                return session.report(document, "\(name) has no preview \(key)")
            }
            if waiting.wait, summary.state != .removed {
                try await awaitRemoval(of: summary.copy, from: name, in: session)
                summary.state = .removed
            }
            let verb: String = summary.state == .removed ? "removed" : "removing"
            session.report(summary, "\(verb) the preview \(key) of \(name)")
        }

        /// An assembly that does not exist stays an error, because its name may be mistyped.
        private static func isAbsentPreview(_ error: any Error) -> Bool {
            guard error.isNotFound else { return false }
            if let refusal = error as? OperationError { return refusal.cause.subject == .preview }
            return (error as? GatewayError)?.cause?.subject == .preview
        }

        private func awaitRemoval(of copy: String, from name: String, in session: Session) async throws {
            let limit = waiting.waitTimeout
            let isGone = try await poll(every: .milliseconds(200), atMost: limit) { () async throws -> Bool in
                let previews = try await session.cluster.previews(of: name).previews
                return !previews.contains(where: { $0.copy == copy && $0.state != .removed })
            }
            if isGone { return }
            throw CommandFailure(.timedOut, "the wait has ended after \(Words.duration(limit)); the removal goes on")
        }
    }
}

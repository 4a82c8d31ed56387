import ArgumentParser
import AssemblySources
import Deployments
import LaunchModel

struct DeploymentsCommand: ParsableCommand {
    static let configuration = command(
        "deployments", "List deployments, read the log of one, cancel it, or have all rehearsed.",
        [List.self, Show.self, Cancel.self, Rehearse.self])

    struct List: StoreCommand {
        static let configuration = command("list", "List the deployments, the newest first; also the failed ones.")

        @Argument(help: "The assembly (default: that of the project in this folder, or else all).")
        var name: String?

        @Flag(help: "List those of all assemblies, also in a project's folder.")
        var all = false

        @Option(help: "Only those of this organisation.")
        var organisation: String?

        @OptionGroup var global: GlobalOptions

        func validate() throws {
            if all, name != nil { throw ValidationError("give an assembly or --all, but not both") }
            try DeploymentChoice.validate(name: name, organisation: organisation)
        }

        func run(in session: Session) async throws {
            var assembly = name
            if name == nil, !all, ProjectFolder.exists { assembly = try await session.assembly(named: nil) }
            let rows = try await session.cluster.deployments(of: assembly, organisation: organisation)
            try session.print(rows) {
                guard !rows.isEmpty else { return "\(assembly ?? "the cluster") has no deployments\n" }
                return Self.table(rows, showsAssembly: assembly == nil).text(within: session.console.width)
            }
        }

        private static func table(_ rows: [Deployment], showsAssembly: Bool) -> Table {
            let authors = AuthorColumn(hasVerified: rows.contains { $0.verified == true })
            var table = Table("ASSEMBLY", "#", "STATE", "REVISION", "SOURCE", authors.title, "AGE", "TOOK", "REASON")
            for row in rows {
                let revision: String = row.revision.map { "\($0)" } ?? "-"
                let width: Int = row.source.commit == nil ? 30 : 60
                table.add(
                    row.assembly, "\(row.number)", row.state.rawValue, revision,
                    Words.shortened(row.source.summary, to: width), authors.cell(row.by, isVerified: row.verified),
                    Words.age(since: row.time), row.took ?? "-", Words.shortened(row.reason?.text ?? "", to: 60))
            }
            if !showsAssembly { table.remove(column: "ASSEMBLY") }
            return table
        }
    }

    struct Show: StoreCommand {
        static let configuration = command("show", "Show a deployment with its steps and its log.")

        @OptionGroup var choice: DeploymentChoice

        @Flag(name: [.short, .long], help: "Follow it to its end, and exit as megam deploy does.")
        var follow = false

        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let deployment = try await choice.find(in: session)
            if follow { return try session.reportEnd(of: try await session.awaitEnd(of: deployment, limit: nil)) }
            // An answer has a limited number of lines. The document gets all of them.
            var whole = try await session.cluster.progress(of: deployment.id, fromLine: 0, after: nil)
            var texts = whole.logLines(askedFrom: 0)
            var last = whole
            while !last.isComplete, !last.lines.isEmpty {
                let line = last.offset + last.lines.count
                last = try await session.cluster.progress(of: deployment.id, fromLine: line, after: nil)
                texts += last.logLines(askedFrom: line)
                whole.lines += last.lines
            }
            last.lines = whole.lines
            last.offset = whole.offset
            try session.print(last) { Self.fields(of: last) + "\n" + texts.map { $0 + "\n" }.joined() }
        }

        private static func fields(of progress: DeploymentProgress) -> String {
            let deployment = progress.deployment
            let authors = AuthorColumn(hasVerified: true)
            var fields: [(String, String?)] = [("deployment", "\(deployment.number) of \(deployment.assembly)")]
            fields.append(("state", deployment.state.rawValue))
            fields.append(("waits for", progress.waitsFor.map { "deployment \($0)" }))
            fields.append(("reason", deployment.reason?.text))
            for warning in deployment.warnings ?? [] { fields.append(("warning", warning)) }
            fields.append(("revision", deployment.revision.map { "\($0)" }))
            fields.append(("source", deployment.source.summary))
            fields.append(("preview", deployment.source.preview))
            fields.append(("by", authors.cell(deployment.by, isVerified: deployment.verified)))
            fields.append(("time", Words.time(deployment.time)))
            fields.append(("cancelled by", deployment.cancellation?.by))
            for step in deployment.steps {
                let took = Words.age(since: step.startedAt, now: step.endedAt ?? .now)
                fields.append(("step \(step.kind.rawValue)", "\(step.state.rawValue), \(took)"))
            }
            for finding in deployment.rehearsal?.findings ?? [] { fields.append(("rehearsal", finding)) }
            for address in deployment.addresses ?? [] { fields.append(("address", address)) }
            return Words.fields(fields)
        }
    }

    struct Cancel: StoreCommand {
        static let configuration = command(
            "cancel", "End a deployment. An update that is under way is rolled back; a launched assembly stays.")

        @OptionGroup var choice: DeploymentChoice
        @OptionGroup var global: GlobalOptions

        func run(in session: Session) async throws {
            let chosen = try await choice.find(in: session)
            let deployment = try await session.cluster.cancelDeployment(chosen.id)
            // A deployment that has begun is cancelled later by the engine, and may succeed before that. So say "cancelling"
            // for it.
            let text =
                deployment.state == .cancelled
                ? "cancelled \(deployment.title)"
                : "cancelling \(deployment.title); megam deployments show \(deployment.arguments) -f shows how it ends"
            await session.announce(text + "\n")
            if deployment.hasEnded { session.warn(deployment.warnings ?? []) }
            session.conclude(deployment)
        }
    }

    struct Rehearse: StoreCommand {
        static let configuration = command(
            "rehearse", "Set whether each deployment is first tried on a copy with the newest backup.")

        @Argument(
            help: ArgumentHelp(
                "The assembly (default: that of the project in this folder), and on or off.", valueName: "word"))
        var words: [String]

        @Flag(help: "Do not wait for the deployment that stores the setting.")
        var detach = false

        @OptionGroup var global: GlobalOptions

        private var name: String? { words.count == 2 ? words.first : nil }

        func validate() throws {
            guard words.count <= 2, words.last == "on" || words.last == "off" else {
                throw ValidationError("write megam deployments rehearse [NAME] on, or off")
            }
            try ProjectFolder.validate(given: name)
            try DeploymentChoice.validate(name: name, organisation: nil)
        }

        func run(in session: Session) async throws {
            var changes = SettingChanges()
            changes.rehearses = words.last == "on"
            try await session.apply(changes, to: session.assembly(named: name), organisation: nil, detaches: detach)
        }
    }
}

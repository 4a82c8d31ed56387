import APIRequests
import AccountModel
import ArgumentParser
import AssemblySources
import GatewayClient
import LaunchModel
import Operations

struct CatalogueCommand: ParsableCommand {
    static let configuration = command(
        "catalogue", "Keep assemblies ready to launch.",
        [List.self, Add.self, Get.self, Launch.self, Update.self, Remove.self])

    struct List: AccountCommand {
        static let configuration = command("list", "List the entries.")

        @Option(help: "Only this organisation's.") var organisation: String?
        @Flag(help: "Also postgres and redis, which come with the gateway.") var shipped = false
        @OptionGroup var global: GlobalOptions

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            let rows: [CatalogueEntry] = try await gateway.list(
                ["catalogue"], query: ["organisation": organisation, "shipped": shipped ? "true" : nil])
            try session.print(rows, in: Table("ENTRY", "FORMAT", "INPUTS", "DESCRIPTION")) { table, row in
                table.add(
                    "\(row.organisation)/\(row.name)", row.format,
                    Words.shortened(row.inputs.map(\.name).joined(separator: ", "), to: 60),
                    row.description)
            }
            if !shipped, session.format == .table {
                session.progress("postgres and redis come with the gateway; --shipped lists them too")
            }
        }
    }

    struct Add: AccountCommand {
        static let configuration = command("add", "Check a file and put it into the catalogue.")

        @Argument(help: "An assembly file, a template or an archive; - for standard input.") var file: String
        @Option(help: "The file to read within an archive.") var entry: String?
        @Option(help: "The entry's name (default: that of the assembly).") var name: String?
        @Option(help: "The organisation, if you operate in several.") var organisation: String?
        @Option(help: "A line that says what it is for.") var description: String?
        @Flag(help: "Replace an entry of that name.") var replace = false
        @OptionGroup var global: GlobalOptions

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            let new = try NewCatalogueEntry(
                path: file, entry: entry, name: name, organisation: organisation, description: description,
                replace: replace)
            let added: CatalogueEntry = try await gateway.send(.post, ["catalogue"], body: new)
            session.report(added, "added \(added.organisation)/\(added.name)")
        }
    }

    struct Get: AccountCommand {
        static let configuration = command("get", "Write an entry's file to standard output.")

        @Argument(help: "ORGANISATION/NAME, or NAME in the organisation default.") var entry: String
        @OptionGroup var global: GlobalOptions

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            let found: CatalogueEntry = try await gateway.get(path(of: entry))
            guard session.format == .table, let file = found.file else { return try session.print(found) { "" } }
            if let text = file.text { return try session.console.write(text) }
            if session.console.isTerminal { throw CommandFailure(.usage, "\(entry) is no text; redirect it to a file") }
            try session.console.write(file.base64.flatMap(Upload.bytes(ofBase64:)) ?? [])
        }
    }

    struct Launch: AccountCommand {
        static let configuration = command("launch", "Launch an entry in its organisation.")

        @Argument(help: "ORGANISATION/NAME, or NAME in the organisation default.") var entry: String
        @Option(help: "The assembly's name (default: that of the entry).") var name: String?
        @OptionGroup var given: InputOptions
        @OptionGroup var waiting: WaitOptions
        @OptionGroup var global: GlobalOptions

        func validate() throws { try given.validate(besides: nil) }

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            let found: CatalogueEntry = try await gateway.get(path(of: entry))
            let inputs = try given.values(for: found.inputs.map(\.name), on: session.console)
            var upload = found.file ?? Upload()
            (upload.name, upload.organisation, upload.inputs) = (name ?? found.name, found.organisation, inputs)
            let show: @Sendable (String) -> Void = { session.progress(printable($0)) }
            let launched: Launched = try await waitingForBuilds(show) {
                try await gateway.send(.post, ["assemblies"], body: upload)
            }
            for warning in launched.warnings { session.console.complain("warning: \(warning)") }
            if waiting.wait {
                try await AssemblyWait(
                    session: session, name: launched.name, launch: launched.launch, goal: .running(generation: 1)
                )
                .run(after: launched.launch, limit: waiting.waitTimeout)
            }
            session.report(
                launched,
                "launched \(launched.name)" + (waiting.wait ? "" : "; follow it by megam show \(launched.name)"))
        }
    }

    struct Update: AccountCommand {
        static let configuration = command(
            "update", "Take a launched assembly to the entry's present file and images. It keeps its inputs.")

        /// An entry that builds its image has this input, and any new value of it builds again.
        private static let dateInput = "image-date"

        @Argument(help: "ORGANISATION/NAME, or NAME in the organisation default.") var entry: String
        @Option(help: "The assembly's name (default: that of the entry).") var name: String?
        @OptionGroup var given: InputOptions
        @OptionGroup var waiting: WaitOptions
        @OptionGroup var global: GlobalOptions

        func validate() throws { try given.validate(besides: nil) }

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            let found: CatalogueEntry = try await gateway.get(path(of: entry))
            let (name, known) = (name ?? found.name, found.inputs.map(\.name))
            var upload = found.file ?? Upload()
            var inputs = try given.values(for: known, on: session.console)
            if known.contains(Self.dateInput), inputs[Self.dateInput] == nil {
                inputs[Self.dateInput] = String(Timestamp.now.description.prefix(10))
            }
            (upload.name, upload.inputs) = (name, inputs)
            let next = NextFile(upload, resetInputs: nil)
            let present = try await session.cluster.specification(of: name).components
            let checked: CheckResult = try await gateway.send(.post, ["check"], body: next, mayRepeat: true)
            // A wrong name must not turn some application into a database. An entry may drop a job.
            let offered = Set(checked.nodes.map(\.name))
            if let other = present.first(where: { $0.isJob != true && !offered.contains($0.name) }) {
                throw CommandFailure(
                    .failed,
                    printable(
                        "\(name) has \(other.name), which the entry \(entry) lacks; check --name, or use megam update"))
            }
            let show: @Sendable (String) -> Void = { session.progress(printable($0)) }
            let revised: Revised = try await waitingForBuilds(show) {
                try await gateway.send(.put, ["assemblies", name], body: next)
            }
            try await session.finish(revised, waiting)
        }
    }

    struct Remove: AccountCommand {
        static let configuration = command("rm", "Remove an entry. Assemblies that came from it stay.")

        @Argument(help: "ORGANISATION/NAME, or NAME in the organisation default.") var entry: String
        @OptionGroup var global: GlobalOptions

        func run(_ gateway: GatewayClient, _ session: Session) async throws {
            try await gateway.perform(.delete, path(of: entry))
            session.report(["removed": entry], "removed \(entry)")
        }
    }
}

private func path(of entry: String) -> [String] {
    let parts = entry.split(separator: "/", maxSplits: 1).map(String.init)
    return ["catalogue"] + (parts.count == 2 ? parts : [Ownership.standard, entry])
}

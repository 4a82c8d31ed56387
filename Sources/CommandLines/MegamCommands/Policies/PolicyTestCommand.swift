import ArgumentParser
import AssemblySources
import LaunchModel
import Operations

struct PolicyTestCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "test", abstract: "Replay recorded feedback, and show when policies would have acted.",
        discussion: """
            It changes nothing. Scaling starts at the component's own count, and sees the recorded total spread evenly over \
            the instances that it would have had. Healing sees the recorded health checks.

            \(CommandStatus.help)
            """)

    @Argument(help: "The assembly.")
    var name: String

    @Argument(help: "Proposed policies, as for `megam policy set` (default: the stored ones).")
    var file: String?

    @Option(help: "Only the policy of this name.")
    var policy: String?

    @Option(help: "The start of the replay, as a time or an age (default: 1d).", transform: timeAgo)
    var since: Duration?

    @Option(help: ArgumentHelp("Replay what `megam top -o json` has printed.", valueName: "file"))
    var from: String?

    @OptionGroup var global: GlobalOptions

    private static let mostFileBytes = 256 << 20

    func validate() throws {
        if since != nil, from != nil { throw ValidationError("give --since or --from, not both") }
    }

    func run(in session: Session) async throws {
        let outcome = try await replay(in: session.cluster)
        let document = outcome.replayed
        for warning in outcome.warnings { session.console.complain(warning) }
        try session.print(document) {
            let span = "from \(Words.time(document.from)) until \(Words.time(document.until))"
            var table = Table("TIME", "POLICY", "DECISION")
            for decision in document.decisions { table.add(Words.time(decision.time), decision.policy, decision.text) }
            return document.decisions.isEmpty
                ? "no policy would have acted \(span)\n" : table.text() + "replayed \(span); nothing was changed\n"
        }
        try Recording.requireWhole(gaps: outcome.gaps)
    }

    private func replay(in cluster: any Cluster) async throws -> ReplayOutcome {
        let (proposed, shown) = (try file.map { try SourceFile.contents(of: $0) }, Words.file(file ?? ""))
        guard let from else {
            return try await cluster.replay(
                name, proposed: proposed, file: shown, only: policy, lastMilliseconds: since?.milliseconds ?? 86_400_000
            )
        }
        let trial = try await PolicyReplay(
            cluster.specification(of: name), proposed: proposed, file: shown, only: policy)
        return try ReplayOutcome(trial, Self.recording(in: from))
    }

    /// Reads the output of `megam top -o json`.
    private static func recording(in file: String) throws -> Recording {
        let bytes = try SourceFile.contents(of: file, limit: mostFileBytes)
        guard bytes.count <= mostFileBytes else {
            throw CommandFailure(.usage, "\(file) is larger than 256 MiB; save a shorter time, or one component")
        }
        var recording = Recording()
        let texts = bytes.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        for (number, text) in zip(1..., texts) where text.contains(where: { $0 > UInt8(ascii: " ") }) {
            do { try recording.append(Recording.Line(json: Array(text))) } catch {
                throw CommandFailure(
                    .usage, "\(file):\(number): \(error); save feedback by `megam top --since 12h -o json`")
            }
        }
        return recording
    }
}

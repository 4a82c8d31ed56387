import ArgumentParser
import Feedback
import LaunchModel
import Operations
import Policy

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

    @Option(help: "How much of the agents' recordings to replay (default: 1d).", transform: duration)
    var since: Duration?

    @Option(help: ArgumentHelp("Replay what `megam top -o json` has printed.", valueName: "file"))
    var from: String?

    @OptionGroup var global: GlobalOptions

    private struct Document: Encodable {
        var from: Timestamp
        var until: Timestamp
        var decisions: [Steering.Decision]
    }

    func validate() throws {
        if since != nil, from != nil { throw ValidationError("give --since or --from, not both") }
    }

    func run(in session: Session) async throws {
        var specification = try await session.store.assembly(name).specification
        var names = specification.policies?.map(\.name) ?? []
        if let file { names = try specification.setPolicies(TemplateSource.contents(of: file), file: file) }
        if let complaint = specification.complaint() {
            throw CommandFailure(.failed, "\(name) is not sound: \(complaint)")
        }
        let policies = try (policy.map { [$0] } ?? names).map(specification.policy).filter { $0.place == nil }
        guard !policies.isEmpty else {
            throw CommandFailure(.failed, "only scale and heal policies can be replayed; give a file with one")
        }
        let recording = try await recording(for: policies, session)
        let frames = recording.frames.values.joined().filter { $0.samples.keys.contains { $0.hasPrefix("\(name).") } }
        guard let start = frames.map(\.start).min(), let end = frames.map(\.time).max() else {
            try recording.requireWhole()
            throw CommandFailure(.failed, "no feedback of \(name) is recorded; let it run for a while")
        }
        for case let metric? in policies.map(\.scale?.metric)
        where !frames.contains(where: { $0.samples.values.contains { $0[metric] != nil } }) {
            session.console.complain("the recording has no metric \(metric); `megam top \(name)` shows the metrics")
        }
        let document = Document(
            from: Timestamp(milliseconds: max(start, end - Replay.longestMilliseconds)),
            until: Timestamp(milliseconds: end),
            decisions: policies.flatMap { Replay.decisions(of: $0, in: specification, recording: recording.frames) }
                .sorted { $0.time < $1.time })
        try session.print(document) {
            let span = "from \(Words.time(document.from)) until \(Words.time(document.until))"
            var table = Table("TIME", "POLICY", "DECISION")
            for decision in document.decisions { table.add(Words.time(decision.time), decision.policy, decision.text) }
            return document.decisions.isEmpty
                ? "no policy would have acted \(span)\n" : table.text() + "replayed \(span); nothing was changed\n"
        }
        try recording.requireWhole()
    }

    private func recording(for policies: [Policy], _ session: Session) async throws -> Recording {
        if let from { return try Recording(file: from) }
        return try await Recording(
            in: session, lastMilliseconds: since?.milliseconds ?? 86_400_000,
            subjects: Set(policies.flatMap(\.components).map { "\(name).\($0)" }),
            metrics: Set(policies.compactMap(\.scale?.metric) + [Metric.healthy.rawValue]))
    }
}

import ArgumentParser
import Deployments
import Operations

struct WhyCommand: StoreCommand {
    static let configuration = CommandConfiguration(
        commandName: "why", abstract: "Explain what is not placed, not healthy, not reachable or waiting.",
        discussion: """
            It also connects from here to the declared ports of running instances, and sends nothing. It ends with 0 \
            whatever it finds.

            \(CommandStatus.help)
            """)

    @Argument(help: "The assembly (default: that of the project in this folder).")
    var name: String?

    @OptionGroup var global: GlobalOptions

    func validate() throws { try ProjectFolder.validate(given: name) }

    func run(in session: Session) async throws {
        let name = try await session.assembly(named: name)
        let explanation: Explanation
        do { explanation = try await session.cluster.why(name, probesLoopback: session.isStoreLocal) } catch {
            // A source whose first deployment has failed has no assembly.
            if error.isNotFound {
                let added = await Self.gitParagraphs(of: name, hasFindings: false, in: session)
                for text in added { session.console.writeError(text) }
            }
            throw error
        }
        var paragraphs: [String] = explanation.findings.map(Self.paragraph)
        let added = await Self.gitParagraphs(of: name, hasFindings: !paragraphs.isEmpty, in: session)
        if paragraphs.isEmpty { paragraphs = ["\(name) runs as wanted, at revision \(explanation.revision)\n"] }
        let text: String = (paragraphs + added).joined(separator: "\n")
        try session.print(explanation) { text }
    }

    /// They are only for people. A limited key cannot ask, and an older gateway cannot answer; neither is an error.
    private static func gitParagraphs(of name: String, hasFindings: Bool, in session: Session) async -> [String] {
        guard session.format == .table else { return [] }
        guard let detail = try? await session.cluster.gitSource(of: name, organisation: nil) else { return [] }
        return detail.explanation(hasFindings: hasFindings)
    }

    private static func paragraph(_ finding: Explanation.Finding) -> String {
        var lines = ["\(finding.topic.rawValue.replacing("-", with: " ")): \(finding.text)"]
        lines += (finding.nodes ?? [:]).sorted { $0.key < $1.key }.map { "    \($0.key) \($0.value)" }
        lines += (finding.lastLines ?? []).map { "    | \($0)" }
        lines.append("    next: \(finding.next)")
        return lines.map { printable($0) + "\n" }.joined()
    }
}

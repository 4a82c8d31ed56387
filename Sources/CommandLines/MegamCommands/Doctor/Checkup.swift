import LaunchModel

/// The findings of `megam doctor`. Its JSON is part of the interface.
struct Checkup: Encodable, Sendable {
    /// The subjects, in the order in which they are shown.
    enum Topic: String, Encodable, Sendable, CaseIterable {
        case node, engine, way, container, firewall, disk, clock
        case door, dns, route, certificate, bucket, incident

        /// Whether the servers find it out by themselves. Only such a failure keeps a cluster from being ready.
        var isOfServers: Bool { [.node, .engine, .way, .container, .firewall, .disk, .clock].contains(self) }
    }

    enum Result: String, Encodable, Sendable {
        case ok, failed
        /// It may be meant, or is no fault yet.
        case warning
        /// The owner has yet to set it up.
        case todo
        /// It could not be observed.
        case unknown
    }

    struct Finding: Encodable, Hashable, Sendable {
        private enum CodingKeys: CodingKey { case result, topic, text, fix, node, from, detail }

        var result: Result
        var topic: Topic
        var text: String
        var fix: String?
        /// The node that it is about, or that is at fault.
        var node: String?
        /// The node that has tested a network path.
        var from: String?
        /// The words of a program that handles credentials. A saved report lacks them.
        var detail: String?
        /// Whether a server cannot be called ready while this way or port is unknown.
        var isEssential = false

        init(_ result: Result, _ topic: Topic, _ text: String, fix: String? = nil, node: String? = nil) {
            self.result = result
            self.topic = topic
            self.text = text
            self.fix = fix
            self.node = node
        }

        /// Takes the words and the advice of a fault that `megam why` and the incidents report too.
        init(_ result: Result, _ topic: Topic, _ cause: Cause) {
            self.init(result, topic, cause.fact, fix: NextStep.describe(cause.nextSteps), node: cause.node)
        }

        /// A node or a gateway has written parts of it. JSON escapes only some control characters, and limits no length.
        fileprivate var cleaned: Finding {
            let longestText = 2_000
            var finding = self
            finding.text = text.printable(limit: longestText)
            finding.fix = fix?.printable(limit: longestText)
            finding.detail = detail?.printable(limit: longestText)
            finding.node = node?.printable(limit: longestText)
            finding.from = from?.printable(limit: longestText)
            return finding
        }

        /// The text, the detail and the fix as one sentence.
        var line: String { text + (detail.map { " (\($0))" } ?? "") + (fix.map { "; \($0)" } ?? "") }
    }

    /// `-o json` has all of them.
    private static let mostPassedRows = 3

    private(set) var findings: [Finding]
    /// The outcome of the servers' own checks: `ok`, `failed` or `unknown`.
    let servers: Result

    init(_ all: [Finding]) {
        var seen: Set<Finding> = []
        let distinct = all.map { $0.cleaned }.filter { seen.insert($0).inserted }
        findings = Topic.allCases.flatMap { topic in distinct.filter { $0.topic == topic } }
        let own = distinct.filter { $0.topic.isOfServers }
        // Some network paths and rules stay unknown on a healthy server, such as a resolver in a network without one.
        let essentialTopics: [Topic] = [.node, .engine, .container]
        let isBlind = own.contains { $0.result == .unknown && ($0.isEssential || essentialTopics.contains($0.topic)) }
        let hasNode = own.contains { $0.topic == .node }
        if own.contains(where: { $0.result == .failed }) {
            servers = .failed
        } else {
            servers = isBlind || !hasNode ? .unknown : .ok
        }
    }

    func count(_ result: Result) -> Int { findings.count { $0.result == result } }

    /// Returns the findings that concern one node. It gets no work without an engine, so those on the engine count.
    func about(_ node: String) -> Checkup {
        let own = findings.filter { finding in
            let isGeneral = finding.node == nil && (finding.topic == .node || finding.topic == .engine)
            return isGeneral || finding.node == node || finding.from == node
        }
        return Checkup(own)
    }

    var withoutDetails: Checkup {
        var checkup = self
        for index in findings.indices { checkup.findings[index].detail = nil }
        return checkup
    }

    /// The lines for a command that has its own words for the steps that are left.
    var remarks: [String] {
        findings.filter { [.failed, .warning].contains($0.result) || ($0.result == .unknown && $0.topic.isOfServers) }
            .map { "\($0.result.rawValue): \($0.line)" }
    }

    var table: String {
        var table = Table("RESULT", "CHECK", "FINDING")
        for topic in Topic.allCases {
            let passed = findings.filter { $0.topic == topic && $0.result == .ok }
            if passed.count > Self.mostPassedRows {
                table.add("ok", topic.rawValue, "\(passed.count) checks pass")
            } else {
                for finding in passed { table.add("ok", topic.rawValue, finding.text) }
            }
            for finding in findings where finding.topic == topic && finding.result != .ok {
                let notes: [String?] = [finding.detail, finding.fix.map { "next: \($0)" }]
                table.add(finding.result.rawValue, topic.rawValue, finding.text, notes: notes.compactMap { $0 })
            }
        }
        let summary = [
            "\(count(.ok)) ok", "\(count(.failed)) failed", Words.count(count(.warning), "warning"),
            "\(Words.count(count(.todo), "step")) left", "\(count(.unknown)) unknown",
        ]
        return table.text() + "\n" + summary.joined(separator: ", ") + "\n"
    }
}

import Refusals

/// Picks the new lines from the overlapping ends of the builds' logs.
package struct BuildFollower: Sendable {
    package struct Line: Sendable {
        /// The component whose build has printed it; nil for the line that announces a build.
        package var component: String?
        package var text: String
    }

    /// The number of lines that were seen, by attempt.
    package private(set) var seen: [String: Int]
    private var lastSummary = ""

    package init(seen: [String: Int] = [:]) { self.seen = seen }

    /// Returns the lines that no earlier call has returned.
    package mutating func newLines(in logs: [RefusalCause.BuildLog]) -> [Line] {
        var lines: [Line] = []
        for log in logs where (0..<Int(Int32.max)).contains(log.offset) {
            if seen[log.attempt] == nil {
                lines.append(Line(component: nil, text: "building \(log.component) on \(log.node)"))
            }
            let count = max(0, seen[log.attempt] ?? 0)
            var texts = Array(log.lines.dropFirst(max(0, count - log.offset)))
            if log.offset > count { texts.insert("(\(log.offset - count) lines are left out)", at: 0) }
            lines += texts.map { Line(component: log.component, text: $0) }
            seen[log.attempt] = max(count, log.offset + log.lines.count)
        }
        return lines
    }

    /// Returns the new lines as a terminal shows them.
    ///
    /// - Parameter summary: is shown in place of the logs, which an agent or a gateway of release 0.3 does not send.
    package mutating func news(in logs: [RefusalCause.BuildLog]?, summary: String) -> [String] {
        defer { lastSummary = summary }
        guard let logs else { return summary == lastSummary ? [] : [summary] }
        return newLines(in: logs).map { line in line.component.map { "\($0) | \(line.text)" } ?? line.text }
    }
}

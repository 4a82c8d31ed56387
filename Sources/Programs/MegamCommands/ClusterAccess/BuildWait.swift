import GatewayClient
import Operations
import Refusals

/// Gets a line about a build that is under way.
public typealias BuildProgress = @Sendable (String) -> Void

/// Repeats a launch or an update while its images are being built. Each call waits some seconds on the node.
func waitingForBuilds<Value>(_ progress: BuildProgress, _ call: () async throws -> Value) async throws -> Value {
    var follower = BuildFollower()
    while true {
        let lines: [String]
        do { return try await call() } catch let error as OperationError where error.cause.isBuildUnderWay {
            lines = follower.news(in: error.cause.builds, summary: error.description)
        } catch let error as GatewayError where error.cause?.isBuildUnderWay == true {
            lines = follower.news(in: error.cause?.builds, summary: error.description)
        }
        for line in lines { progress(line) }
    }
}

/// Picks the new lines from the overlapping ends of the builds' logs.
struct BuildFollower {
    /// The number of lines that were seen, by attempt.
    private var seen: [String: Int] = [:]
    private var lastSummary = ""

    /// - Parameter summary: is shown in place of the logs, which an agent or a gateway of release 0.3 does not send.
    mutating func news(in logs: [RefusalCause.BuildLog]?, summary: String) -> [String] {
        defer { lastSummary = summary }
        guard let logs else { return summary == lastSummary ? [] : [summary] }
        var news: [String] = []
        for log in logs where (0..<Int(Int32.max)).contains(log.offset) {
            if seen[log.attempt] == nil { news.append("building \(log.component) on \(log.node)") }
            let count = seen[log.attempt] ?? 0
            let gap = log.offset > count ? ["(\(log.offset - count) lines are left out)"] : []
            news += (gap + log.lines.dropFirst(max(0, count - log.offset))).map { "\(log.component) | \($0)" }
            seen[log.attempt] = max(count, log.offset + log.lines.count)
        }
        return news
    }
}

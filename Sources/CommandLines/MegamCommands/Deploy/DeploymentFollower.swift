import Deployments
import LaunchModel
import Waiting

extension Session {
    /// Shows a deployment's log on standard error, and returns the deployment when it has ended, whatever the outcome.
    ///
    /// - Parameters:
    ///   - limit: nil to wait for as long as it takes.
    ///   - spent: the part of the limit that the caller has waited already.
    ///   - hasShownPlan: the caller has just printed the plan, with which the log begins.
    ///   - shownWarnings: the warnings that the caller has printed, and that the log may have too.
    func awaitEnd(
        of deployment: Deployment, limit: Duration?, spent: Duration = .zero, hasShownPlan: Bool = false,
        shownWarnings: [String] = []
    ) async throws -> Deployment {
        let goesOn = "\(deployment.title) goes on; \(deployment.pathsOn)"
        let note = InterruptNote("\nmegam: \(goesOn)\n")
        defer { note.withdraw() }
        inform(deployment.title)
        if !deployment.hasEnded, let warning = await cluster.engineWarning() { warn([warning]) }
        let follower = DeploymentFollower(
            session: self, id: deployment.id, skipsPlan: hasShownPlan, shownWarnings: shownWarnings)
        guard let limit else { return try await follower.run() }
        let left: Duration = max(Duration.zero, limit - spent)
        if let ended = try await within(left, { try await follower.run() }) { return ended }
        let blocker: String = await follower.blocker.map { ", because \($0)" } ?? ""
        var rest = goesOn
        if let request = await follower.request, await isRollingBack(request: request) {
            rest = "the rollback has not ended; megam deployments show \(deployment.arguments) -f follows it"
        }
        throw CommandFailure(.timedOut, "the wait has ended after \(Words.duration(limit))\(blocker); \(rest)")
    }

    /// Writes a line for people to standard error, so that standard output has only the result.
    func inform(_ line: String) { console.writeError(printable(line) + "\n") }
}

/// Asks for the progress of a deployment until its log is complete.
private actor DeploymentFollower {
    private let session: Session
    private let id: DeploymentID
    private var skipsPlan: Bool
    private var skipped: [DeploymentLogPiece.Line] = []
    /// The lines that seem to be the log's last, with the reason of a bad end.
    private var heldEnding: [DeploymentLogPiece.Line] = []
    private let shownWarnings: Set<String>
    /// The last line of the log that was printed. An event and the reason of a wait often have the same text.
    private var lastLine: String?
    /// The reason for which the deployment waits now.
    private(set) var blocker: String?
    /// The id of the request of the deployment's revision; nil until that is written.
    private(set) var request: String?

    init(session: Session, id: DeploymentID, skipsPlan: Bool, shownWarnings: [String]) {
        self.session = session
        self.id = id
        self.skipsPlan = skipsPlan
        self.shownWarnings = Set(shownWarnings.map { "warning: \($0)" })
    }

    func run() async throws -> Deployment {
        var line = 0
        var position: Int64?
        while true {
            try Task.checkCancellation()
            let progress = try await session.cluster.progress(of: id, fromLine: line, after: position)
            request = progress.deployment.request
            show(progress, askedFrom: line)
            if progress.isComplete { return progress.deployment }
            line = max(line, progress.offset + progress.lines.count)
            position = progress.position
        }
    }

    private func show(_ progress: DeploymentProgress, askedFrom line: Int) {
        // An earlier deployment changes the revision that the printed plan was made for.
        if progress.waitsFor != nil { skipsPlan = false }
        var news = progress
        news.lines = []
        for entry in progress.lines where !shownWarnings.contains(entry.text) {
            let isPlan = entry.step == .read && !entry.text.hasPrefix("warning: ")
            if skipsPlan, isPlan { skipped.append(entry) } else { news.lines.append(entry) }
        }
        // If the reading itself has failed, its lines have the errors.
        if progress.deployment.state == .failed, progress.deployment.currentStep == .read {
            news.lines += skipped
            skipped = []
        }
        news.lines = holdEnding(of: news.lines)
        if progress.isComplete, progress.deployment.failure == nil { news.lines += heldEnding }
        for text in news.logLines(askedFrom: line) {
            session.inform(text)
            lastLine = text
        }

        var reason: String? = progress.deployment.reason?.text
        if let earlier = progress.waitsFor { reason = "deployment \(earlier) has not ended" }
        if progress.deployment.hasEnded { reason = nil }
        if let reason, printable(reason) != blocker, reason != lastLine { session.inform("waiting, because \(reason)") }
        blocker = reason.map(printable)
    }

    /// Returns the lines to print now. The command's error gives the reason of a bad end, so the log's copy is left out.
    ///
    /// That copy may arrive before the record has ended. If more lines follow, it was no ending, and is printed after all.
    private func holdEnding(of lines: [DeploymentLogPiece.Line]) -> [DeploymentLogPiece.Line] {
        guard !lines.isEmpty else { return [] }
        let openings = ["failed: ", "superseded: ", "cancelled"]
        let found = lines.lastIndex { line in line.component == nil && openings.contains { line.text.hasPrefix($0) } }
        let start = found ?? lines.endIndex
        let shown = heldEnding + Array(lines[..<start])
        heldEnding = Array(lines[start...])
        return shown
    }
}

import AgentAPI
import AnalyticsModel
import AssemblySources
import GRPC
import LaunchModel
import Waiting

/// Stores one node's lines: it finds their launch, hides its secrets and marks gaps. Discard it after an error.
struct LineIntake {
    private static let lostEnd = NewLine.gap("gap: the node deleted this log before its end was collected", at: 0)

    private let node: String
    private let analytics: Analytics
    private var launches: LaunchIndex
    private var assignments: AssignmentCheck
    private(set) var bookmarks: [InstanceID: Bookmark] = [:]

    init(node: String, analytics: Analytics) async throws {
        self.node = node
        self.analytics = analytics
        launches = LaunchIndex(analytics.store)
        assignments = AssignmentCheck(node: node, store: analytics.store)
        for bookmark in try await analytics.archive.bookmarks(of: node) {
            if let instance = bookmark.source.instance { bookmarks[instance] = bookmark }
        }
    }

    /// Returns when the lines are stored. It waits while the disk is full.
    mutating func store(_ response: Megam_CollectResponse) async throws {
        let arrival = ContinuousClock.now
        var batches: [AnalyticsArchive.Batch] = []
        for batch in response.batches {
            if let last = cutShort(by: batch) { batches.append(([Self.lostEnd], last)) }
            batches.append(try await prepare(batch, arrival: arrival))
        }
        for instance in response.gone.compactMap({ InstanceID($0) }) {
            guard var bookmark = bookmarks.removeValue(forKey: instance), !bookmark.isGone else { continue }
            bookmark.isGone = true
            batches.append((bookmark.cursor.isOver ? [] : [Self.lostEnd], bookmark))
        }
        guard !batches.isEmpty else { return }
        try await poll(every: .seconds(2)) {
            await analytics.status.attempt(.lines) { try await analytics.archive.append(batches) }
        }
        for (lines, _) in batches {
            analytics.status.count(lines: lines.count, gaps: lines.count(where: \.isGap))
        }
    }

    /// Returns the bookmark of the instance's unfinished log if this batch belongs to a different log, as after a destroy
    /// and a new launch; otherwise nil.
    private func cutShort(by batch: Megam_LogBatch) -> Bookmark? {
        guard let last = InstanceID(batch.end.instance).flatMap({ bookmarks[$0] }),
            !last.isGone, !last.cursor.isOver
        else { return nil }
        return last.cursor.token == batch.token && ["", batch.end.origin].contains(last.origin) ? nil : last
    }

    private mutating func prepare(_ batch: Megam_LogBatch, arrival: ContinuousClock.Instant) async throws
        -> AnalyticsArchive.Batch
    {
        guard let instance = InstanceID(batch.end.instance), let cursor = LogCursor(batch.end.cursor) else {
            throw RPCError(.internal, "its answer cannot be read")
        }
        let before = bookmarks[instance].flatMap { ["", batch.end.origin].contains($0.origin) ? $0.cursor : nil }
        let isNewRun = before?.token != batch.token || before?.attempt != batch.attempt || before?.offset == 0
        let launch = try await launches.launch(
            of: instance.assembly, token: batch.token, knownAfter: isNewRun ? arrival : nil)
        var lines = batch.lines.map { line in
            var text = String(decoding: line.text, as: UTF8.self)
            if !launch.redaction.isEmpty { text = launch.redaction.hide(text) }
            let stream: KeptLine.Stream = line.stream == .stdout ? .stdout : line.stream == .stderr ? .stderr : .agent
            if line.reportsLoss { return NewLine.gap("gap: \(text)", at: line.timeUnixNano) }
            return NewLine(nanoseconds: line.timeUnixNano, stream: stream, text: text)
        }
        if let gap = LogCursor.gap(after: before, token: batch.token, attempt: batch.attempt) {
            lines.insert(NewLine.gap(gap, at: lines.first?.nanoseconds ?? 0), at: 0)
        }
        let isAssigned = try await assignments.accepts(instance, token: batch.token)
        let source = launch.source(instance, on: node, isAssigned: isAssigned)
        let bookmark = Bookmark(source: source, cursor: cursor, origin: batch.end.origin)
        bookmarks[instance] = bookmark
        return (lines, bookmark)
    }
}

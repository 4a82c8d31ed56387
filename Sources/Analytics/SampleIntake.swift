import AgentClient
import AnalyticsModel
import Feedback
import LaunchModel

/// Follows one node's feedback, and stores the means of its minutes. The newest frame is passed on even while nothing
/// can be stored.
struct SampleIntake {
    private struct CatchUp: Error {}

    /// How often the open minute is stored.
    private static let interval: Duration = .seconds(15)
    private static let mostUnstoredMilliseconds: Int64 = 600_000

    private let node: String
    private let analytics: Analytics
    private var launches: LaunchIndex
    private var assignments: AssignmentCheck
    private var sums: MinuteSums
    private var unstoredSince: Int64?
    private var due = ContinuousClock.now
    private var subjects = 0
    /// Set after a failed write. Frames are skipped then, and fetched again when a write succeeds.
    private var isStalled = false

    init(node: String, analytics: Analytics) async throws {
        self.node = node
        self.analytics = analytics
        launches = LaunchIndex(analytics.store)
        assignments = AssignmentCheck(node: node, store: analytics.store)
        let end = try await analytics.archive.samplesEnd(of: node)
        sums = MinuteSums(node: node, after: min(end, Timestamp.now.milliseconds))
    }

    /// Runs until the task is cancelled.
    mutating func run(address: String) async {
        while !Task.isCancelled {
            let missing = isStalled ? 0 : Timestamp.now.milliseconds - sums.time + 1_000
            do {
                let agent = FeedbackClient(of: node, at: address, as: analytics.store)
                try await agent.read(lastMilliseconds: missing, follow: true) { try await add($0) }
            } catch {
                analytics.logger.debug(
                    "a feedback stream has ended", metadata: ["node": "\(node)", "error": "\(error)"])
            }
            // Store the pending means now. If the agent has restarted, it has lost its frames and cannot send them again.
            if unstoredSince != nil, !isStalled { isStalled = await !store() }
            try? await Task.sleep(for: .seconds(1))
        }
    }

    private mutating func add(_ frame: Frame) async throws {
        analytics.newest.setFrame(frame, of: node)
        if isStalled {
            guard due <= .now, await store() else { return }
            isStalled = false
            throw CatchUp()
        }
        sums.add(frame)
        let since = unstoredSince ?? frame.start
        unstoredSince = since
        let hasOtherRuns = exchange(&subjects, with: frame.samples.count) != frame.samples.count
        if hasOtherRuns || due <= .now || sums.time - since > Self.mostUnstoredMilliseconds {
            isStalled = await !store()
        }
    }

    private mutating func store() async -> Bool {
        due = .now + Self.interval
        var means = sums.means
        for (index, mean) in means.enumerated() {
            guard let instance = mean.source.instance else { continue }
            guard let launch = try? await launches.launch(of: instance.assembly, token: mean.token),
                let isAssigned = try? await assignments.accepts(instance, token: mean.token)
            else {
                return false
            }
            means[index].source = launch.source(instance, on: node, isAssigned: isAssigned)
        }
        let isStored = await analytics.status.attempt(.samples) {
            try await analytics.archive.append(means, of: node, completeUntil: sums.openSince)
        }
        if isStored {
            sums.removeComplete()
            unstoredSince = nil
        }
        return isStored
    }
}

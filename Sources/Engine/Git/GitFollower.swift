import Controllers
import Deployments
import LaunchModel
import Scheduler
import Waiting

/// Turns pushes into deployments, in the leading engine.
///
/// ```
///   the engine's view ──▶ GitFollower ──▶ GitRounds for each source ──▶ GitPlanner: the next step
///                                                └─▶ LeaderGitWorld ──▶ the store; an agent's git and forge calls
/// ```
///
/// The follower keeps one task for each source, and wakes it when one of its records changes. Each task has a loop of its
/// own, so that a slow repository delays no other.
struct GitFollower {
    private struct Run {
        let wakeup: Wakeup
        let task: Task<Void, Never>
        /// The mod revisions of the source's records at the last signal.
        var revisions: [Int64]
    }

    /// A new leader spreads its first looks over at most this time.
    private static let spreadMilliseconds = 5_000

    private let leading: Leading
    private var runs: [GitSourceID: Run] = [:]
    private var hasStarted = false

    private init(_ leading: Leading) { self.leading = leading }

    /// Works until the task is cancelled.
    static func run(_ leading: Leading) async {
        var follower = GitFollower(leading)
        let changes = await leading.viewChanges()
        await leading.controllers.loop(.git, wakeup: changes).run {
            guard let view = await leading.snapshot() else { return .notReady(retryAfter: .seconds(1)) }
            follower.update(from: view)
            return .after(nil, gap: .milliseconds(50))
        }
        let tasks: [Task<Void, Never>] = follower.runs.values.map { $0.task }
        for task in tasks { task.cancel() }
        for task in tasks { await task.value }
    }

    private mutating func update(from view: ClusterView) {
        for id in Array(runs.keys) where view.gitSources[id] == nil { runs.removeValue(forKey: id)?.task.cancel() }
        var previews: [String: [Int64]] = [:]
        for entry in view.trials.values {
            guard let trial = entry.value, trial.purpose == .preview else { continue }
            previews[trial.assembly, default: []].append(entry.modRevision)
        }
        let step: Int = hasStarted ? 0 : Self.spreadMilliseconds / max(100, view.gitSources.count)
        hasStarted = true
        for (id, source) in view.gitSources {
            let assembly = view.assemblies[id.assembly]
            let own: [Int64?] = [
                source.modRevision, view.gitNudges[id]?.modRevision, assembly?.specification?.modRevision,
                assembly?.wanted?.modRevision,
            ]
            var revisions: [Int64] = own.map { $0 ?? 0 }
            revisions += previews[id.assembly, default: []].sorted()
            if let known = runs[id] {
                if known.revisions != revisions { known.wakeup.signal() }
                runs[id]?.revisions = revisions
            } else {
                let started = start(id, after: .milliseconds(step * runs.count), revisions: revisions)
                runs[id] = started
            }
        }
    }

    private func start(_ id: GitSourceID, after delay: Duration, revisions: [Int64]) -> Run {
        let wakeup = Wakeup()
        let leading = self.leading
        let task = Task { await GitFollower.follow(id, leading, wakeup: wakeup, after: delay) }
        return Run(wakeup: wakeup, task: task, revisions: revisions)
    }

    private static func follow(_ id: GitSourceID, _ leading: Leading, wakeup: Wakeup, after delay: Duration) async {
        var rounds = GitRounds(LeaderGitWorld(id, leading))
        await leading.controllers.loop(.git, wakeup: wakeup).run(first: .after(delay)) {
            guard let pause = try await rounds.makeRound() else { return .atChange }
            return .after(Duration.milliseconds(pause))
        }
    }
}

import Controllers
import LaunchModel
import Logging
import Scheduler
import Waiting

/// Applies the policies that scale and heal, in the leading engine.
///
/// ```
///   agents ──▶ Subscriptions ──Windows──▶ PolicyControllers ──a write of Steering──▶ store ──▶ the planner
///                   the engine's view ──▶
/// ```
///
/// Once a second it asks the module `PolicyPlanning` what each assembly's steering should be, and writes those that
/// differ. It never retries a write: the next round decides again from what the store then says.
public enum PolicyManager {
    private static let commitsAtOnce = 16

    /// Works for one leadership, until its task is cancelled.
    public static func run(_ leading: Leading, logger: Logger) async {
        var pilots = PolicyControllers()
        var clock = WallClockWatch()
        let start = ContinuousClock.now
        let subscriptions = Subscriptions(as: leading.client, logger: logger)
        defer { subscriptions.follow([:]) }
        // The pauses stay short, because one assembly's failed write must not stop the policies of the others.
        await leading.controllers.loop(.policies, retries: .seconds(1) ... .seconds(2)).run {
            guard let view = await leading.snapshot() else { return .notReady(retryAfter: .seconds(1)) }
            let now = Timestamp.now
            // The controllers measure by the wall clock how long a condition has held. After a jump they would act too
            // early, or not until the clock has caught up.
            if clock.wasSet(wall: now, uptime: start.duration(to: .now)) { pilots = PolicyControllers() }
            let round = pilots.decide(view, feedback: subscriptions.windows, now: now)
            subscriptions.follow(round.needs)
            try await commit(round.steps, leading)
            // An engine whose policies follow no feedback wakes half as often.
            return .after(.seconds(round.needs.isEmpty ? 2 : 1))
        }
    }

    /// Tries all steps, and then throws if one has failed.
    private static func commit(_ steps: [Step], _ leading: Leading) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            var failure: (any Error)?
            for (index, step) in steps.enumerated() {
                if index >= commitsAtOnce, case .failure(let error)? = await group.nextResult() { failure = error }
                _ = group.addTaskUnlessCancelled { _ = try await leading.commit(step) }
            }
            try await group.waitForAll()
            if let failure { throw failure }
        }
    }
}

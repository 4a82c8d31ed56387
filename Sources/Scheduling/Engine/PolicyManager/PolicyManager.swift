import LaunchModel
import Logging
import Planning

/// # PolicyManager: policies at work in the leading engine
///
/// ```
///   agents ──▶ Subscriptions ──Windows──▶ Pilots ──a write of Steering──▶ store ──▶ the planner: assignments, events
///                   the engine's view ──▶
/// ```
///
/// Once a second it asks the module Policy what each assembly's steering should be, and writes those that differ. It never
/// retries a write: the next round decides again from what the store then says.
public enum PolicyManager {
    private static let commitsAtOnce = 16

    /// Works for one leadership, until its task is cancelled.
    public static func run(_ leading: Leading, logger: Logger) async {
        var pilots = Pilots()
        var clock = WallClockWatch()
        let start = ContinuousClock.now
        let subscriptions = Subscriptions(as: leading.client, logger: logger)
        defer { subscriptions.follow([:]) }
        // An engine whose policies follow no feedback wakes half as often.
        var isFollowing = true
        repeat {
            var steps: [Step] = []
            if let view = await leading.snapshot() {
                let now = Timestamp.now
                // Pilots measure by the wall clock how long a condition has held. After a jump they would act too early, or
                // not until the clock has caught up.
                if clock.wasSet(wall: now, uptime: start.duration(to: .now)) { pilots = Pilots() }
                let round = pilots.decide(view, feedback: subscriptions.windows, now: now)
                subscriptions.follow(round.needs)
                isFollowing = !round.needs.isEmpty
                steps = round.steps
            }
            await commit(steps, leading, logger)
        } while (try? await Task.sleep(for: .seconds(isFollowing ? 1 : 2))) != nil
    }

    private static func commit(_ steps: [Step], _ leading: Leading, _ logger: Logger) async {
        await withTaskGroup(of: Void.self) { group in
            for (index, step) in steps.enumerated() {
                if index >= commitsAtOnce { await group.next() }
                _ = group.addTaskUnlessCancelled {
                    do { _ = try await leading.commit(step) } catch {
                        guard !Task.isCancelled else { return }
                        logger.warning(
                            "cannot write a policy's decision",
                            metadata: ["assembly": "\(step.subject)", "error": "\(error)"])
                    }
                }
            }
        }
    }
}

import LaunchModel

/// Compares stored times with the present, and remembers the earliest deadline that is still ahead.
struct TrialClock {
    /// The clocks of two leaders may differ by this much.
    private static let skewMilliseconds: Int64 = 60_000

    let now: Timestamp
    private(set) var wakeAt: Timestamp?

    init(now: Timestamp) { self.now = now }

    /// Whether a wait is over. A beginning far in the future shows a wrong clock, and holds nothing up.
    mutating func hasPassed(_ milliseconds: Int64, since beginning: Timestamp) -> Bool {
        let elapsed = now.milliseconds - beginning.milliseconds
        if elapsed >= milliseconds || elapsed < -max(milliseconds, Self.skewMilliseconds) { return true }
        let due = Timestamp(milliseconds: beginning.milliseconds + milliseconds)
        wakeAt = min(wakeAt ?? due, due)
        return false
    }
}

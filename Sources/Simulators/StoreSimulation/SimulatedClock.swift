/// A machine's monotonic clock. It never runs backwards, but it may run fast or slow, leap ahead and stand still.
struct SimulatedClock {
    /// How much faster than the true time it runs, per mille.
    let drift: Int64
    /// Nanoseconds that it has leapt ahead.
    private var lead: Int64 = 0
    /// True time for which it stood still, before the last stop.
    private var lost: Int64 = 0
    private var stoppedAt: Int64 = 0
    private(set) var stoppedUntil: Int64 = 0

    init(drift: Int64) { self.drift = drift }

    /// In nanoseconds; `now` is the true time in microseconds.
    func read(at now: Int64) -> Int64 {
        let stopped = max(0, min(now, stoppedUntil) - stoppedAt)
        return (now - lost - stopped) * (1_000 + drift) + lead
    }

    mutating func leap(by microseconds: Int64) { lead += microseconds * 1_000 }

    mutating func stop(at now: Int64, until end: Int64) {
        guard now >= stoppedUntil else { return }
        lost += stoppedUntil - stoppedAt
        (stoppedAt, stoppedUntil) = (now, end)
    }

    /// The true time after which it has gone on by so many microseconds.
    func duration(of microseconds: Int64) -> Int64 { microseconds * 1_000 / (1_000 + drift) }
}

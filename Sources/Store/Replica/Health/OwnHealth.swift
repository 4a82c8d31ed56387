/// A follower's verdict on itself, from the observations that its leader's heartbeats bring.
///
/// The leader's own verdict would not do: it also holds for a while after a restart or a partition, when the member
/// serves well again.
struct OwnHealth: Sendable {
    private let limits: HealthLimits
    private var gauge: SicknessGauge
    /// The newest observation. It also counts for the next ticks, whose heartbeats a bad link may lose.
    private var newest: Sickness?
    private var ticksSinceNewest = 0
    /// The late observations since the last tick. A starved process reads many at once.
    private var late: (symptom: Sickness, count: Int)?

    init(_ limits: HealthLimits) {
        self.limits = limits
        gauge = SicknessGauge(limits)
    }

    var sickness: Sickness? { gauge.sickness }

    mutating func record(_ note: HealthNote) {
        guard note.contains(.present) else { return }
        newest = note.symptom
        ticksSinceNewest = 0
        if let newest { late = (newest, (late?.count ?? 0) + 1) }
    }

    /// Forgets the last observation. The next leader may be of an earlier release, which sends none and so would never
    /// correct it. And while there is no leader, nothing shows that the other members are healthier.
    mutating func leaderChanged() { newest = nil }

    mutating func tick() {
        ticksSinceNewest += 1
        if ticksSinceNewest > limits.election { newest = nil }
        guard let late = late.take() else { return gauge.record(newest) }
        // The heartbeats that have queued up during a single pause must not fill the gauge.
        gauge.record(late.symptom, ticks: min(late.count, limits.sickAfter / 3))
    }
}

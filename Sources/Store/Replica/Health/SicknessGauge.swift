/// Turns single observations into a lasting verdict, so that a hiccup makes no member sick.
///
/// Each late tick raises the level and each other tick lowers it. The member is sick from when the level reaches its
/// limit until it has fallen to half of that.
struct SicknessGauge: Sendable {
    private let limit: Int
    private var level = 0
    /// The verdict; nil for a healthy member.
    private(set) var sickness: Sickness?

    init(_ limits: HealthLimits) { limit = limits.sickAfter }

    /// - Parameter symptom: nil if the member was not late.
    mutating func record(_ symptom: Sickness?, ticks: Int = 1) {
        level = symptom == nil ? max(0, level - ticks) : min(limit, level + ticks)
        if level <= limit / 2 {
            sickness = nil
        } else if level == limit, sickness == nil {
            sickness = symptom
        }
    }
}

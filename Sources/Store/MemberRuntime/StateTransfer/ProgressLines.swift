import Logging

/// Decides when a transfer's progress is logged: after a second, then at growing intervals of up to ten seconds.
struct ProgressLines {
    private var last: Instant
    private var interval = Duration.seconds(1)

    init(now: Instant) { last = now }

    /// Returns true if a line is due, and then begins the next interval.
    mutating func isDue(now: Instant) -> Bool {
        guard now >= last + interval else { return false }
        (last, interval) = (now, min(interval * 2, .seconds(10)))
        return true
    }

    /// The fields of a line. The size is an estimate, so the share stops short of 100.
    static func fields(bytes: UInt64, of estimatedBytes: UInt64?) -> Logger.Metadata {
        guard let estimatedBytes, estimatedBytes > 0 else { return ["bytes": "\(bytes)"] }
        return ["bytes": "\(bytes)", "percent": "\(Int(min(99, 100 * Double(bytes) / Double(estimatedBytes))))"]
    }
}

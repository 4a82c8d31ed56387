import NIOCore

/// Counts events in the current second.
struct EventRate {
    private let perSecond: Int
    private var windowStart = NIODeadline.uptimeNanoseconds(0)
    private var count = 0

    init(perSecond: Int) { self.perSecond = perSecond }

    /// Counts one more; true when there were too many within a second.
    mutating func exceeds(at now: NIODeadline) -> Bool {
        if now - windowStart > .seconds(1) {
            windowStart = now
            count = 0
        }
        count += 1
        return count > perSecond
    }
}

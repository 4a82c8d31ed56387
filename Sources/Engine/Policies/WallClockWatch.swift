import LaunchModel

/// Notices that the wall clock was set, by comparing it with the monotonic one.
struct WallClockWatch {
    private static let tolerance = Duration.seconds(2)

    private var lastOffset: Duration?

    /// Returns whether the wall clock has jumped since the last call.
    mutating func wasSet(wall: Timestamp, uptime: Duration) -> Bool {
        let offset = Duration.milliseconds(wall.milliseconds) - uptime
        defer { lastOffset = offset }
        guard let lastOffset else { return false }
        return max(offset - lastOffset, lastOffset - offset) > Self.tolerance
    }
}

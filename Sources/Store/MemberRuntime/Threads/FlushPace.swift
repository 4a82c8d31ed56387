/// The rate at which a flush writes while nothing waits for it. In one burst it would hold up the log's syncs:
/// docs/contributing/decisions/storage.md.
struct FlushPace: Sendable {
    let bytesPerSecond: Double

    /// The time that writing so many bytes should take.
    func nanoseconds(for bytes: Int) -> Int64 { Int64(Double(bytes) * 1e9 / bytesPerSecond) }
}

extension FlushPace {
    /// At this rate a full write buffer takes half a second.
    private static let leastBytesPerSecond = Double(48 << 20)
    /// A flush is this many times as fast as the writes that caused it, so that it ends well before the next.
    private static let lead = 3.0

    /// The pace for a write buffer that took in `bytes` within `nanoseconds`.
    init(bytes: Int, nanoseconds: Int64) {
        let inflow = Double(bytes) * 1e9 / Double(max(1, nanoseconds))
        bytesPerSecond = max(Self.leastBytesPerSecond, Self.lead * inflow)
    }
}

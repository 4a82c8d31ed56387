/// # Feedback: the metrics that agents sample, as plain values
///
/// Telemetry makes them on each node, FeedbackClient fetches them, and PolicyPlanning decides by them. They never pass the store.
///
/// A frame holds one node's means over a span of time. Times are milliseconds since 1970.
public struct Frame: Hashable, Sendable {
    /// The end of the span.
    public var time: Int64
    public var spanMilliseconds: Int64
    /// By the instance's name. The node's own figures are under ``Sample/node``.
    public var samples: [String: Sample]

    /// Readers refuse times and spans outside this range, so that sums of them cannot overflow.
    public static let soundTimes: ClosedRange<Int64> = 0...(1 << 46)

    public init(time: Int64, spanMilliseconds: Int64, samples: [String: Sample]) {
        self.time = time
        self.spanMilliseconds = spanMilliseconds
        self.samples = samples
    }

    /// The beginning of the span.
    public var start: Int64 { time - spanMilliseconds }
}

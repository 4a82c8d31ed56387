/// Decides when a segment of the archive is closed, and which one is dropped.
public struct Retention: Sendable {
    /// The archive has one series of segments for each kind.
    public enum Kind: String, Sendable, CaseIterable { case lines, samples }

    /// A smaller archive would be filled by a few writes.
    public static let leastBytes: Int64 = 16 << 20

    public var bytes: Int64
    public var milliseconds: Int64

    public init(bytes: Int64, milliseconds: Int64) {
        self.bytes = bytes
        self.milliseconds = milliseconds
    }

    /// Whether a segment of this size and age takes no more rows.
    public func closes(bytes size: Int64, ageMilliseconds age: Int64) -> Bool {
        size >= min(bytes / 16, max(128 << 20, bytes / 128)) || age >= milliseconds / 16
    }

    /// Returns the kinds that may lose their oldest segment, first choice first; none if the archive is small enough.
    /// Samples are guaranteed a quarter of the space, so that a flood of lines does not wipe out the graphs.
    public func kindsToShrink(lineBytes: Int64, sampleBytes: Int64) -> [Kind] {
        // Leave space for the next write and its journal.
        guard lineBytes + sampleBytes > bytes - min(bytes / 4, 32 << 20) else { return [] }
        return sampleBytes * 3 > lineBytes ? [.samples, .lines] : [.lines, .samples]
    }
}

/// Keeps the latest changes, up to a number and a size. An idle run takes no space, because its sample stays the same.
struct Ring: Sendable {
    /// Dropped changes are merged in batches, while their series are in the CPU's cache.
    private static let mergedAtOnce = 16

    private let mostChanges: Int
    private let mostBytes: Int
    private(set) var changes: [Change] = []
    private(set) var bytes = 0
    /// Together these give the samples that hold before the first change.
    private var dropped: [Change] = []

    init(mostChanges: Int, mostBytes: Int) {
        self.mostChanges = mostChanges
        self.mostBytes = mostBytes
    }

    /// The end of the last change that was dropped.
    var droppedUntil: Int64 { dropped.last?.end ?? .min }

    mutating func append(_ change: Change) {
        changes.append(change)
        bytes += change.bytes
        while changes.count > mostChanges || (bytes > mostBytes && changes.count > 1) {
            let oldest = changes.removeFirst()
            bytes -= oldest.bytes
            dropped.append(oldest)
        }
        if dropped.count > Self.mergedAtOnce, let whole = Change.whole(of: dropped) { dropped = [whole] }
    }

    /// Returns the first change that ends after `time`; with `whole`, together with all samples that still hold.
    func change(after time: Int64, whole: Bool) -> Change? {
        let index = changes.lastIndex { $0.end <= time }.map { $0 + 1 } ?? 0
        guard index < changes.count else { return nil }
        return whole ? Change.whole(of: dropped + changes[...index]) : changes[index]
    }
}

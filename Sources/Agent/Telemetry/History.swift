/// A node's recorded feedback: each second of the last quarter of an hour, and the mean of each minute of two days.
struct History: Sendable {
    /// A subscriber's place. This is all that the history costs for a subscriber, however far it falls behind.
    struct Cursor {
        fileprivate var time: Int64
        fileprivate var readsSeconds: Bool?

        init(after time: Int64) { self.time = time }
    }

    /// Seconds are summed up in batches, so that the means are fetched into the CPU's cache less often.
    private static let summedAtOnce = 15

    private(set) var seconds: Ring
    private(set) var minutes: Ring
    private var means: [String: Mean] = [:]
    /// The minute that is being summed up.
    private var minute: Change?
    private var unsummed: [Change] = []

    init(
        seconds: Ring = Ring(mostChanges: 900, mostBytes: 16 << 20),
        minutes: Ring = Ring(mostChanges: 2_880, mostBytes: 32 << 20)
    ) {
        self.seconds = seconds
        self.minutes = minutes
    }

    mutating func append(_ change: Change) {
        seconds.append(change)
        if minute?.end != change.start { closeMinute() }
        var open = minute.take() ?? Change(start: change.start, end: change.end)
        open.end = change.end
        open.ended += change.ended
        minute = open
        unsummed.append(change)
        if unsummed.count >= Self.summedAtOnce { sumUp() }
        if open.end - open.start >= 60_000 { closeMinute() }
    }

    /// Returns the next change in the finest form that is still kept, and moves the cursor past it.
    func next(_ cursor: inout Cursor) -> Change? {
        let readsSeconds = cursor.time >= seconds.droppedUntil || cursor.time >= minutes.changes.last?.end ?? .min
        let ring = readsSeconds ? seconds : minutes
        let isWhole = readsSeconds != cursor.readsSeconds || cursor.time < ring.droppedUntil
        guard var change = ring.change(after: cursor.time, whole: isWhole) else { return nil }
        change.start = max(change.start, cursor.time)
        cursor.time = change.end
        cursor.readsSeconds = readsSeconds
        return change
    }

    private mutating func sumUp() {
        for second in unsummed {
            for instance in second.ended { means[instance] = nil }
            second.forEachSample { series, values in
                means[series.instance, default: Mean(series, since: second.start)]
                    .hold(series, values, from: second.start)
            }
        }
        unsummed = []
    }

    private mutating func closeMinute() {
        guard var change = minute.take() else { return }
        sumUp()
        if let last = minutes.changes.last { change.reserveRoom(like: last) }
        for instance in Array(means.keys) { means[instance]?.close(into: &change) }
        minutes.append(change)
    }
}

/// Averages one instance's samples over a minute, each metric over the time for which it was known.
private struct Mean {
    private struct Sum {
        var held = 0.0
        var total = 0.0
        var milliseconds = 0.0
    }

    private var series: Series
    private var since: Int64
    private var sums: [Sum]
    private var last: [Double]?

    init(_ series: Series, since: Int64) {
        self.series = series
        self.since = since
        sums = series.names.map { _ in Sum() }
    }

    mutating func hold(_ next: Series, _ values: ArraySlice<Double>, from time: Int64) {
        advance(to: time)
        if next !== series {
            sums = next.names.map { name in series.names.firstIndex(of: name).map { sums[$0] } ?? Sum() }
            (series, last) = (next, nil)
        }
        for (index, value) in values.enumerated() { sums[index].held = value }
    }

    /// Begins the next minute. Adds the mean to `minute` unless it is that of the minute before.
    mutating func close(into minute: inout Change) {
        advance(to: minute.end)
        let values = sums.map { $0.milliseconds > 0 ? $0.total / $0.milliseconds : $0.held }
        for index in sums.indices { sums[index] = Sum(held: sums[index].held) }
        if values != last { minute.add(series, values, isNew: last == nil) }
        last = values
    }

    private mutating func advance(to time: Int64) {
        let elapsed = Double(time - since)
        for index in sums.indices {
            sums[index].total += sums[index].held * elapsed
            sums[index].milliseconds += elapsed
        }
        since = time
    }
}

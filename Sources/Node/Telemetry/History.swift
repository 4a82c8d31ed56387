import Feedback

/// A node's recorded feedback: each second of the last quarter of an hour, and the mean of each minute of two days.
struct History: Sendable {
    /// A subscriber's place. This is all that the history costs for a subscriber, however far it falls behind.
    struct Cursor {
        fileprivate var time: Int64
        fileprivate var readsSeconds: Bool?

        init(after time: Int64) { self.time = time }
    }

    private(set) var seconds: Ring
    private(set) var minutes: Ring
    private var means: [String: Mean] = [:]
    /// The minute that is being summed up.
    private var minute: Change?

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
        var open = minute ?? Change(start: change.start, end: change.end)
        open.end = change.end
        open.ended += change.ended
        minute = open
        for instance in change.ended { means[instance] = nil }
        for (instance, sample) in change.samples {
            means[instance, default: Mean(sample, since: change.start)].hold(sample, from: change.start)
        }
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

    private mutating func closeMinute() {
        guard var change = minute.take() else { return }
        for instance in Array(means.keys) {
            if let sample = means[instance]?.close(at: change.end) { change.samples.append((instance, sample)) }
        }
        minutes.append(change)
    }
}

/// Averages one instance's samples over a minute, each metric over the time for which it was known.
private struct Mean {
    private var held: Sample
    private var since: Int64
    private var sums: [(value: Double, milliseconds: Double)]
    private var last: Sample?

    init(_ sample: Sample, since: Int64) {
        held = sample
        self.since = since
        sums = sample.values.map { _ in (0, 0) }
    }

    mutating func hold(_ sample: Sample, from time: Int64) {
        let elapsed = Double(time - since)
        for index in sums.indices {
            sums[index].value += held.values[index] * elapsed
            sums[index].milliseconds += elapsed
        }
        if sample.names != held.names {
            sums = sample.names.map { name in held.names.firstIndex(of: name).map { sums[$0] } ?? (0, 0) }
        }
        (held, since) = (sample, time)
    }

    /// Begins the next minute. Returns the mean unless it is that of the minute before.
    mutating func close(at time: Int64) -> Sample? {
        hold(held, from: time)
        let values = zip(sums, held.values).map { $0.milliseconds > 0 ? $0.value / $0.milliseconds : $1 }
        let mean = Sample(token: held.token, startedAt: held.startedAt, names: held.names, values: values)
        for index in sums.indices { sums[index] = (0, 0) }
        defer { last = mean }
        return mean == last ? nil : mean
    }
}

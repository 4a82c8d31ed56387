import Feedback

/// The samples that differ from those of the span before. Times are milliseconds since the machine's start.
struct Change: Sendable {
    var start: Int64
    var end: Int64
    /// All earlier samples have ended.
    var isWhole = false
    var samples: [(instance: String, sample: Sample)] = []
    var ended: [String] = []

    func apply(to state: inout [String: Sample]) {
        if isWhole { state = [:] }
        for instance in ended { state[instance] = nil }
        for (instance, sample) in samples { state[instance] = sample }
    }

    /// An estimate of its memory. Names are left out: the samples of a run share them, and they change seldom.
    var bytes: Int { samples.reduce(128 + 64 * ended.count) { $0 + 128 + 8 * $1.sample.values.count } }
}

/// Keeps the latest changes, up to a number and a size. An idle run takes no room, because its sample stays the same.
struct Ring: Sendable {
    private let mostChanges: Int
    private let mostBytes: Int
    private(set) var changes: [Change] = []
    private(set) var bytes = 0
    /// The end of the last change that was dropped, and the samples that held then.
    private(set) var droppedUntil = Int64.min
    private var base: [String: Sample] = [:]

    init(mostChanges: Int, mostBytes: Int) {
        self.mostChanges = mostChanges
        self.mostBytes = mostBytes
    }

    mutating func append(_ change: Change) {
        changes.append(change)
        bytes += change.bytes
        while changes.count > mostChanges || (bytes > mostBytes && changes.count > 1) {
            let oldest = changes.removeFirst()
            oldest.apply(to: &base)
            bytes -= oldest.bytes
            droppedUntil = oldest.end
        }
    }

    /// Returns the first change that ends after `time`; with `whole`, together with all samples that still hold.
    func change(after time: Int64, whole: Bool) -> Change? {
        let index = changes.lastIndex { $0.end <= time }.map { $0 + 1 } ?? 0
        guard index < changes.count else { return nil }
        guard whole else { return changes[index] }
        var state = base
        for change in changes[...index] { change.apply(to: &state) }
        return Change(
            start: changes[index].start, end: changes[index].end, isWhole: true,
            samples: state.map { ($0.key, $0.value) })
    }
}

/// The samples that differ from those of the span before. Times are milliseconds since the machine's start.
struct Change: Sendable {
    var start: Int64
    var end: Int64
    /// All earlier samples have ended.
    var isWhole = false
    /// These instances' earlier samples have ended. A sample in this change belongs to their next run.
    var ended: [String]
    private(set) var series: [Series] = []
    /// The values of all samples, one after the other.
    private var values: [Double] = []
    private var newSeriesBytes = 0

    init(start: Int64, end: Int64, ended: [String] = []) {
        self.start = start
        self.end = end
        self.ended = ended
    }

    /// Returns the last of `changes` together with the samples of the others that still hold then.
    static func whole(of changes: [Change]) -> Change? {
        guard let last = changes.last else { return nil }
        var whole = Change(start: last.start, end: last.end)
        whole.isWhole = true
        var settled: Set<String> = []
        for change in changes.reversed() {
            change.forEachSample { if settled.insert($0.instance).inserted { whole.add($0, $1) } }
            settled.formUnion(change.ended)
        }
        return whole
    }

    /// Adds a sample, which has one value for each name of the series.
    ///
    /// - Parameter isNew: no earlier change has the series, so its memory counts for this one.
    mutating func add(_ series: Series, _ values: some Collection<Double>, isNew: Bool = false) {
        assert(values.count == series.names.count, "each metric has one value")
        self.series.append(series)
        self.values += values
        if isNew { newSeriesBytes += series.bytes }
    }

    func forEachSample(_ visit: (Series, ArraySlice<Double>) -> Void) {
        var end = 0
        for one in series {
            let start = end
            end += one.names.count
            visit(one, values[start..<end])
        }
    }

    /// Reserves capacity for as many samples as `other` has, because arrays that grow by doubling waste up to half.
    mutating func reserveRoom(like other: Change) {
        series.reserveCapacity(other.series.count)
        values.reserveCapacity(other.values.count)
    }

    /// An estimate of its memory.
    var bytes: Int { 128 + 64 * ended.count + 8 * (series.capacity + values.capacity) + newSeriesBytes }
}

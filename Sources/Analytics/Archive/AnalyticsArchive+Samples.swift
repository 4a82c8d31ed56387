import AnalyticsModel
import ByteCoding
import Foundation
internal import GRDB
import LaunchModel

extension AnalyticsArchive {
    /// About this many means are read at a time.
    private static let sliceMeans = 5_000

    /// Returns the time after which a node's samples are still needed, in milliseconds since 1970.
    public func samplesEnd(of node: String) async throws -> Int64 {
        try await read { [self] in
            let stored = try samples.newest.use {
                try $0.number("SELECT position FROM bookmarks WHERE node = ?", [node])
            }
            return max(stored ?? 0, oldestMillisecond)
        }
    }

    /// Stores a node's means, which replace earlier ones of their minutes.
    public func append(_ means: [MinuteMean], of node: String, completeUntil time: Int64) async throws {
        try await write { [self] in
            try samples.newest.write { db in
                var queued: [StatementArguments] = []
                for mean in means.sorted(by: { $0.end < $1.end }) {
                    let source = try db.register(mean.source)
                    if samples.outbox != nil {
                        // An OTLP receiver refuses a point that is no later than the last point of its series, so skip a
                        // mean that ends no later than the stored one.
                        let find = "SELECT until FROM means WHERE minute = ? AND source = ? AND token = ?"
                        guard try mean.end > db.number(find, [mean.minute, source, mean.token]) ?? 0 else { continue }
                        queued.append([source, mean.token, mean.end])
                    }
                    let metrics = mean.metrics.filter { !$0.key.isEmpty && !$0.key.utf8.contains { $0 <= 32 } }.sorted {
                        $0.key < $1.key
                    }
                    let names = metrics.map(\.key).joined(separator: " ")
                    var numbers: [UInt8] = []
                    for metric in metrics { numbers.appendLittleEndian(metric.value.bitPattern) }
                    try db.run("INSERT OR IGNORE INTO shapes VALUES (NULL, ?)", [names])
                    try db.run(
                        "REPLACE INTO means VALUES (?, ?, ?, ?, ?, ?, (SELECT id FROM shapes WHERE names = ?), ?)",
                        [mean.minute, source, mean.token, mean.start, mean.end, mean.startedAt, names, Data(numbers)])
                }
                try samples.outbox?.add(queued, after: samples.segments, db)
                try db.run("REPLACE INTO bookmarks VALUES (?, '', ?, 0, NULL)", [node, time])
            }
        }
    }

    /// Returns the means of the query's first minutes that have any. Ask again from the minute after the last one.
    public func means(_ query: SampleQuery) async throws -> [MinuteMean] {
        try await read { [self] in
            var means: [MinuteMean] = []
            try readMeans(query) {
                means += $0
                return means.count < Self.sliceMeans
            }
            return means
        }
    }

    /// Sums up the query's means. Throws `QueryError` if they are too many to read before the deadline.
    public func graphs(_ query: SampleQuery, until deadline: ContinuousClock.Instant) async throws -> Graphs {
        try await read { [self] in
            var sums = try GraphSums(query)
            try readMeans(query) { means in
                guard deadline > .now else {
                    throw QueryError("since", "these are too many samples; choose a shorter time, or one component")
                }
                for mean in means { try sums.add(mean) }
                return true
            }
            return sums.graphs
        }
    }

    private struct MeanKey: Hashable {
        var minute: Int64
        var instance: InstanceID?
        var token: Int64
    }

    /// Passes on whole minutes, oldest first, until `receive` returns false.
    private func readMeans(_ query: SampleQuery, receive: ([MinuteMean]) throws -> Bool) throws {
        let scope = query.scope
        let time = try scope.milliseconds()
        let ofNodes = scope.node != nil && scope.namesNoInstances
        var parts: [(segment: Segment, minutes: ClosedRange<Int64>, sources: [Int64])] = []
        for segment in samples.segments {
            let sources = try segment.use { try $0.sourceIDs(in: scope, ofNodes: ofNodes) }
            if let minutes = segment.keys, !sources.isEmpty { parts.append((segment, minutes, sources)) }
        }
        let first = max(
            time.lowerBound / 60_000, oldestMillisecond / 60_000, parts.map(\.minutes.lowerBound).min() ?? 1)
        let last = min(time.upperBound / 60_000, parts.map(\.minutes.upperBound).max() ?? 0)
        let step = max(1, Self.sliceMeans / (parts.map(\.sources.count).max() ?? 1))
        for start in stride(from: first, through: last, by: step) {
            let minutes = start...min(last, start + Int64(step) - 1)
            var means: [MeanKey: MinuteMean] = [:]
            // A minute that was open when a segment was closed is in the next one too, which wins.
            for part in parts where part.minutes.overlaps(minutes) {
                for mean in try part.segment.use({ try $0.means(in: minutes, of: part.sources, metrics: query.metrics) }
                ) {
                    means[MeanKey(minute: mean.minute, instance: mean.source.instance, token: mean.token)] = mean
                }
            }
            guard try receive(Array(means.values)) else { return }
        }
    }
}

extension Database {
    fileprivate func means(in minutes: ClosedRange<Int64>, of sources: [Int64], metrics: [String]) throws
        -> [MinuteMean]
    {
        func list(_ numbers: some Sequence<Int64>) -> String { numbers.map { String($0) }.joined(separator: ",") }
        // With a list of minutes, SQLite seeks each row. With a range it would read those of all sources.
        let rows = try Row.fetchCursor(
            self,
            sql: """
                SELECT source, since, until, token, started, names, numbers FROM means CROSS JOIN shapes ON id = shape
                WHERE minute IN (\(list(minutes))) AND source IN (\(list(sources)))
                """)
        var known: [Int64: Source] = [:]
        var shapes: [String: [String]] = [:]
        var means: [MinuteMean] = []
        while let row = try rows.next() {
            let (id, shape) = (try row.decode(Int64.self, atIndex: 0), try row.decode(String.self, atIndex: 5))
            let source = try known[id] ?? source(id)
            let names = shapes[shape] ?? shape.split(separator: " ").map(String.init)
            (known[id], shapes[shape]) = (source, names)
            let values = try row.numbers(at: 6, named: names, only: metrics)
            try means.append(
                MinuteMean(
                    source: source, start: row.decode(atIndex: 1), end: row.decode(atIndex: 2),
                    token: row.decode(atIndex: 3), startedAt: row.decode(atIndex: 4), metrics: values))
        }
        return means
    }
}

extension Row {
    /// Reads the numbers of a mean, by the names of its shape. An empty `chosen` stands for all.
    func numbers(at index: Int, named names: [String], only chosen: [String] = []) throws -> [String: Double] {
        var values: [String: Double] = [:]
        try decode(Data?.self, atIndex: index)?.withUnsafeBytes { (bytes: UnsafeRawBufferPointer) in
            var reader = ByteReader(bytes)
            for name in names {
                let value = reader.littleEndian(UInt64.self).map(Double.init(bitPattern:))
                if chosen.isEmpty || chosen.contains(name) { values[name] = value }
            }
        }
        return values
    }
}

/// The limits of one part of a catch-up. At the first that is reached, the part ends with the current revision.
public struct CatchUpLimits: Sendable {
    /// Looked at in the history.
    public var records: Int
    public var bytes: Int
    /// The bytes of events, counted for each watch that gets them.
    public var delivered: Int

    public init(records: Int, bytes: Int = 4 << 20, delivered: Int = 8 << 20) {
        self.records = records
        self.bytes = bytes
        self.delivered = delivered
    }

    /// The limits for the store's own thread between two commands: about a millisecond of work.
    public static let brief = CatchUpLimits(records: 1_000, bytes: 1 << 20, delivered: 1 << 20)
    /// The limits for a reader thread.
    public static let long = CatchUpLimits(records: 50_000)
}

/// A part of the history to be read for watches that are behind. Any thread may read it, while the store goes on; the hub
/// takes what it held with `WatchHub.finish`.
public struct WatchCatchUp<Reader: HistoryReader>: Sendable {
    /// The watches in this catch-up, as they were when it began.
    let watches: [WatchHub.Watch]
    let start: Int64
    /// The revision published last.
    let published: Int64
    let view: StoreView<Reader>

    /// Reads at least one whole revision.
    public func read(_ limits: CatchUpLimits) throws -> WatchCatchUpPart {
        var gathering = EventGathering()
        gathering.reserve(watches: watches.count)
        var matcher = WatchMatcher()
        for (number, watch) in watches.enumerated() { matcher.insert(number, watch.request.range) }
        let needsPrevious = watches.contains { $0.request.previousKV }
        var end = published
        var records = 0
        var bytes = 0
        var current = start
        var matched: [Int] = []
        try view.history.scan(from: Revision(main: start), through: Revision(main: published, sub: .max)) {
            row, tombstone, record in
            let isFull = records >= limits.records || bytes >= limits.bytes || gathering.bytes >= limits.delivered
            if row.main != current, isFull {
                end = row.main - 1
                return false
            }
            current = row.main
            records += 1
            bytes += record.count
            let key = Array(record[try KeyValueLayout(record).key])
            matched.removeAll(keepingCapacity: true)
            matcher.match(key) { matched.append($0) }
            if matched.isEmpty { return true }
            var event = SharedEvent(
                StoreEvent(
                    revision: row, isDelete: tombstone, key: key, record: Array(record),
                    previous: needsPrevious ? view.read.index.entry(key)?.previous(of: row.main) : nil))
            for number in matched where watches[number].wants(event.event) {
                let encoded = try event.encoded(withPrevious: watches[number].request.previousKV, previous: previous)
                gathering.add(encoded, row.main, to: number)
            }
            return true
        }
        return WatchCatchUpPart(watches: watches, end: end, parcels: gathering.removeParcels())
    }

    private func previous(of event: StoreEvent) throws -> [UInt8]? {
        // The previous record is omitted if a read at the revision before would be refused as compacted.
        guard event.revision.main > view.compactedRevision, let previous = event.previous else { return nil }
        return try view.history.record(at: previous, tombstone: false)
    }
}

/// The events of one part of the history, for the watches that it was read for.
public struct WatchCatchUpPart: Sendable {
    let watches: [WatchHub.Watch]
    /// Complete up to this revision.
    let end: Int64
    let parcels: [EventGathering.Parcel]
}

/// A client's watch, which goes on at another member when it ends at one.
///
/// These rules are checked: every event of its range that passes its filters is shown once, in order, in whole
/// revisions, with the previous record if that was asked for; nothing else is shown; and a progress notice follows all
/// events that it covers. That must hold wherever the watch begins, whoever serves it, and whatever was compacted or
/// installed meanwhile.
struct SimulatedWatch {
    /// The range, and the events to show of it.
    let request: WatchRequest
    /// Its number among its client's watches; each connection to a member counts as one.
    private(set) var serial: Int
    /// Where it is served, or was asked for; nil while it is not.
    private(set) var service: (place: Int, life: Int)?
    /// Its name there.
    private(set) var id: WatchID?
    var isPaused = false

    /// The first revision not seen whole; 0 until it is known what "from now on" means.
    private(set) var next: Int64
    /// Where its events begin.
    private var start: Int64 = 0
    /// Among all events, the first that was not looked at.
    private var position = 0
    private var lastShown: Int64 = 0

    init(_ request: WatchRequest, serial: Int) {
        self.request = request
        self.serial = serial
        next = request.startRevision
    }

    /// Shows all that happens, to put it in the histories' order.
    var showsEverything: Bool {
        !request.noPut && !request.noDelete
            && request.range == KeyRange(key: KeySpace.all.key, rangeEnd: KeySpace.all.rangeEnd)
    }

    // MARK: Connections

    /// - Returns: what to ask the member for.
    mutating func connect(to place: Int, life: Int) -> WatchRequest {
        serial += 1
        service = (place, life)
        var request = request
        request.startRevision = next
        return request
    }

    /// - Parameter revision: the member's.
    mutating func began(as id: WatchID, revision: Int64, _ oracle: Oracle) {
        self.id = id
        if next <= 0 { next = revision + 1 }
        start = next
        position = oracle.firstEvent(from: next)
    }

    mutating func disconnect() {
        service = nil
        id = nil
        isPaused = false
    }

    // MARK: What it is told

    private func wants(_ event: KnownEvent) -> Bool {
        event.revision >= start && !(event.isDelete ? request.noDelete : request.noPut)
            && request.range.contains(event.key)
    }

    /// - Returns: which events were shown, if it shows everything.
    mutating func receive(_ shown: [[UInt8]], _ oracle: Oracle) throws -> Range<Int> {
        let first = position
        let former = lastShown
        for event in shown {
            while position < oracle.events.count, !wants(oracle.events[position]) { position += 1 }
            guard position < oracle.events.count else { throw Violation("watch shows what never happened") }
            let expected = oracle.events[position]
            guard expected.revision > former else {
                throw Violation("watch shows a part of revision \(former) apart from the rest")
            }
            let mayLackPrevious = expected.revision <= oracle.compactedRevision
            guard
                event == (request.previousKV ? expected.shownWithPrevious : expected.shown)
                    || mayLackPrevious && event == expected.shown
            else {
                throw Violation(
                    "watch does not show revision \(expected.revision) where it should, as \(text(expected.shownWithPrevious)), "
                        + "but \(text(event)); it was asked for \(request) from revision \(start)")
            }
            position += 1
            lastShown = expected.revision
        }
        next = max(next, lastShown + 1)
        return first..<position
    }

    /// The member says that all up to a revision was shown.
    mutating func progressed(to revision: Int64, _ oracle: Oracle) throws {
        while position < oracle.events.count, oracle.events[position].revision <= revision {
            guard !wants(oracle.events[position]) else {
                throw Violation(
                    "watch is told of progress to revision \(revision) before it has seen revision "
                        + "\(oracle.events[position].revision)")
            }
            position += 1
        }
        next = max(next, revision + 1)
    }

    /// The watch's next revision was compacted, so it goes on with the remaining history.
    mutating func compacted(to revision: Int64, _ oracle: Oracle) throws {
        if revision <= next || revision > oracle.compactedRevision {
            throw Violation("watch from revision \(next) was ended by a compaction at \(revision)")
        }
        next = revision
        disconnect()
    }

    /// Whether all that happened was shown.
    func hasSeenAll(_ oracle: Oracle) -> Bool {
        id != nil && !isPaused && !oracle.events[position...].contains { wants($0) }
    }
}

/// An event for a reader, without the better part of a large value.
private func text(_ event: [UInt8]) -> String {
    event.count > 80 ? "\(event.prefix(80)) and \(event.count - 80) bytes more" : "\(event)"
}

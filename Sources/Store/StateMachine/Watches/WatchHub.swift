/// A watch of one hub; ids ascend in the order of creation.
public struct WatchID: Hashable, Comparable, Sendable {
    public let number: Int64
    public init(number: Int64) { self.number = number }
    public static func < (a: WatchID, b: WatchID) -> Bool { a.number < b.number }
}

/// A client's request to watch a range.
public struct WatchRequest: Sendable, Equatable {
    public var range: KeyRange
    /// The first revision of interest; 0 or less for what comes from now on.
    public var startRevision: Int64
    public var noPut: Bool
    public var noDelete: Bool
    /// Events carry the record before.
    public var previousKV: Bool
    /// The client wants to hear of the revision when nothing happens. For the caller; see `WatchHub.quietWatches`.
    public var progressNotify: Bool
    /// The watch ends when this caller may no longer read the range.
    public var caller: Caller

    /// As the API: an empty key stands for the key of one byte 0.
    public init(
        key: [UInt8], rangeEnd: [UInt8] = [], startRevision: Int64 = 0, noPut: Bool = false, noDelete: Bool = false,
        previousKV: Bool = false, progressNotify: Bool = false, caller: Caller = .anonymous
    ) {
        range = KeyRange(key: key.isEmpty ? [0] : key, rangeEnd: rangeEnd)
        self.startRevision = startRevision
        self.noPut = noPut
        self.noDelete = noDelete
        self.previousKV = previousKV
        self.progressNotify = progressNotify
        self.caller = caller
    }
}

/// A watch that was cancelled because its caller lost the right to it.
public struct EndedWatch: Sendable, Equatable {
    public var watch: WatchID
    public var reason: AuthError
}

/// A message for one watch.
public struct WatchDelivery: Sendable, Equatable {
    public enum Content: Sendable, Equatable {
        /// Encoded `mvccpb.Event`s in order, shared between the watches that get them. All events of a revision are in one delivery.
        case events([[UInt8]])
        /// The watch wanted events from before this compaction; it is cancelled.
        case compacted(revision: Int64)
    }
    public var watch: WatchID
    /// The revision published last, for the answer's header.
    public var revision: Int64
    public var content: Content

    /// The delivery's memory in bytes, without the events that `former` has too: watches of the same keys share them.
    public func byteCount(beside former: WatchDelivery?) -> Int {
        guard case .events(let events) = content else { return Self.ownBytes }
        let own = Self.ownBytes + events.count * MemoryLayout<[UInt8]>.stride
        if case .events(let formers) = former?.content, formers.count == events.count,
            zip(formers, events).allSatisfy({ $0.sharesStorage(with: $1) })
        {
            return own
        }
        return events.reduce(own) { $0 + $1.count }
    }

    /// About what a delivery takes on its way, beside its events.
    private static let ownBytes = 128
}

extension [UInt8] {
    /// Whether both are one array in memory. False says nothing.
    fileprivate func sharesStorage(with other: [UInt8]) -> Bool {
        withUnsafeBufferPointer { own in
            other.withUnsafeBufferPointer { own.baseAddress == $0.baseAddress && own.count == $0.count }
        }
    }
}

/// Holds the watches, and finds the ones that a change concerns.
///
/// A watch is synced, and told of each event as it is published, or it is not: it starts in the past or was slow, and catches up
/// from the history without holding up the synced ones. A watch that is slightly behind does so between two commands
/// (`catchUp`); for watches that are far behind, other threads read the history (`beginCatchUp`, `finish`). Deliveries
/// come in order of watch id.
public struct WatchHub: Sendable {
    struct Watch: Sendable {
        /// Boxes the request, which holds many references. A watch is copied for each event, and a copy then retains only
        /// the box.
        private final class Shared: Sendable {
            let request: WatchRequest
            init(_ request: WatchRequest) { self.request = request }
        }

        let id: WatchID
        private let shared: Shared
        /// The first revision that is not delivered yet. It is updated only while the watch catches up; for a synced watch
        /// it is just a lower bound.
        var next: Int64
        var isSynced: Bool
        var isPaused = false
        /// Whether it had events since `quietWatches` was last asked.
        var wasTold = false
        /// Its place in `waiting`; -1 when it is not there.
        var place = -1
        /// The revision at which its caller lost the right to it. Later events are withheld until it is cancelled.
        var lastPermitted = Int64.max

        init(id: WatchID, request: WatchRequest, next: Int64, isSynced: Bool) {
            self.id = id
            shared = Shared(request)
            self.next = next
            self.isSynced = isSynced
        }

        var request: WatchRequest { shared.request }
        var wantsPrevious: Bool { shared.request.previousKV }

        func wants(_ event: StoreEvent) -> Bool {
            event.revision.main >= next && event.revision.main <= lastPermitted
                && !(event.isDelete ? shared.request.noDelete : shared.request.noPut)
        }
    }

    /// Watches that one part of the history is read for.
    static let watchesPerPart = 2_000

    /// A watch that lacks at most so many revisions catches up between two commands.
    public var nearRevisions: Int64 = 1_000

    private var watches: [Watch?] = []
    private var freeSlots: [Int] = []
    private var slots: [WatchID: Int] = [:]
    private var nextID: Int64 = 1
    private var synced = WatchMatcher()
    private var syncedCount = 0
    /// A watch that is behind and not paused. These two fields have an array of their own, because each part of a catch-up
    /// scans all such watches.
    private struct Waiting {
        let slot: Int
        let next: Int64
    }
    private var waiting: [Waiting] = []
    /// Among the watches far behind, the farthest and the nearest go on in turn, so that neither waits for the other.
    private var nearestFirst = false
    private var gathering = EventGathering()
    /// Events up to here were published.
    public private(set) var revision: Int64
    /// The value of `revision` before the last `publish`.
    private var publishedBefore: Int64

    /// The slots of the watches of each ``Principal``, by its name. Only such watches depend on the ``Roster``.
    private var slotsOfPrincipals: [AuthName: Set<Int>] = [:]
    /// How often a running watch was judged again.
    private(set) var judgements = 0

    /// - Parameter revision: the store's, all of whose events so far are history.
    public init(revision: Int64) {
        self.revision = revision
        publishedBefore = revision
    }

    public var count: Int { slots.count }
    /// The number of watches that are behind or paused.
    public var unsyncedCount: Int { count - syncedCount }

    // MARK: Watches

    /// Begins a watch. Events that were published earlier count as history.
    public mutating func create(_ request: WatchRequest) -> Result<WatchID, StoreError> {
        if request.range.isEmpty { return .failure(.emptyWatchRange) }
        let id = WatchID(number: nextID)
        nextID += 1
        let next = request.startRevision <= 0 ? revision + 1 : request.startRevision
        let slot = freeSlots.popLast() ?? watches.count
        if slot == watches.count { watches.append(nil) }
        gathering.reserve(watches: watches.count)
        watches[slot] = Watch(id: id, request: request, next: next, isSynced: next > revision)
        slots[id] = slot
        if case .principal(let principal) = request.caller {
            slotsOfPrincipals[principal.name, default: []].insert(slot)
        }
        file(slot)
        return .success(id)
    }

    /// Ends a watch; false if there is none of that id.
    @discardableResult
    public mutating func cancel(_ id: WatchID) -> Bool {
        guard let slot = slots.removeValue(forKey: id) else { return false }
        unfile(slot)
        if case .principal(let principal) = watches[slot]?.request.caller {
            slotsOfPrincipals[principal.name]?.remove(slot)
            if slotsOfPrincipals[principal.name]?.isEmpty == true { slotsOfPrincipals[principal.name] = nil }
        }
        watches[slot] = nil
        freeSlots.append(slot)
        return true
    }

    /// Finds the watches whose callers may no longer read their ranges, and withholds all later events from them.
    /// Publish the earlier events, and then cancel these watches.
    public mutating func endForbidden<History>(in store: Store<History>) -> [EndedWatch] {
        endForbidden(among: watches.indices, in: store)
    }

    /// Does the same for the watches that a change of the roster concerns, so that the end of an assignment costs
    /// nothing for the other nodes.
    public mutating func endForbidden<History>(after change: Roster.Change, in store: Store<History>) -> [EndedWatch] {
        let names = change.revokes ? Set(slotsOfPrincipals.keys) : Set(change.losers)
        return endForbidden(among: names.flatMap { slotsOfPrincipals[$0] ?? [] }, in: store)
    }

    private mutating func endForbidden<History>(among slots: some Sequence<Int>, in store: Store<History>)
        -> [EndedWatch]
    {
        guard store.auth.isEnabled else { return [] }
        var ended: [EndedWatch] = []
        for slot in slots {
            judgements += 1
            guard let watch = watches[slot], watch.lastPermitted == .max,
                let reason = store.refusal(of: .watch(watch.request.range), by: watch.request.caller.ofRunningStream)
            else { continue }
            watches[slot]?.lastPermitted = store.revision
            ended.append(EndedWatch(watch: watch.id, reason: reason))
        }
        return ended.sorted { $0.watch < $1.watch }
    }

    /// True if everything published so far was delivered to the watch (or did not concern it).
    public func isSynced(_ id: WatchID) -> Bool { slots[id].flatMap { watches[$0]?.isSynced } ?? false }

    /// True if the watch can be told of the revision: it has every event up to there, and its start does not lie ahead. A client
    /// that was told of an earlier revision would resume from there, and see what it did not ask for (etcd issue 20221).
    public func hasProgress(_ id: WatchID) -> Bool {
        slots[id].flatMap { watches[$0] }.map(hasProgress) ?? false
    }

    private func hasProgress(_ watch: Watch) -> Bool { watch.isSynced && watch.request.startRevision <= revision }

    public func request(of id: WatchID) -> WatchRequest? { slots[id].flatMap { watches[$0]?.request } }

    /// The watches that asked for progress, have all events up to `revision`, and had none since this was last asked; in order.
    public mutating func quietWatches() -> [WatchID] {
        var quiet: [WatchID] = []
        for slot in watches.indices {
            guard let watch = watches[slot], watch.request.progressNotify else { continue }
            if !watch.wasTold, hasProgress(watch) { quiet.append(watch.id) }
            watches[slot]?.wasTold = false
        }
        return quiet.sorted()
    }

    /// A watch's client is slow: forget that anything from revision `from` on was delivered, and let it catch up from the
    /// history. While `paused`, it waits for `resume`.
    public mutating func fallBehind(_ id: WatchID, from: Int64, paused: Bool = false) {
        guard let slot = slots[id] else { return }
        unfile(slot)
        watches[slot]?.next = from
        watches[slot]?.isSynced = from > revision && !paused
        watches[slot]?.isPaused = paused
        file(slot)
    }

    /// Notes that the watch's delivery from the last `publish` was not sent. The watch catches up from the history.
    public mutating func takeBack(_ id: WatchID) {
        guard let slot = slots[id], let watch = watches[slot], watch.isSynced else { return }
        fallBehind(id, from: max(watch.next, publishedBefore + 1))
    }

    /// A watch's client is slow: it is told nothing more until `resume`, and then catches up from the history.
    public mutating func pause(_ id: WatchID) {
        guard let slot = slots[id], let watch = watches[slot], !watch.isPaused else { return }
        fallBehind(id, from: watch.isSynced ? max(watch.next, revision + 1) : watch.next, paused: true)
    }

    /// The history was replaced by one that reaches further, up to `newest` (an installed snapshot): what it holds beyond
    /// the events published so far was never published, and every watch catches up with it.
    public mutating func historyReplaced(upTo newest: Int64) {
        precondition(newest >= revision, "a history that ends before what was published")
        let published = revision
        revision = newest
        for slot in watches.indices {
            guard let watch = watches[slot], watch.isSynced else { continue }
            unfile(slot)
            watches[slot]?.next = max(watch.next, published + 1)
            watches[slot]?.isSynced = max(watch.next, published + 1) > newest
            file(slot)
        }
    }

    /// A paused watch may catch up again.
    public mutating func resume(_ id: WatchID) {
        guard let slot = slots[id], watches[slot]?.isPaused == true else { return }
        watches[slot]?.isPaused = false
        file(slot)
    }

    private mutating func file(_ slot: Int) {
        guard let watch = watches[slot] else { return }
        if watch.isSynced {
            synced.insert(slot, watch.request.range)
            syncedCount += 1
        } else if !watch.isPaused {
            watches[slot]?.place = waiting.count
            waiting.append(Waiting(slot: slot, next: watch.next))
        }
    }

    private mutating func unfile(_ slot: Int) {
        guard let watch = watches[slot] else { return }
        if watch.isSynced {
            synced.remove(slot, watch.request.range)
            syncedCount -= 1
        }
        guard watch.place >= 0, let last = waiting.popLast() else { return }
        watches[slot]?.place = -1
        guard last.slot != slot else { return }
        waiting[watch.place] = last
        watches[last.slot]?.place = watch.place
    }

    // MARK: Deliveries

    /// Tells the synced watches of new events, all of whole revisions and in order. Only `prev_kv`s that no cache held are read
    /// from the history.
    public mutating func publish<History>(
        _ events: [StoreEvent], from store: Store<History>
    ) throws -> [WatchDelivery] {
        guard let last = events.last else { return [] }
        precondition(events[0].revision.main > revision, "events are published once and in order")
        publishedBefore = revision
        revision = last.revision.main
        if synced.isEmpty { return [] }
        var matched: [Int] = []
        for event in events {
            matched.removeAll(keepingCapacity: true)
            synced.match(event.key) { matched.append($0) }
            if matched.isEmpty { continue }
            var shared = SharedEvent(event)
            for slot in matched {
                guard let watch = watches[slot], watch.wants(event) else { continue }
                let encoded = try shared.encoded(withPrevious: watch.wantsPrevious) { event in
                    guard event.revision.main > store.compactedRevision, let previous = event.previous else {
                        return nil
                    }
                    return try event.previousRecord ?? store.record(at: previous)
                }
                gathering.add(encoded, event.revision.main, to: slot)
            }
        }
        let parcels = gathering.removeParcels()
        for parcel in parcels { watches[parcel.watch]?.wasTold = true }
        return deliveries(parcels) { watches[$0]?.id }
    }

    private func deliveries(_ parcels: [EventGathering.Parcel], id: (Int) -> WatchID?) -> [WatchDelivery] {
        var deliveries: [WatchDelivery] = []
        deliveries.reserveCapacity(parcels.count)
        var isSorted = true
        for parcel in parcels {
            guard let id = id(parcel.watch) else { continue }
            if let last = deliveries.last, id < last.watch { isSorted = false }
            deliveries.append(WatchDelivery(watch: id, revision: revision, content: .events(parcel.events)))
        }
        // Stable: a watch's parcels keep their order.
        if !isSorted { deliveries.sort { $0.watch < $1.watch } }
        return deliveries
    }

    // MARK: Catching up

    /// True if a watch is behind and not paused.
    public var needsCatchUp: Bool { !waiting.isEmpty }

    /// True if `catchUp` has something to do.
    public func hasNearWatches(compactedRevision: Int64) -> Bool {
        waiting.contains { isNear($0) || $0.next < compactedRevision }
    }

    private func isNear(_ watch: Waiting) -> Bool { watch.next > revision - nearRevisions }

    /// Lets watches that are behind by little catch up by one part of the history. Watches that start before the last
    /// compaction are cancelled.
    public mutating func catchUp<History>(
        from store: Store<History>, _ limits: CatchUpLimits = .brief
    ) throws -> [WatchDelivery] {
        let compacted = cancelCompacted(store.compactedRevision)
        guard let part = part(of: store, near: true) else { return compacted }
        let caughtUp = finish(try part.read(limits))
        return compacted.isEmpty ? caughtUp : (compacted + caughtUp).sorted { $0.watch < $1.watch }
    }

    /// A part of the history for watches that are far behind; nil when none is.
    public mutating func beginCatchUp<History>(from store: Store<History>) -> WatchCatchUp<History.Reader>? {
        part(of: store, near: false)
    }

    private mutating func part<History>(
        of store: Store<History>, near: Bool
    ) -> WatchCatchUp<History.Reader>? {
        let farthestNear = revision - nearRevisions
        let candidates = waiting.lazy.filter { ($0.next > farthestNear) == near }
        let nexts = candidates.map(\.next)
        guard let start = nearestFirst && !near ? nexts.max() : nexts.min() else { return nil }
        if !near { nearestFirst.toggle() }
        // The part begins at `start`, so it cannot serve watches that are farther behind: they would miss events. Watches
        // that are less far behind fill the remaining capacity.
        var chosen = Array(candidates.filter { $0.next == start }.prefix(Self.watchesPerPart))
        chosen += candidates.filter { $0.next > start }.prefix(Self.watchesPerPart - chosen.count)
        let taking = chosen.compactMap { watches[$0.slot] }
        return WatchCatchUp(watches: taking, start: start, published: revision, view: store.view())
    }

    /// Turns a part that was read from the history into deliveries. A watch gets none of it if it was paused or cancelled
    /// meanwhile, or if its next revision has changed.
    public mutating func finish(_ part: WatchCatchUpPart) -> [WatchDelivery] {
        let isCurrent = part.watches.map { before in
            guard let slot = slots[before.id], let watch = watches[slot], watch.place >= 0, watch.next == before.next
            else { return false }
            unfile(slot)
            watches[slot]?.next = max(watch.next, part.end + 1)
            watches[slot]?.isSynced = max(watch.next, part.end + 1) > revision
            watches[slot]?.wasTold = true
            file(slot)
            return true
        }
        return deliveries(part.parcels) { isCurrent[$0] ? part.watches[$0].id : nil }
    }

    private mutating func cancelCompacted(_ compactedRevision: Int64) -> [WatchDelivery] {
        let late = waiting.filter { $0.next < compactedRevision }.compactMap { watches[$0.slot]?.id }.sorted()
        return late.map { id in
            cancel(id)
            return WatchDelivery(watch: id, revision: revision, content: .compacted(revision: compactedRevision))
        }
    }
}

import ByteCoding

/// An event on its way to watches: encoded when first wanted, once for all that get it.
struct SharedEvent {
    let event: StoreEvent
    private var plain: [UInt8]?
    private var withPrevious: [UInt8]?

    init(_ event: StoreEvent) { self.event = event }

    /// Returns the encoded event, with or without its previous record. Each form is encoded only once.
    /// - Parameter previous: the record before, for `prev_kv`; nil if there was none or it was compacted.
    mutating func encoded(
        withPrevious isWanted: Bool, previous: (StoreEvent) throws -> [UInt8]?
    ) throws -> [UInt8] {
        if isWanted, event.previous != nil {
            if let withPrevious { return withPrevious }
            let encoded = try event.encoded(previous: event.createsItsKey() ? nil : previous(event))
            withPrevious = encoded
            return encoded
        }
        if let plain { return plain }
        let encoded = try event.encoded(previous: nil)
        plain = encoded
        return encoded
    }
}

/// Collects what each watch is to be told, events of one revision always together.
struct EventGathering: Sendable {
    /// The events that one watch gets in one delivery.
    struct Parcel: Sendable {
        let watch: Int
        var events: [[UInt8]]
        /// The size of the events.
        var bytes: Int
        /// The revision of the last event.
        var revision: Int64
    }

    /// Past this size a parcel ends with its revision: clients refuse messages of more than 4 MiB by default.
    static let largestParcel = 1 << 20

    private(set) var parcels: [Parcel] = []
    /// Over all watches.
    private(set) var bytes = 0
    private(set) var count = 0
    /// By watch: its last parcel, or -1.
    private var open: [Int] = []

    /// Makes space for watches numbered below `count`.
    mutating func reserve(watches count: Int) {
        while open.count < count { open.append(-1) }
    }

    mutating func add(_ event: [UInt8], _ revision: Int64, to watch: Int) {
        var place = open[watch]
        if place < 0 || parcels[place].bytes >= Self.largestParcel && parcels[place].revision != revision {
            place = parcels.count
            parcels.append(Parcel(watch: watch, events: [], bytes: 0, revision: revision))
            open[watch] = place
        }
        parcels[place].events.append(event)
        parcels[place].bytes += event.count
        parcels[place].revision = revision
        bytes += event.count
        count += 1
    }

    /// Returns the gathered parcels, oldest first, and empties the buffer.
    mutating func removeParcels() -> [Parcel] {
        for parcel in parcels { open[parcel.watch] = -1 }
        bytes = 0
        count = 0
        defer { parcels = [] }
        return parcels
    }
}

extension StoreEvent {
    /// Whether this put creates its key. As in etcd, such an event has no `prev_kv`, even if the same revision has deleted
    /// an earlier value of the key.
    fileprivate func createsItsKey() throws -> Bool {
        try !isDelete && KeyValueLayout(record).createRevision == revision.main
    }

    /// The event as `mvccpb.Event`: type (left out for a put), the record (of a deletion: key and revision), the previous record.
    func encoded(previous: [UInt8]?) throws(CodecError) -> [UInt8] {
        let kv = isDelete ? KeyValueRecord(key: key, modRevision: revision.main).encoded() : record
        var bytes: [UInt8] = []
        bytes.reserveCapacity(kv.count + (previous?.count ?? 0) + 14)
        if isDelete { bytes += [0x08, 1] }
        bytes.append(0x12)
        bytes.appendPrefixed(kv)
        if let previous {
            bytes.append(0x1a)
            bytes.appendPrefixed(previous)
        }
        return bytes
    }
}

/// A Raft log on a disk that may lose what was not synced.
///
/// A write is whole or absent after a crash, and none survives without those before it, as of a write-ahead log whose records
/// carry checksums: of the write that a power failure cut in its middle, the next start drops what there is. Damage to
/// anything else is found at the next start and refused, as `Storage` does.
struct SimulatedLog {
    enum Write {
        case append(HardState?, [Entry])
        case cutPrefix(through: LogIndex)
        case reset(to: LogIndex, term: Term)
    }

    /// The durable hard state.
    private(set) var hardState = HardState()
    private(set) var base: (index: LogIndex, term: Term) = (.zero, .zero)
    private var kept: [Entry] = []
    /// The first entry of `kept` that counts; those before it are cut.
    private var head = 0
    private var unsynced: [Write] = []
    /// The beginning of a write that was under way when the power failed.
    private var torn: Write?
    /// The entry in whose record a bit flipped.
    private var damagedAt: LogIndex?

    var entries: [Entry] { Array(kept[head...]) }
    var lastIndex: LogIndex { base.index + UInt64(kept.count - head) }

    func term(at index: LogIndex) -> Term? {
        if index == base.index { return base.term }
        guard index > base.index, index <= lastIndex else { return nil }
        return kept[head + Int(index.rawValue - base.index.rawValue) - 1].term
    }

    mutating func write(_ write: Write) { unsynced.append(write) }

    mutating func sync() {
        for write in unsynced { perform(write) }
        unsynced.removeAll(keepingCapacity: true)
    }

    /// - Returns: how many writes were lost.
    mutating func crash(_ random: inout SimulationRandom) -> Int {
        let survivors = random.between(0, unsynced.count)
        for write in unsynced[..<survivors] { perform(write) }
        defer { unsynced = [] }
        if survivors < unsynced.count, case .append(_, let entries) = unsynced[survivors], !entries.isEmpty {
            torn = .append(nil, Array(entries[..<random.below(entries.count + 1)]))
        }
        return unsynced.count - survivors
    }

    // MARK: What may be wrong at a start

    var isDamaged: Bool { damagedAt != nil }
    var hasEntries: Bool { kept.count > head }

    /// Flips a bit in a record, if there is one.
    mutating func damage(_ random: inout SimulationRandom) -> Bool {
        guard hasEntries else { return false }
        damagedAt = base.index + UInt64(1 + random.below(kept.count - head))
        return true
    }

    /// Looks at all records, before anything is read.
    /// - Returns: whether a torn write was dropped.
    mutating func open() throws(MemberStop) -> Bool {
        // The real log has a witness file that records how far it was synced. So damage is always detected, and is never
        // mistaken for a torn write, even in the last record.
        guard damagedAt == nil else { throw .damaged }
        defer { torn = nil }
        return torn != nil
    }

    private mutating func perform(_ write: Write) {
        switch write {
        case .append(let newHardState, let entries):
            if let newHardState { hardState = newHardState }
            guard let first = entries.first else { return }
            precondition(first.index > base.index && first.index <= lastIndex.next, "the write leaves a gap in the log")
            kept.removeLast(Int(lastIndex.next.rawValue - first.index.rawValue))
            kept.append(contentsOf: entries)
        case .cutPrefix(let index):
            guard let term = term(at: index), index > base.index else { return }
            head += Int(index.rawValue - base.index.rawValue)
            base = (index, term)
            if head * 2 > kept.count {
                kept.removeFirst(head)
                head = 0
            }
            if let damaged = damagedAt, damaged <= index { damagedAt = nil }
        case .reset(let index, let term):
            base = (index, term)
            kept = []
            head = 0
            damagedAt = nil
        }
    }
}

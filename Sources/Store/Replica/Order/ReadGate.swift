/// Holds confirmed reads back until the state has reached their index. (Raft dissertation, 6.4, step 4.)
public struct ReadGate<Read> {
    private var waiting: [(index: LogIndex, reads: [Read])] = []

    public init() {}

    /// Whether no read waits.
    public var isEmpty: Bool { waiting.isEmpty }

    /// Returns the reads if they can be answered now. Otherwise keeps them and returns none.
    public mutating func admit(_ reads: [Read], confirmedAt index: LogIndex, applied: LogIndex) -> [Read] {
        guard index > applied else { return reads }
        waiting.append((index, reads))
        return []
    }

    /// Removes and returns the waiting reads that can be answered now, in the order of their arrival.
    public mutating func release(applied: LogIndex) -> [Read] {
        var released: [Read] = []
        for (index, reads) in waiting where index <= applied { released += reads }
        waiting.removeAll { $0.index <= applied }
        return released
    }

    /// Removes and returns the matching reads, although they cannot be answered yet.
    public mutating func withdraw(where matches: (Read) -> Bool) -> [Read] {
        let withdrawn = waiting.flatMap { $0.reads.filter(matches) }
        for position in waiting.indices { waiting[position].reads.removeAll(where: matches) }
        return withdrawn
    }
}

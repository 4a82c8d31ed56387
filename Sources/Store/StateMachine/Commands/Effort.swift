/// A read's remaining budget, counted in keys visited. Each costs a lookup, and a copy into the answer.
///
/// The store's own thread answers small reads, which is fastest, and leaves those to others that would hold it up.
struct Effort {
    /// The added cost of a record that has to be read from the history: docs/contributing/decisions/threads.md.
    static let ofColdRecord = 4

    /// The added cost of a record's bytes: one for each KiB.
    static func ofCopying(_ size: RecordSize) -> Int { size.storedBytes >> 10 }

    /// The same for records that were read already.
    static func ofCopying(_ records: [[UInt8]]) -> Int { records.reduce(0) { $0 + $1.count } >> 10 }

    /// Thrown when it is spent.
    struct Exceeded: Error {}

    var left: Int

    mutating func spend(_ cost: Int) throws {
        left -= cost
        if left < 0 { throw Exceeded() }
    }

    /// Whether so many keys can be looked at.
    func check(_ keys: Int64) throws { if keys > left { throw Exceeded() } }
}

extension KeyIndex {
    /// About how many keys a transaction that only reads would look at, whichever branch it takes.
    func keysRead(by transaction: TransactionCommand) -> Int {
        func keys(_ key: [UInt8], _ rangeEnd: [UInt8]) -> Int {
            rangeEnd.isEmpty ? 1 : countLive(in: KeyRange(key: key, rangeEnd: rangeEnd))
        }
        let compared = transaction.compares.reduce(0) { $0 + keys($1.key, $1.rangeEnd) }
        return (transaction.success + transaction.failure).reduce(compared) { sum, operation in
            switch operation {
            case .range(let query): sum + keys(query.key, query.rangeEnd)
            case .transaction(let nested): sum + keysRead(by: nested)
            case .put, .deleteRange: sum
            }
        }
    }
}

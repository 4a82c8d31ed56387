import StateMachine

/// The index of a snapshot's first records, built as they arrive. Installing the snapshot need not read those again.
public struct EarlyIndex: Sendable {
    /// The live state keeps its own index until the installation, so this one's memory comes on top.
    static let defaultLimit = 64 << 20
    /// About what a record adds to an index besides its key.
    private static let bytesPerRecord = 100

    private var index = HistoryIndex()
    /// The first record that is not in the index. It is nil while none is missing.
    private var rest: Revision?
    private var room: Int

    /// An index that is offered all records, from the first.
    init(limit: Int = defaultLimit) { room = limit }

    /// An index that leaves all records to a scan.
    public static var unused: EarlyIndex {
        var early = EarlyIndex()
        early.rest = Revision(main: 0)
        return early
    }

    /// Takes the history's next record. A malformed one ends the index, so that the scan reports it.
    mutating func offer(_ record: UnsafeRawBufferPointer, at key: HistoryKey) {
        guard rest == nil else { return }
        guard room > 0, let summary = try? RecordSummary(record, at: key.revision, tombstone: key.tombstone),
            (try? index.add(summary, of: record)) != nil
        else {
            rest = key.revision
            return
        }
        room -= Self.bytesPerRecord + summary.key.count
    }

    /// The whole index, with the missing records read from the files.
    consuming func completed(from files: StateFiles) throws -> HistoryIndex {
        if let rest { try ReadAhead.scan(files, from: rest) { try index.add($0) } }
        return index
    }
}

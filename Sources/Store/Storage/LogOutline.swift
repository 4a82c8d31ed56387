import Raft

/// A log's summary without its entries: enough to write the next record, to trim anywhere, and to begin another file.
struct LogOutline {
    private(set) var base = LogRecord.Position()
    private(set) var last = LogRecord.Position()
    private(set) var hardState = HardState()
    private(set) var metadata: [UInt8]?
    /// The last record before the log was last reset to a snapshot; 0 if it never was.
    private(set) var sequenceBeforeReset: UInt64 = 0
    /// The mark of the last record.
    var mark = RecordMark()
    /// Where each term begins, after the base.
    private var termStarts: [(first: LogIndex, term: Term)] = []

    /// The first record of a file, so that the log can be read without the earlier files.
    var summary: LogRecord {
        LogRecord(
            hardState: hardState, base: base,
            end: LogRecord.End(last: last, sequenceBeforeReset: sequenceBeforeReset), metadata: metadata)
    }

    func term(at index: LogIndex) -> Term { termStarts.last { $0.first <= index }?.term ?? base.term }

    init() {}

    /// Reads the summary of the earlier log from a file's first record.
    init(_ end: LogRecord.End, of record: LogRecord, _ mark: RecordMark) {
        base = record.base ?? LogRecord.Position()
        last = end.last
        hardState = record.hardState ?? HardState()
        metadata = record.metadata
        sequenceBeforeReset = end.sequenceBeforeReset
        self.mark = mark
        // The summary gives only the last entry's term. The terms of earlier entries are known only where their files are
        // read.
        if last.index > base.index { termStarts = [(last.index, last.term)] }
    }

    /// Applies a record that is not a file's first.
    mutating func apply(_ record: LogRecord, _ mark: RecordMark) {
        if let hardState = record.hardState { self.hardState = hardState }
        if let metadata = record.metadata { self.metadata = metadata }
        if let base = record.base { if record.isReset { reset(to: base) } else { trim(to: base) } }
        add(record.entries)
        self.mark = mark
    }

    private mutating func add(_ entries: [Entry]) {
        guard let first = entries.first, let last = entries.last else { return }
        while let start = termStarts.last, start.first >= first.index { termStarts.removeLast() }
        for entry in entries where entry.term != termStarts.last?.term { termStarts.append((entry.index, entry.term)) }
        self.last = LogRecord.Position(index: last.index, term: last.term)
    }

    private mutating func trim(to base: LogRecord.Position) {
        let next = base.index + 1
        let term = last.index > base.index ? self.term(at: next) : nil
        self.base = base
        termStarts.removeAll { $0.first <= next }
        if let term { termStarts.insert((next, term), at: 0) }
    }

    private mutating func reset(to base: LogRecord.Position) {
        self.base = base
        last = base
        termStarts = []
        sequenceBeforeReset = mark.sequence
    }
}

import ByteCoding
import StateMachine

/// Records which proposals of one run of a member have been applied.
///
/// Proposals arrive in order unless they were lost and made again, so one number nearly always suffices.
public struct SessionRecord: Sendable, Equatable {
    public let session: UInt64
    /// Every proposal up to this number was applied or never will be.
    private(set) var settled: UInt64 = 0
    /// The ranges of applied proposals above `settled`, ascending. A gap precedes each range.
    private(set) var runs: [ClosedRange<UInt64>] = []

    /// With more ranges than this the oldest gap is given up, so that lost proposals cannot make the state grow.
    static let maximumRuns = 1_000

    init(session: UInt64) { self.session = session }

    /// - Returns: whether the proposal is to be applied; false if it was before, or if its origin has given it up.
    mutating func admit(_ stamp: SessionStamp) -> Bool {
        if stamp.lowestAwaited > settled + 1 { settle(through: stamp.lowestAwaited - 1) }
        let sequence = stamp.sequence
        if sequence <= settled { return false }
        if runs.isEmpty, sequence == settled + 1 {
            settled = sequence
            return true
        }
        let index = runs.firstIndex { $0.upperBound >= sequence - 1 } ?? runs.count
        if index < runs.count, runs[index].contains(sequence) { return false }
        var run = sequence...sequence
        if index < runs.count, runs[index].upperBound == sequence - 1 {
            run = runs.remove(at: index).lowerBound...sequence
        }
        if index < runs.count, runs[index].lowerBound == sequence + 1 {
            run = run.lowerBound...runs.remove(at: index).upperBound
        }
        runs.insert(run, at: index)
        settle(through: runs.count > Self.maximumRuns ? runs[0].upperBound : settled)
        return true
    }

    private mutating func settle(through sequence: UInt64) {
        settled = max(settled, sequence)
        while let first = runs.first, first.lowerBound <= settled + 1 {
            settled = max(settled, first.upperBound)
            runs.removeFirst()
        }
    }

    /// Whether a proposal was applied or never will be.
    func isSettled(_ sequence: UInt64) -> Bool { sequence <= settled || runs.contains { $0.contains(sequence) } }
}

/// A proposal that changed nothing, because its origin has begun a later run since.
public struct OutdatedProposal: Sendable, Equatable {
    public var requestID: RequestID
    public var session: UInt64
    public var laterSession: UInt64
}

/// Records which proposals of each member's present run have been applied. The table is part of the replicated state,
/// so every member skips the same entries.
struct SessionTable: Sendable {
    enum Verdict: Equatable {
        case first
        /// It was applied before, or its origin no longer waits for it.
        case repeated
        /// The origin has begun a later run since.
        case outdated(by: UInt64)
    }

    private struct Row: Sendable {
        var origin: MemberID
        var record: SessionRecord
        var isChanged = false
    }
    /// A row for each member that has proposed something, sorted by id. There are few rows.
    private var rows: [Row] = []

    init(_ history: some HistoryLog) throws {
        try history.scanNotes(prefix: Self.prefix) { key, value in
            guard let origin = MemberNotes.member(in: key, after: Self.prefix),
                let record = value.withUnsafeBytes({ SessionRecord($0) })
            else {
                throw StateNoteError.unreadable(note: "a member's session")
            }
            rows.append(Row(origin: origin, record: record))
            return true
        }
    }

    subscript(origin: MemberID) -> SessionRecord? { rows.first { $0.origin == origin }?.record }

    func contains(_ origin: MemberID) -> Bool { rows.contains { $0.origin == origin } }

    mutating func admit(_ stamp: SessionStamp, from origin: MemberID) -> Verdict {
        let index = rows.firstIndex { $0.origin >= origin } ?? rows.count
        if index == rows.count || rows[index].origin != origin {
            rows.insert(Row(origin: origin, record: SessionRecord(session: stamp.session)), at: index)
        }
        let known = rows[index].record.session
        if stamp.session < known { return .outdated(by: known) }
        if stamp.session > known { rows[index].record = SessionRecord(session: stamp.session) }
        rows[index].isChanged = true
        return rows[index].record.admit(stamp) ? .first : .repeated
    }

    /// Drops the row of a member that was removed.
    mutating func forget(_ origin: MemberID, _ history: inout some HistoryLog) {
        guard contains(origin) else { return }
        rows.removeAll { $0.origin == origin }
        history.setNote(MemberNotes.key(Self.prefix, origin), nil)
    }

    /// Writes the rows that changed since the last call, so that many entries share one write.
    mutating func record(in history: inout some HistoryLog) {
        for index in rows.indices where rows[index].isChanged {
            rows[index].isChanged = false
            history.setNote(MemberNotes.key(Self.prefix, rows[index].origin), rows[index].record.encoded)
        }
    }

    func add(to digest: inout FNV1a) {
        for row in rows {
            digest.add(Int64(bitPattern: row.origin.rawValue))
            digest.add(row.record.encoded)
        }
    }

    private static let prefix = Array("session/".utf8)
}

extension SessionRecord {
    /// Format byte (1), session, what is settled, then both ends of each run; little-endian.
    fileprivate var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(17 + 16 * runs.count)
        bytes.append(1)
        bytes.appendLittleEndian(session)
        bytes.appendLittleEndian(settled)
        for run in runs {
            bytes.appendLittleEndian(run.lowerBound)
            bytes.appendLittleEndian(run.upperBound)
        }
        return bytes
    }

    /// Returns nil if the bytes are not a valid record.
    fileprivate init?(_ bytes: UnsafeRawBufferPointer) {
        var reader = ByteReader(bytes)
        func next() -> UInt64? { reader.littleEndian() }
        guard bytes.count >= 17, bytes.count % 16 == 1, reader.byte() == 1,
            let session = next(), let settled = next()
        else { return nil }
        self.init(session: session)
        self.settled = settled
        while let lower = next(), let upper = next() {
            guard lower <= upper, lower > (runs.last?.upperBound ?? settled), upper < .max else { return nil }
            runs.append(lower...upper)
        }
    }
}

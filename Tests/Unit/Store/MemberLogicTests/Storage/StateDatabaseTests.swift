import Raft
import SeededRandom
import StateMachine
import Testing

@testable import Storage

@Suite struct StateDatabaseTests {
    let directory: TemporaryDirectory
    init() throws { directory = try TemporaryDirectory() }

    func open(_ name: String = "state") throws -> StateDatabase {
        try StateDatabase(try StateFiles(path: directory.file(name)))
    }

    let configuration = ConfState(voters: [MemberID(1), MemberID(2)], learners: [MemberID(9)], autoLeave: true)

    /// Everything in a state, as text.
    func listing(_ state: StateDatabase) throws -> [String] {
        var lines: [String] = []
        try state.scan(from: Revision(main: 0), through: Revision(main: .max, sub: .max)) {
            revision, tombstone, record in
            lines.append(
                "\(revision.main)/\(revision.sub)\(tombstone ? "t" : "") \(String(decoding: record, as: UTF8.self))")
            return true
        }
        return lines
    }

    /// Near each other and far apart, in any order, removed ones and deletions among them.
    @Test func severalRecordsAreThoseThatEachReadFinds() throws {
        let state = try open()
        for main in 2...2_000 as ClosedRange<Int64> where !main.isMultiple(of: 7) {
            state.append(Revision(main: main), tombstone: main.isMultiple(of: 11), record: bytes("\(main)"))
            if main.isMultiple(of: 5) {
                state.append(Revision(main: main, sub: 1), tombstone: false, record: bytes("\(main).1"))
            }
        }
        try state.commit(applied: LogIndex(1), term: Term(1), configuration: configuration)
        try state.flush()
        let reader = state.reader()
        state.remove(Revision(main: 4), tombstone: false)
        var random = SplitMix64(seed: 1)
        for count in [0, 1, 4, 5, 40, 300] {
            for spread in [40, 2_100] as [Int64] {
                let all = (1...spread).flatMap { [Revision(main: $0), Revision(main: $0, sub: 1)] }
                let revisions = Array(all.shuffled(using: &random).prefix(count))
                #expect(
                    try reader.records(at: revisions) == revisions.map { try reader.record(at: $0, tombstone: false) })
                #expect(
                    try state.records(at: revisions) == revisions.map { try state.record(at: $0, tombstone: false) })
            }
        }
        #expect(try reader.records(at: (2...9).map { Revision(main: $0) }).compactMap(\.self).count == 7)
    }

    @Test func readsThroughTheWriterSeeTheUncommittedBatch() throws {
        let state = try open()
        let reader = state.reader()
        state.append(Revision(main: 2), tombstone: false, record: bytes("a"))
        state.append(Revision(main: 2, sub: 1), tombstone: true, record: bytes("b"))
        state.setNote(bytes("note"), bytes("one"))
        #expect(try state.record(at: Revision(main: 2), tombstone: false) == bytes("a"))
        #expect(try state.record(at: Revision(main: 2), tombstone: true) == nil)
        #expect(try state.readNote(bytes("note")) == bytes("one"))
        #expect(try listing(state) == ["2/0 a", "2/1t b"])
        #expect(try reader.record(at: Revision(main: 2), tombstone: false) == nil)

        try state.commit(applied: LogIndex(1), term: Term(1), configuration: configuration)
        #expect(try reader.record(at: Revision(main: 2), tombstone: false) == nil)
        let later = state.reader()
        #expect(try later.record(at: Revision(main: 2), tombstone: false) == bytes("a"))
        state.remove(Revision(main: 2), tombstone: false)
        state.append(Revision(main: 3), tombstone: false, record: bytes("c"))
        state.setNote(bytes("note"), nil)
        #expect(try listing(state) == ["2/1t b", "3/0 c"])
        #expect(try state.readNote(bytes("note")) == nil)
        try state.commit(applied: LogIndex(2), term: Term(1), configuration: configuration)
        // Readers that began before a compaction still see the records that it removes.
        #expect(try later.record(at: Revision(main: 2), tombstone: false) == bytes("a"))
        var revisions: [Int64] = []
        try later.scan(from: Revision(main: 0), through: Revision(main: 9)) { revision, _, _ in
            revisions.append(revision.main)
            return true
        }
        #expect(revisions == [2, 2])
        #expect(try listing(state) == ["2/1t b", "3/0 c"])
        #expect(try reader.record(at: Revision(main: 2), tombstone: false) == nil)
    }

    @Test func notesAreScannedByPrefixWithPendingOnesInPlace() throws {
        let state = try open()
        for key in ["a1", "a3", "a5", "b1"] { state.setNote(bytes(key), bytes("old")) }
        try state.commit(applied: LogIndex(1), term: Term(1), configuration: configuration)
        state.setNote(bytes("a0"), bytes("new"))
        state.setNote(bytes("a3"), nil)
        state.setNote(bytes("a5"), bytes("new"))
        state.setNote(bytes("a6"), bytes("new"))
        var seen: [String] = []
        try state.scanNotes(prefix: bytes("a")) { key, value in
            seen.append(String(decoding: key + bytes("=") + value, as: UTF8.self))
            return true
        }
        #expect(seen == ["a0=new", "a1=old", "a5=new", "a6=new"])
    }

    @Test func aScanStopsWhereItIsToldAndKeepsToItsBounds() throws {
        let state = try open()
        for main in 1...10 as ClosedRange<Int64> {
            state.append(Revision(main: main), tombstone: main == 7, record: bytes("\(main)"))
            if main == 5 { try state.commit(applied: LogIndex(1), term: Term(1), configuration: configuration) }
        }
        var seen: [Int64] = []
        try state.scan(from: Revision(main: 3), through: Revision(main: 7)) { revision, _, _ in
            seen.append(revision.main)
            return true
        }
        #expect(seen == [3, 4, 5, 6, 7])
        seen = []
        try state.scan(from: Revision(main: 3), through: Revision(main: 9)) { revision, _, _ in
            seen.append(revision.main)
            return revision.main < 6
        }
        #expect(seen == [3, 4, 5, 6])
    }

    /// Nothing of it may be held by the thread that read ahead: whoever opens the state next would find it locked, and a process that
    /// ends would close it twice.
    @Test func aStateCanBeOpenedAgainAtOnceAfterAScanOfAll() throws {
        for _ in 0..<150 {
            let state = try open()
            _ = try state.makeIndex()
        }
    }

    /// Enough for several parts, which another thread reads.
    @Test func aScanOfAllIsThatOfTheWholeRange() throws {
        let state = try open()
        let partBytes = 256 << 10
        var expected = [HistoryPart()]
        for main in 2...9_000 as ClosedRange<Int64> {
            let (revision, tombstone) = (Revision(main: main), main.isMultiple(of: 11))
            let record = KeyValueRecord(
                key: [UInt8](repeating: UInt8(main % 127), count: Int(main % 499)), createRevision: main - 1,
                version: main % 7, value: [1], lease: main % 3
            ).encoded()
            state.append(revision, tombstone: tombstone, record: record)
            try record.withUnsafeBytes {
                expected[expected.count - 1].append(try RecordSummary($0, at: revision, tombstone: tombstone), of: $0)
            }
            if expected[expected.count - 1].byteCount >= partBytes { expected.append(HistoryPart()) }
        }
        try state.commit(applied: LogIndex(1), term: Term(1), configuration: configuration)
        var all: [HistoryPart] = []
        try ReadAhead.scan(state.files, from: Revision(main: 0), partBytes: partBytes) { all.append($0) }
        #expect(all == expected)
        struct Refusal: Error {}
        for last in [expected[0], expected[1], expected[expected.count - 1]] {
            #expect(throws: Refusal.self) {
                try ReadAhead.scan(state.files, from: Revision(main: 0), partBytes: partBytes) {
                    if $0 == last { throw Refusal() }
                }
            }
        }
    }

    /// An index of 200,000 keys has about 3,200 leaves. Smaller parts would bring too few records to each.
    @Test func aPartHoldsFortyThousandRecordsOfShortKeys() throws {
        let state = try open()
        let record = KeyValueRecord(key: [UInt8](repeating: 1, count: 16), createRevision: 2, version: 1).encoded()
        for main in 2..<40_002 as Range<Int64> { state.append(Revision(main: main), tombstone: false, record: record) }
        try state.commit(applied: LogIndex(1), term: Term(1), configuration: configuration)
        var parts = 0
        try ReadAhead.scan(state.files, from: Revision(main: 0)) { _ in parts += 1 }
        #expect(parts == 1)
    }

    @Test func aMalformedRecordEndsAScanOfAll() throws {
        let state = try open()
        state.append(Revision(main: 2), tombstone: false, record: [0x0a, 0x7f])
        try state.commit(applied: LogIndex(1), term: Term(1), configuration: configuration)
        #expect(throws: CodecError.self) { try state.makeIndex() }
    }

    @Test func aCrashLeavesTheStateAtItsLastFlush() throws {
        let state = try open()
        for index in 1...30 as ClosedRange<UInt64> {
            state.append(Revision(main: Int64(index)), tombstone: false, record: bytes("v\(index)"))
            state.setNote(bytes("last"), bytes("\(index)"))
            try state.commit(applied: LogIndex(index), term: Term(3), configuration: configuration)
            if index == 20 {
                #expect(try state.files.durableApplied().index == .zero)
                #expect(
                    try state.flush() == AppliedMark(index: LogIndex(20), term: Term(3), configuration: configuration))
            }
        }
        #expect(try state.files.durableApplied().index == LogIndex(20))
        try directory.copy("state", to: "crashed")
        let crashed = try open("crashed")
        #expect(crashed.applied == AppliedMark(index: LogIndex(20), term: Term(3), configuration: configuration))
        #expect(try listing(crashed).count == 20)
        #expect(try crashed.readNote(bytes("last")) == bytes("20"))
    }

    @Test func aCleanCloseKeepsEverything() throws {
        do {
            let state = try open()
            state.append(Revision(main: 1), tombstone: false, record: bytes("kept"))
            try state.commit(applied: LogIndex(9), term: Term(2), configuration: configuration)
            state.append(Revision(main: 2), tombstone: false, record: bytes("never committed"))
        }
        let state = try open()
        #expect(state.applied.index == LogIndex(9))
        #expect(try listing(state) == ["1/0 kept"])
    }

    @Test func aReaderKeepsTheFilesOpen() throws {
        var state: StateDatabase? = try open()
        state?.append(Revision(main: 1), tombstone: false, record: bytes("here"))
        try state?.commit(applied: LogIndex(1), term: Term(1), configuration: configuration)
        let reader = try #require(state?.reader())
        state = nil
        #expect(try reader.record(at: Revision(main: 1), tombstone: false) == bytes("here"))
    }

    @Test func aFlushIsDueAfterSoManyEntriesOrBytes() throws {
        let state = try StateDatabase(
            try StateFiles(path: directory.file("state")), policy: FlushPolicy(entries: 10, bytes: 10_000))
        try state.commit(applied: LogIndex(9), term: Term(1), configuration: configuration)
        #expect(!state.needsFlush)
        try state.commit(applied: LogIndex(10), term: Term(1), configuration: configuration)
        #expect(state.needsFlush)
        try state.flush()
        #expect(!state.needsFlush)
        state.append(Revision(main: 1), tombstone: false, record: [UInt8](repeating: 1, count: 10_000))
        try state.commit(applied: LogIndex(11), term: Term(1), configuration: configuration)
        #expect(state.needsFlush)
    }
}

import SeededRandom
import Testing

@testable import StateMachine

@Suite struct HistoryIndexTests {
    /// Keys that differ early, late or only in their length. Zero bytes are among them.
    private func key(_ random: inout SplitMix64) -> [UInt8] {
        switch random.below(3) {
        case 0: bytes("/registry/pods/default/\(random.below(500))")
        case 1: bytes("/registry/\(random.below(100))")
        default: bytes("/registry/") + (0..<random.below(11)).map { _ in UInt8(random.below(2)) }
        }
    }

    private struct Row {
        var key: [UInt8]
        var record: [UInt8]
        var summary: RecordSummary
    }

    /// Puts and deletions, three in each transaction.
    private func history(count: Int) throws -> [Row] {
        var random = SplitMix64(seed: 1)
        var rows: [Row] = []
        for number in 0..<count {
            let revision = Revision(main: Int64(2 + number / 3), sub: Int64(number % 3))
            let tombstone = random.below(5) == 0
            let key = key(&random)
            let record = KeyValueRecord(
                key: key, createRevision: Int64(random.below(Int(revision.main))), version: Int64(random.below(9)),
                value: [UInt8](repeating: 1, count: random.below(50)), lease: Int64(random.below(3))
            ).encoded()
            let summary = try record.withUnsafeBytes { try RecordSummary($0, at: revision, tombstone: tombstone) }
            rows.append(Row(key: key, record: record, summary: summary))
        }
        return rows
    }

    private func part(_ rows: some Sequence<Row>) -> HistoryPart {
        var part = HistoryPart()
        for row in rows { row.record.withUnsafeBytes { part.append(row.summary, of: $0) } }
        return part
    }

    /// A line for each key, with all that the index knows of it.
    private func contents(of index: HistoryIndex) -> [String] {
        var lines: [String] = []
        index.keys.visit(KeyRange(key: [], rangeEnd: [0])) { key, entry in
            var line = "\(key) \(entry.createRevision) \(entry.version) \(entry.newest)"
            entry.older?.visit { older in
                line += " \(older)"
                return true
            }
            lines.append(line)
            return true
        }
        return lines
    }

    @Test(arguments: [0, 1, 2, 3_000])
    func aPartIsVisitedByKeyAndThenByRevision(count: Int) throws {
        let rows = try history(count: count)
        let expected = rows.sorted { a, b in
            a.key == b.key ? a.summary.revision < b.summary.revision : a.key.lexicographicallyPrecedes(b.key)
        }
        var keys: [[UInt8]] = []
        var revisions: [Revision] = []
        part(rows).visitInKeyOrder { summary, key in
            keys.append(key)
            revisions.append(summary.revision)
        }
        #expect(keys == expected.map(\.key))
        #expect(revisions == expected.map(\.summary.revision))
    }

    @Test(arguments: [1, 700, 5_000])
    func partsGiveTheSameIndexAsSingleRecords(partSize: Int) throws {
        let rows = try history(count: 5_000)
        var singly = HistoryIndex()
        for row in rows { try row.record.withUnsafeBytes { try singly.add(row.summary, of: $0) } }
        var inParts = HistoryIndex()
        for start in stride(from: 0, to: rows.count, by: partSize) {
            try inParts.add(part(rows[start...].prefix(partSize)))
        }
        #expect(contents(of: inParts) == contents(of: singly))
        #expect(inParts.leaseOfKey == singly.leaseOfKey)
        #expect(inParts.revision == singly.revision)
        #expect(inParts.keys.liveCount == singly.keys.liveCount)
        #expect(inParts.keys.storedBytes == singly.keys.storedBytes)
    }

    @Test func aPartThatIsOutOfOrderIsRefused() throws {
        let rows = try history(count: 9)
        var index = HistoryIndex()
        #expect(throws: CodecError.self) { try index.add(part([rows[8], rows[0]])) }
        index = HistoryIndex()
        try index.add(part([rows[8]]))
        #expect(throws: CodecError.self) { try index.add(part([rows[0]])) }
    }
}

import Raft
import Testing

@testable import Storage

@Suite struct EntrySpoolTests {
    @Test func entriesAreReadFromAnyPlaceAndLeaveNoFile() throws {
        let directory = try TemporaryDirectory()
        let state = directory.file("000001")
        let spool = EntrySpool(after: AppliedMark(index: LogIndex(10), term: Term(2)), beside: state)
        let entries = (11...40 as ClosedRange<UInt64>).map { index in
            Entry(
                term: Term(index / 4), index: LogIndex(index), kind: index == 13 ? .confChangeV2 : .normal,
                payload: [UInt8](repeating: UInt8(index), count: Int(index % 4) * 60_000))
        }
        try spool.append(entries)
        #expect(try Files.list(Files.parent(of: state)).isEmpty)
        for index in 10...40 as ClosedRange<UInt64> {
            let part = try #require(try spool.read(after: LogIndex(index)))
            #expect(part.term == Term(index / 4))
            #expect(part.entries.isEmpty == (index == 40))
            #expect(EntrySpool.weight(of: part.entries.dropLast()) < EntrySpool.blockWeight)
            let isRight = entries.dropFirst(Int(index) - 10).starts(with: part.entries)
            #expect(isRight, "after \(index)")
        }
        #expect(try spool.read(after: LogIndex(9)) == nil)
        #expect(try spool.read(after: LogIndex(41)) == nil)
    }
}

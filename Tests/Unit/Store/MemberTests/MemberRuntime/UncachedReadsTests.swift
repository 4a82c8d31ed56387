import StateMachine
import Testing

@testable import MemberRuntime

@Suite struct UncachedReadsTests {
    @Test func aHerdReadsEachLargeRecordOnce() {
        func record(_ revision: Revision) -> [UInt8] { [UInt8](repeating: UInt8(revision.main), count: 100_000) }
        let revisions = [Revision(main: 2), Revision(main: 3)]
        let herd = UncachedReads(
            revision: 9, reads: (0..<50).map { (CallID(loop: 0, count: UInt64($0)), revisions[$0 % 2]) })
        var asked: [Revision] = []

        let (answers, records) = herd.fetch { revision in
            asked.append(revision)
            return record(revision)
        }

        #expect(asked == revisions && records == revisions.map(record))
        #expect(answers.map(\.call) == herd.reads.map(\.call))
        let values: [[[UInt8]]] = answers.map {
            if case .range(.success(let result)) = $0.body { result.kvs } else { [] }
        }
        #expect(values == herd.reads.map { [record($0.record)] })
    }
}

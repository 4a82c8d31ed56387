import Raft
import StateMachine
import Testing

@testable import Storage

/// The tables that a merge of new records rewrites, and those that it leaves.
@Suite struct MergeTests {
    let directory: TemporaryDirectory
    let state: StateDatabase

    init() throws {
        directory = try TemporaryDirectory()
        state = try StateDatabase(StateFiles(path: directory.file("state")))
    }

    /// Appends records of 4 KiB, merges them with the older ones, and returns the names of all tables.
    @discardableResult
    func merge(_ revisions: ClosedRange<Int64>) throws -> Set<String> {
        let record = [UInt8](repeating: 7, count: 4096)
        for main in revisions { state.append(Revision(main: main), tombstone: false, record: record) }
        try state.commit(applied: state.applied.index + 1, term: Term(1), configuration: ConfState())
        try state.flush()
        try state.files.compact(all: false)
        return Set(try DatabaseInspection(state.files.path).checked.filter { $0.hasSuffix(".sst") })
    }

    @Test func aLargeTableOfHistoryIsMergedOnlyOnce() throws {
        try merge(1...1)
        let tables = try merge(2...2_500)
        #expect(try merge(2_501...2_510).intersection(tables).count == 1)
        #expect(try state.records(at: (1...2_510).map { Revision(main: $0) }).allSatisfy { $0?.count == 4096 })
    }

    @Test func smallMergesLeaveNoTrailOfTables() throws {
        for main: Int64 in 1...5 { #expect(try merge(main...main).count == 1) }
    }
}

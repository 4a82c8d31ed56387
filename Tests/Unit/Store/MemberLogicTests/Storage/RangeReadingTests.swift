import Foundation
import Raft
import StateMachine
import Testing

@testable import Storage

/// The reads of files that the records of a range take, as the kernel counts them for this thread.
@Suite(.enabled(if: FileManager.default.isReadableFile(atPath: countersPath), "the kernel does not count reads"))
struct RangeReadingTests {
    let directory: TemporaryDirectory
    let state: StateDatabase
    let record = [UInt8](repeating: 7, count: 300)

    init() throws {
        directory = try TemporaryDirectory()
        state = try StateDatabase(StateFiles(path: directory.file("state")))
        for main: Int64 in 1...10_000 { state.append(Revision(main: main), tombstone: false, record: record) }
        try state.commit(applied: LogIndex(1), term: Term(1), configuration: ConfState())
        try state.flush()
    }

    func counter(_ name: String) throws -> Int {
        let words = try String(contentsOfFile: countersPath, encoding: .utf8).split(whereSeparator: \.isWhitespace)
        let value = words.drop { $0 != name + ":" }.dropFirst().first.flatMap { Int($0) }
        return try #require(value)
    }

    func growth(of name: String, reading revisions: some Sequence<Int64>) throws -> Int {
        let before = try counter(name)
        let records = try state.reader().records(at: revisions.map { Revision(main: $0) })
        #expect(records.allSatisfy { $0 == record })
        return try counter(name) - before
    }

    @Test func neighboursAreReadSeveralBlocksAtATime() throws {
        // They lie in 77 blocks.
        #expect(try (1...20).contains(growth(of: "syscr", reading: 1_001...2_000)))
    }

    @Test func scatteredRecordsTakeOneBlockEach() throws {
        #expect(try growth(of: "rchar", reading: stride(from: 1, to: 10_000, by: 33)) < 303 * 5_000)
    }
}

private let countersPath = "/proc/thread-self/io"

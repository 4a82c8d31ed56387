import CRocksDBChecksum
import Foundation
import Raft
import StateMachine
import Testing

@testable import Storage

/// Large records, which RocksDB keeps in blob files.
@Suite struct BlobFileTests {
    static let recordSize = 20_000
    let directory: TemporaryDirectory
    init() throws { directory = try TemporaryDirectory() }

    var path: String { directory.file("state") }

    func record(_ number: Int) -> [UInt8] {
        let name = bytes("<record \(number)>")
        return name + [UInt8](repeating: UInt8(truncatingIfNeeded: number), count: Self.recordSize - name.count)
    }

    /// Makes one flush of the changes.
    func flush(_ state: StateDatabase, adding added: [Int] = [], removing removed: [Int] = []) throws {
        for number in added { state.append(Revision(main: Int64(number)), tombstone: false, record: record(number)) }
        for number in removed { state.remove(Revision(main: Int64(number)), tombstone: false) }
        try state.commit(applied: state.applied.index + 1, term: Term(1), configuration: ConfState())
        try state.flush()
    }

    /// A state with the records from 1 on, in so many blob files.
    func makeState(files: Int, of count: Int) throws -> StateDatabase {
        let state = try StateDatabase(StateFiles(path: path))
        for file in 0..<files { try flush(state, adding: Array(file * count + 1...(file + 1) * count)) }
        return state
    }

    /// The blob files in the directory. An opening must look for just these.
    func blobFiles() throws -> [String] {
        let names = try Files.list(path).filter { $0.hasSuffix(".blob") }.sorted()
        #expect(try DatabaseInspection(path).checked.filter { $0.hasSuffix(".blob") } == names)
        return names
    }

    func expect(_ state: StateDatabase, holds numbers: [Int]) throws {
        var found: [Int] = []
        try state.scan(from: Revision(main: 0), through: Revision(main: .max)) { revision, _, stored in
            found.append(Int(revision.main))
            #expect(Data(stored) == Data(record(Int(revision.main))))
            return true
        }
        #expect(found == numbers)
    }

    @Test func mergesLeaveTheFilesAloneAndTheSizeCountsThem() throws {
        let state = try makeState(files: 5, of: 10)
        let files = try blobFiles()
        try state.files.compact(all: false)
        #expect(try files.count == 5 && blobFiles() == files)
        #expect((50..<60).contains(state.files.size / Self.recordSize))
        try expect(state, holds: Array(1...50))
    }

    @Test func theSizeLeavesOutReplacedFilesThatAReaderStillHolds() throws {
        let state = try makeState(files: 5, of: 10)
        var backup = state.files.database.cursor(from: [0], to: [0xff], of: nil)
        _ = try backup.advance()
        try flush(state, removing: [1, 11, 21, 31, 41])
        try state.files.compact(all: true)
        let onDisk: Int = try Files.list(path).filter { $0.hasSuffix(".blob") }
            .reduce(0) { $0 + (try Files.size(of: "\(path)/\($1)")) }
        #expect(onDisk > 90 * Self.recordSize, "the cursor holds the replaced files")
        #expect((45..<50).contains(state.files.size / Self.recordSize))
        _ = try backup.advance()
    }

    @Test(arguments: 0..<3) func aFileWithoutARecordInUseGoesAndNoOtherIsCopied(file: Int) throws {
        let state = try makeState(files: 3, of: 10)
        var files = try blobFiles()
        let removed = file * 10 + 1...file * 10 + 10
        try flush(state, removing: Array(removed))
        try state.files.compact(all: false)
        files.remove(at: file)
        #expect(try blobFiles() == files)
        try expect(state, holds: (1...30).filter { !removed.contains($0) })
    }

    @Test func aRecordInUseDoesNotKeepTheRoomOfItsNeighbours() throws {
        let state = try makeState(files: 5, of: 10)
        try flush(state, removing: (1...50).filter { !$0.isMultiple(of: 10) })
        try state.files.compact(all: false)
        #expect(state.files.size < 10 * Self.recordSize)
        let files = try blobFiles()
        try expect(state, holds: [10, 20, 30, 40, 50])
        // The next merge copies nothing again.
        try flush(state, adding: [51])
        try state.files.compact(all: false)
        #expect(try blobFiles().starts(with: files))
    }

    @Test func onlyRewritingAllFilesErasesASingleRecord() throws {
        let state = try makeState(files: 2, of: 10)
        try flush(state, removing: [4])
        for all in [false, true] {
            try state.files.compact(all: all)
            let isOnDisk = try contents(of: path).values.contains { $0.range(of: Data("<record 4>".utf8)) != nil }
            #expect(isOnDisk == !all)
            #expect(state.files.unusedBlobBytes / Self.recordSize == (all ? 0 : 1))
            #expect(try blobFiles().count == (all ? 1 : 2))
        }
        try expect(state, holds: (1...20).filter { $0 != 4 })
    }

    @Test func manySmallFilesAreJoined() throws {
        let state = try makeState(files: 70, of: 1)
        try state.files.compact(all: false)
        #expect(try blobFiles().count == 1)
        try expect(state, holds: Array(1...70))
    }

    @Test func ourChecksumEqualsThatOfRocksDB() {
        let bytes = record(3).map(CChar.init(truncatingIfNeeded:))
        for count in [0, 1, 7, 8, 9, 4_097, Self.recordSize] {
            #expect(extend_for_rocksdb(UInt32(count), bytes, count) == extend_by_rocksdb(UInt32(count), bytes, count))
        }
    }
}

import Synchronization
import Testing

@testable import Storage

@Suite struct DatabaseTests {
    let directory: TemporaryDirectory
    init() throws { directory = try TemporaryDirectory() }

    func open(_ name: String = "db", settings: String = "") throws -> Database {
        try Database(path: directory.file(name), options: .init(settings: settings))
    }

    func keys(_ database: Database, from first: String = "", to end: String = "~", of snapshot: Snapshot? = nil) throws
        -> [String]
    {
        var keys: [String] = []
        var cursor = database.cursor(from: bytes(first), to: bytes(end), of: snapshot)
        while try cursor.advance() { keys.append(cursor.withEntry { key, _ in String(decoding: key, as: UTF8.self) }) }
        return keys
    }

    @Test func aBatchTakesEffectInItsOrder() throws {
        let database = try open()
        let batch = WriteBatch()
        for key in ["a", "b", "c", "d"] { batch.put(bytes(key), bytes("1")) }
        batch.deleteRange(from: bytes("b"), to: bytes("d"))
        batch.put(bytes("c"), bytes("2"))
        #expect(batch.count == 6)
        try database.write(batch, .synced)
        #expect(try keys(database) == ["a", "c", "d"])
        #expect(try database.get(bytes("c")) == bytes("2"))
        #expect(try database.get(bytes("b")) == nil)
        batch.clear()
        #expect(batch.isEmpty)
    }

    @Test(arguments: [0, 1, 1_022, 1_023, 5_000]) func aValueOfTwoPartsIsStoredWhole(tailBytes: Int) throws {
        let database = try open()
        let batch = WriteBatch()
        let value = (0..<2 + tailBytes).map { UInt8(truncatingIfNeeded: $0) }
        bytes("key").withUnsafeBytes { key in
            value.withUnsafeBytes { batch.put(key, .init(rebasing: $0[..<2]), .init(rebasing: $0[2...])) }
        }
        try database.write(batch, .unlogged)
        #expect(try database.get(bytes("key")) == value)
    }

    @Test func aCursorKeepsToItsBoundsAndItsSnapshot() throws {
        let database = try open()
        let batch = WriteBatch()
        for key in ["a", "b", "c", "d"] { batch.put(bytes(key), bytes("1")) }
        try database.write(batch, .unlogged)
        let snapshot = database.snapshot()
        batch.clear()
        batch.delete(bytes("b"))
        try database.write(batch, .unlogged)
        #expect(try keys(database, from: "b", to: "d") == ["c"])
        #expect(try keys(database, from: "b", to: "d", of: snapshot) == ["b", "c"])
        #expect(try keys(database, from: "x").isEmpty)
    }

    @Test(arguments: ["", "enable_blob_files=true"])
    func aFlushPausesBetweenItsWritesAndLaterWorkDoesNot(settings: String) throws {
        let database = try open(settings: "compression=kNoCompression;" + settings)
        let batch = WriteBatch()
        for key in UInt8(0)..<128 { batch.put([key], [UInt8](repeating: key, count: 64 << 10)) }
        try database.write(batch, .unlogged)
        let pauses = Mutex<[Int]>([])
        try database.flush { writtenBytes in pauses.withLock { $0.append(writtenBytes) } }
        let written = pauses.withLock { $0 }
        #expect(written.first == 0 && written.count >= 8)
        #expect(try #require(written.last) >= 7 << 20)

        try database.write(batch, .unlogged)
        try database.compact(from: [], to: [0xff], all: true)
        #expect(pauses.withLock { $0 } == written)
    }

    @Test func onlyFlushedDataIsInThePersistedTier() throws {
        let database = try open()
        let batch = WriteBatch()
        batch.put(bytes("key"), bytes("value"))
        try database.write(batch, .unlogged)
        #expect(try database.get(bytes("key"), tier: .persisted) == nil)
        try database.flush()
        #expect(try database.get(bytes("key"), tier: .persisted) == bytes("value"))
        #expect(database.integerProperty("rocksdb.estimate-num-keys") == 1)
        #expect(database.property("rocksdb.no-such-property") == nil)
    }

    @Test func aCheckpointIsADatabaseOfItsOwn() throws {
        let database = try open()
        let batch = WriteBatch()
        batch.put(bytes("key"), bytes("value"))
        try database.write(batch, .synced)
        try database.checkpoint(to: directory.file("copy"))
        #expect(try open("copy").get(bytes("key")) == bytes("value"))
    }

    @Test func anErrorNamesTheDatabase() throws {
        do {
            _ = try open(settings: "no_such_option=1")
            Issue.record("an unknown option was taken")
        } catch let error as RocksDBError {
            #expect(error.description.contains(directory.file("db")) && error.description.contains("no_such_option"))
        }
        let database = try open()
        #expect(throws: RocksDBError.self) { try open() }
        _ = database.path
    }
}

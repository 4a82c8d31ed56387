import Testing

@testable import Agent

@Suite struct DumpCheckTests {
    private func isWhole(_ bytes: [UInt8], hasJournal: Bool = false) -> Bool {
        let head = Array(bytes.prefix(DumpCheck.edgeBytes))
        let tail = Array(bytes.suffix(DumpCheck.edgeBytes))
        return DumpCheck.complaint(head: head, tail: tail, length: Int64(bytes.count), hasJournal: hasJournal) == nil
    }

    /// Returns a database of three pages of 512 bytes.
    private func sqlite() -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: 1_536)
        bytes.replaceSubrange(0..<16, with: Array("SQLite format 3\0".utf8))
        bytes[16] = 2
        bytes[31] = 3
        return bytes
    }

    @Test func aDumpWithoutContentIsFoundByItsName() {
        let nothingPacked: [UInt8] = [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 3, 3, 0, 0, 0, 0, 0, 0, 0, 0, 0]
        var packed = nothingPacked
        packed[16] = 1
        #expect(DumpCheck.isEmptyDump(named: "shop.sql", tail: [], length: 0))
        #expect(DumpCheck.isEmptyDump(named: "shop.sql.gz", tail: nothingPacked, length: 20))
        #expect(!DumpCheck.isEmptyDump(named: "shop.sql.gz", tail: packed, length: 20))
        #expect(!DumpCheck.isEmptyDump(named: "shop.lock", tail: [], length: 0))
    }

    @Test(arguments: [
        ["--\n-- PostgreSQL database dump\n--\n", "--\n-- PostgreSQL database dump complete\n--\n\n\\unrestrict a\n"],
        ["--\n-- PostgreSQL database cluster dump\n--\n", "--\n-- PostgreSQL database cluster dump complete\n--\n"],
        ["-- MySQL dump 10.13  Distrib 8.0.36\n", "-- Dump completed on 2027-01-03  3:00:01\n"],
        ["/*M!999999\\- enable the sandbox mode */ \n-- MariaDB dump 10.19\n", "-- Dump completed\n"],
    ])
    func aTextDumpNeedsItsLastLine(edges: [String]) {
        let rows: String = edges[0] + String(repeating: "INSERT INTO orders VALUES (1);\n", count: 500)
        let whole: String = rows + edges[1]
        #expect(isWhole(Array(whole.utf8)))
        #expect(!isWhole(Array(rows.utf8)))
    }

    @Test func theEndOfOneDatabaseDoesNotEndADumpOfAll() {
        let text = "--\n-- PostgreSQL database cluster dump\n--\n\n-- PostgreSQL database dump complete\n--\n"
        #expect(!isWhole(Array(text.utf8)))
    }

    @Test(arguments: ["", "\n", "SQLite", "CREATE TABLE orders (id int);", "a\nb\n-- MySQL dump is a tool\n"])
    func anyOtherFileIsNotJudged(text: String) { #expect(isWhole(Array(text.utf8))) }

    @Test func sqliteNeedsItsPagesUnlessAJournalMayHaveThem() {
        let short = Array(sqlite().prefix(1_024))
        #expect(isWhole(sqlite()))
        #expect(!isWhole(short))
        #expect(!isWhole(Array(short.prefix(50))))
        #expect(isWhole(short, hasJournal: true))
    }

    @Test func anOutdatedCountOfPagesIsIgnored() {
        var short = Array(sqlite().prefix(1_024))
        short[27] = 1
        #expect(isWhole(short))
    }
}

import ComponentFiles

/// Finds a dump or a database file that is cut short, by its first and last bytes. It does no I/O.
///
/// A dump whose command has failed half-way is saved and restored like a whole one, and many programs start on it.
enum DumpCheck {
    /// The number of bytes that it needs from each end of a file.
    static let edgeBytes = 4 << 10
    /// The endings of the files beside an SQLite database that may hold its missing pages.
    static let journalSuffixes = ["-wal", "-journal"]

    /// The comments with which a program begins and ends its text.
    private static let forms: [(program: String, opening: String, closing: String)] = [
        ("pg_dump", "-- PostgreSQL database dump", "\n-- PostgreSQL database dump complete"),
        ("pg_dumpall", "-- PostgreSQL database cluster dump", "\n-- PostgreSQL database cluster dump complete"),
        ("mysqldump", "-- MySQL dump ", "\n-- Dump completed"),
        ("mariadb-dump", "-- MariaDB dump ", "\n-- Dump completed"),
    ]
    private static let sqliteHeaderBytes = 100

    /// Returns the end of a sentence about the file; nil if it is whole, or of no known kind.
    static func complaint(head: [UInt8], tail: [UInt8], length: Int64, hasJournal: Bool) -> String? {
        if head.starts(with: FolderMirror.sqliteSignature) {
            return hasJournal ? nil : complaint(aboutSQLite: head, length: length)
        }
        let lines = head.split(separator: UInt8(ascii: "\n")).prefix(2)
        for form in forms where lines.contains(where: { $0.starts(with: form.opening.utf8) }) {
            let closing: [UInt8] = Array(form.closing.utf8)
            let isClosed = tail.indices.contains { tail[$0...].starts(with: closing) }
            return isClosed ? nil : "lacks the last line that \(form.program) writes"
        }
        return nil
    }

    /// Whether a file has the name of a dump and no content, as after a program that could not log in.
    static func isEmptyDump(named name: String, tail: [UInt8], length: Int64) -> Bool {
        guard [".sql", ".sql.gz", ".dump"].contains(where: { name.hasSuffix($0) }) else { return false }
        // gzip ends with the checksum and the length of its input.
        return length == 0 || (name.hasSuffix(".gz") && tail.suffix(8).allSatisfy { $0 == 0 })
    }

    /// The offsets are those of https://www.sqlite.org/fileformat.html, 1.3.
    private static func complaint(aboutSQLite head: [UInt8], length: Int64) -> String? {
        guard head.count >= sqliteHeaderBytes else { return "ends within SQLite's header" }
        func number(_ range: Range<Int>) -> Int64 {
            var value: Int64 = 0
            for byte in head[range] { value = value * 256 + Int64(byte) }
            return value
        }
        // The count of pages is valid only if these two counters agree.
        guard number(24..<28) == number(92..<96) else { return nil }
        let pageBytes: Int64 = number(16..<18) == 1 ? 65_536 : number(16..<18)
        let expected: Int64 = pageBytes * number(28..<32)
        return length < expected ? "has \(length) of the \(expected) bytes that its header of SQLite names" : nil
    }
}

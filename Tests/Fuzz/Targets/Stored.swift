@testable import Storage

/// Fuzzes the files on the disk.
extension FuzzTarget {
    static let stored = [manifest, logRecord]

    /// RocksDB's list of its files, which is scanned before it reads it.
    private static let manifest = FuzzTarget(name: "manifest") { file in
        let (verdict, records) = file.withUnsafeBytes(ManifestScan.scan)
        switch verdict {
        case .whole: break
        case .torn(let offset), .damaged(let offset):
            try expect(file.indices.contains(offset), "the damage lies within the file")
        }
        _ = DatabaseFileList(records)
    }

    /// A record of the log whose checksum is right, whoever made it. The first byte says what parts it has.
    private static let logRecord = FuzzTarget(name: "log-record") { bytes in
        var pieces = Pieces(bytes)
        let parts = pieces.byte()
        let content = pieces.remainder()
        guard let record = content.withUnsafeBytes({ LogRecord($0, parts: parts) }) else { return }
        var file = LogSegment.Header(number: 1, salt: LogSalt(7), predecessor: RecordMark()).encoded
        _ = record.encode(into: &file, after: RecordMark(), salt: LogSalt(7))
        try expect(file.count == LogSegment.Header.size + record.size, "a record has the size that it says")
        try file.withUnsafeBytes { file in
            guard let header = LogSegment.Header(file) else { throw Finding("a header is not read") }
            var reader = LogSegmentReader(file, header)
            guard case .record(_, let parts, let content) = reader.next() else { throw Finding("a record is not read") }
            let found = LogRecord(UnsafeRawBufferPointer(rebasing: file[content]), parts: parts)
            try expect(found == record, "a record comes back")
            try expect(reader.next() == .end, "nothing follows it")
        }
    }
}

import Raft

/// The content of a log's files, read without changing them, and checked: each record follows the one before it,
/// through all files.
///
/// Each record was synced before the next was begun. So one that is not whole was being written when the machine stopped if it is the last
/// and nothing shows that its sync had returned; else it is damage.
struct LogReading {
    /// The record that was being written when the machine stopped.
    struct TornRecord: Equatable {
        var path: String
        var offset: Int

        /// Returns the notice for the operator.
        /// - Parameter kept: where the file is as it was, if it is being repaired.
        func notice(kept: String? = nil) -> String {
            "the last record of \(path), at byte \(offset), is not whole, as when the machine stops during a write; nothing shows that "
                + "an entry or a vote in it had been acknowledged, and it \(kept.map { "was dropped (the file as it was: \($0))" } ?? "is dropped")"
        }
    }

    /// There is no log yet.
    var isNew: Bool { segments.isEmpty }
    /// Oldest first.
    private(set) var segments: [LogSegment] = []
    /// The files that hold no records: the one prepared as the log's next file, or one whose preparation was interrupted.
    private(set) var unused: [String] = []
    private(set) var salt = LogSalt(0)
    /// Where the next record goes in the newest file.
    private(set) var end = 0
    private(set) var torn: TornRecord?
    /// The newest file's last whole record, to be written once more: see `LogTailBytes`.
    private(set) var tail: LogTailBytes?
    private(set) var outline = LogOutline()
    private(set) var recovered = RecoveredLog()

    private let files: LogFiles
    private let checks: StorageChecks
    /// The entry that `recovered.entries` begins with, or would.
    private var first = LogIndex(1)

    /// Throws `StorageError` for files that are not what was written, and for entries that are missing.
    init(_ files: LogFiles, checks: StorageChecks = .all) throws {
        self.files = files
        self.checks = checks
        guard Files.exists(files.records) else { return }
        let names = try Files.list(files.records)
        if names.contains("CURRENT") {
            throw StorageError(
                .unknownFormat, files.records,
                "the log in \(files.records) is a RocksDB database, as earlier versions wrote it; run the version "
                    + "that wrote it, or \(StorageError.adviceAfterLoss)")
        }
        var begun: [(header: LogSegment.Header, path: String)] = []
        for number in names.filter({ $0.hasSuffix(LogSegment.suffix) }).compactMap({ UInt64($0.dropLast(4)) }).sorted()
        {
            let path = files.records + "/" + LogSegment.name(number)
            let start = try Files.read(path, upTo: LogSegment.Header.size)
            guard let header = start.withUnsafeBytes({ LogSegment.Header($0) }),
                header.number == number || header.salt.value == 0
            else { throw StorageError.damaged(path, "it does not begin as a file of the log with its number does") }
            if header.salt.value == 0 {
                unused.append(path)
                continue
            }
            if let before = begun.last, before.header.number + 1 != number {
                throw StorageError.damaged(
                    files.records + "/" + LogSegment.name(before.header.number + 1),
                    "it is missing, though there are newer ones")
            }
            begun.append((header, path))
        }
        // All files share one buffer, because the page faults of new memory take longer than the reading.
        let largest = try begun.map { try Files.size(of: $0.path) }.max() ?? 0
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: largest, alignment: LogRecord.alignment)
        defer { buffer.deallocate() }
        for (place, file) in begun.enumerated() {
            let bytes = try Files.read(file.path, into: buffer)
            try read(bytes, file.header, file.path, isNewest: place == begun.count - 1)
        }
        try settle()
    }

    private mutating func read(
        _ bytes: UnsafeRawBufferPointer, _ header: LogSegment.Header, _ path: String, isNewest: Bool
    ) throws {
        if let former = segments.last {
            guard header.predecessor == outline.mark || !checks.contains(.chain) else {
                throw StorageError.damaged(
                    former.path,
                    "it ends after record \(outline.mark.sequence), and \(path) goes on after record "
                        + "\(header.predecessor.sequence): one of the two files is of another time, or lacks a part"
                )
            }
        } else {
            outline.mark = header.predecessor
        }
        segments.append(LogSegment(number: header.number, path: path, size: bytes.count))
        salt = header.salt
        var reader = LogSegmentReader(bytes, header, checks: checks.contains(.chain))
        var isFirst = true
        // Where the last record begins, the file's header counted to the first.
        var lastStart = 0
        defer {
            if isNewest, !isFirst {
                tail = LogTailBytes(
                    offset: lastStart, bytes: [UInt8](UnsafeRawBufferPointer(rebasing: bytes[lastStart..<end])))
            }
        }
        reading: while true {
            end = reader.offset
            switch reader.next() {
            case .record(let mark, let parts, let content):
                guard let record = LogRecord(UnsafeRawBufferPointer(rebasing: bytes[content]), parts: parts) else {
                    throw StorageError.damaged(path, "the record at byte \(end) has a form that is not known here")
                }
                guard isFirst == (record.end != nil) || !checks.contains(.chain) else {
                    throw StorageError.damaged(path, "the record at byte \(end) is out of its place")
                }
                if !isFirst { lastStart = end }
                isFirst = false
                try replay(record, mark)
            case .end: break reading
            case .invalid:
                guard isNewest, !isFirst, !reader.hasLaterRecords() else {
                    throw StorageError.damaged(path, "the record at byte \(end) is not what was written")
                }
                torn = TornRecord(path: path, offset: end)
                return
            }
        }
        // A file's header is written together with its first record, so a file without a record is damaged. So is the newest
        // file if a later record follows the zeros.
        guard !isFirst, !isNewest || !reader.hasLaterRecords() else {
            throw StorageError.damaged(path, "the record at byte \(end) is missing")
        }
    }

    private mutating func replay(_ record: LogRecord, _ mark: RecordMark) throws {
        if let end = record.end {
            if segments.count == 1 {
                outline = LogOutline(end, of: record, mark)
                first = end.last.index + 1
            } else {
                outline.mark = mark
            }
            return
        }
        let next = record.entries.first?.index
        let fits =
            next.map { $0 > outline.base.index && $0.rawValue <= outline.last.index.rawValue + 1 }
            ?? (record.isReset || (record.base?.index ?? .zero) <= outline.last.index)
        guard fits else {
            throw StorageError.damaged(
                segments[segments.count - 1].path,
                "record \(mark.sequence) does not continue the log, which holds the entries after \(outline.base.index.rawValue) up to "
                    + "\(outline.last.index.rawValue)")
        }
        outline.apply(record, mark)
        segments.updateLastIndexes(after: record, last: outline.last.index)
        if record.isReset {
            first = outline.last.index + 1
            recovered.entries = []
        }
        guard let next else { return }
        if next < first {
            first = next
            recovered.entries = record.entries
        } else {
            recovered.entries.removeLast(recovered.entries.count - Int(next.rawValue - first.rawValue))
            recovered.entries.append(contentsOf: record.entries)
        }
    }

    /// Leaves out what had been trimmed.
    private mutating func settle() throws {
        recovered.hardState = outline.hardState
        recovered.metadata = outline.metadata
        recovered.base = (outline.base.index, outline.base.term)
        let next = outline.base.index + 1
        guard first <= next else {
            throw StorageError.damaged(
                files.records + "/" + LogSegment.name((segments.first?.number ?? 1) - 1),
                "it is missing: the log in \(files.records) lacks the entries \(next.rawValue) to \(first.rawValue - 1)"
            )
        }
        recovered.entries.removeFirst(min(recovered.entries.count, Int(next.rawValue - first.rawValue)))
    }

    /// The witness note for the log as it is now.
    var witness: WitnessNote { WitnessNote(outline) }

    /// Throws if the log holds less than its witness saw; answers what to tell the operator of other differences.
    func notices(comparedWith noted: LogFiles.Witness) throws -> [String] {
        guard checks.contains(.witness) else { return [] }
        switch noted {
        case .valid(let noted):
            if !witness.covers(noted, sequenceBeforeReset: outline.sequenceBeforeReset) {
                throw noted.missing(from: torn?.path ?? files.records, holding: witness)
            }
            return witness.notice(ofLosing: noted, in: files.records).map { [$0] } ?? []
        case .damaged: return [noticeOfOpeningUnwitnessed("does not check")]
        case .missing: return outline.last.index == .zero ? [] : [noticeOfOpeningUnwitnessed("is missing")]
        }
    }

    private func noticeOfOpeningUnwitnessed(_ reason: String) -> String {
        "\(files.witnessPath) \(reason); the log was opened without it, and whether it is all that was acknowledged is not "
            + "known. A new note was made"
    }
}

/// A log's last record as it was read. That may have been from the system's memory alone: a process that was killed between the
/// write and the sync, or whose sync failed, leaves a record there that the disk lacks. To sync it now would not be enough, since Linux takes pages
/// that it failed to write for written (https://wiki.postgresql.org/wiki/Fsync_Errors). So a start writes these bytes once more, and then syncs them.
/// The records before this one are on the disk: each was synced before the next was begun.
struct LogTailBytes {
    var offset: Int
    var bytes: [UInt8]
}

extension [LogSegment] {
    /// Updates each file's `last` after a record was written to the newest file. A reset voids all entries of the older
    /// files, and an append replaces those from its first index on.
    mutating func updateLastIndexes(after record: LogRecord, last: LogIndex) {
        if record.isReset {
            for place in indices { self[place].last = .zero }
        } else if let first = record.entries.first?.index {
            for place in indices where self[place].last >= first { self[place].last = LogIndex(first.rawValue - 1) }
        }
        self[count - 1].last = last
    }
}

import Foundation
import Raft
import Testing

@testable import Storage

/// Checks how a log with damaged files opens.
@Suite struct LogDamageTests {
    let directory: TemporaryDirectory
    var log: String { directory.file("log") }
    /// Small files: twelve records fill two of them, and half a third.
    static let fileSize = 8192

    /// A log of twelve records, and its witness as it was before the last one.
    init() throws {
        directory = try TemporaryDirectory()
        let (log, _) = try open()
        for index in 1...12 as ClosedRange<UInt64> {
            if index == 12 { try directory.copy("log/witness", to: "witness-of-11") }
            try log.append(
                hardState: index == 1 ? HardState(term: Term(1), vote: MemberID(1)) : nil,
                entries: entries(index...index, term: 1, size: 1500))
        }
    }

    func open() throws -> (RaftLog, RecoveredLog) {
        try RaftLog.open(directory: log, segmentSize: Self.fileSize)
    }

    /// The log's files, oldest first, without those that it has not got to.
    func files() throws -> [String] {
        try Files.list(log + "/records").map { log + "/records/" + $0 }.filter { path in
            try Files.read(path).withUnsafeBytes { LogSegment.Header($0) }?.salt.value != 0
        }
    }

    func newest() throws -> String { try #require(try files().last) }

    func change(_ path: String, _ body: (inout [UInt8]) throws -> Void) throws {
        var bytes = try Files.read(path)
        try body(&bytes)
        try Files.write(bytes, to: path)
    }

    func flip(_ path: String, at offset: Int) throws { try change(path) { $0[offset] ^= 0x41 } }

    /// Writes over the end of the last record, from so many bytes before its end.
    func garble(last count: Int, with byte: UInt8 = 0) throws {
        try change(newest()) { bytes in
            let end = records(in: bytes).end
            bytes.replaceSubrange(end - count..<end, with: repeatElement(byte, count: count))
        }
    }

    func replace(_ path: String, with other: String) throws {
        try Files.remove(log + "/" + path)
        try directory.copy(other, to: "log/" + path)
    }

    /// As if the machine had stopped before the last append returned.
    func forgetThatTheLastRecordWasSynced() throws { try replace("witness", with: "witness-of-11") }

    /// Opens the log, which must be refused as `kind` without a byte changed.
    func expectRefusal(_ kind: StorageError.Kind, naming text: String, location: SourceLocation = #_sourceLocation)
        throws
    {
        let before = try contents(of: log)
        do {
            _ = try open()
            Issue.record("the damaged log was opened", sourceLocation: location)
        } catch let error as StorageError {
            #expect(error.kind == kind, "\(error)", sourceLocation: location)
            #expect(error.description.contains(text), "\(error)", sourceLocation: location)
        }
        #expect(try contents(of: log) == before, sourceLocation: location)
    }

    @Test func aWholeLogIsOpenedWithoutANotice() throws {
        let (_, recovered) = try open()
        #expect(recovered.entries == entries(1...12, term: 1, size: 1500))
        #expect(recovered.notices.isEmpty)
        #expect(try files().count == 3)
    }

    // MARK: The last record

    /// A sector that was never written keeps its old bytes: zeros, or data from an earlier use of the file.
    @Test(arguments: [(1, 9), (8, 0), (700, 0), (700, 9), (1400, 9), (1540, 9)])
    func aLastRecordThatDidNotAllArriveIsDroppedWithANotice(count: Int, byte: UInt8) throws {
        try forgetThatTheLastRecordWasSynced()
        try garble(last: count, with: byte)
        let path = try newest()
        let before = try Files.read(path)
        do {
            let (log, recovered) = try open()
            #expect(recovered.entries == entries(1...11, term: 1, size: 1500))
            #expect(recovered.hardState.vote == MemberID(1))
            let notice = try #require(recovered.notices.first)
            #expect(recovered.notices.count == 1 && notice.contains(path))
            // The file as it was is kept, and the log goes on.
            #expect(try Files.read(self.log + "/damaged/" + Files.name(of: path)) == before)
            try log.append(hardState: nil, entries: entries(12...13, term: 2))
        }
        let (_, recovered) = try open()
        #expect(recovered.entries == entries(1...11, term: 1, size: 1500) + entries(12...13, term: 2))
        #expect(recovered.notices.isEmpty)
    }

    @Test func aTornRecordIsMendedOnce() throws {
        try forgetThatTheLastRecordWasSynced()
        try garble(last: 100)
        #expect(try open().1.notices.count == 1)
        #expect(try open().1.notices.isEmpty)
    }

    @Test func aLastRecordOfWhichNothingArrivedWasNeverThere() throws {
        try forgetThatTheLastRecordWasSynced()
        try garble(last: records(in: Files.read(newest())).end - (records(in: Files.read(newest())).starts.last ?? 0))
        let (_, recovered) = try open()
        #expect(recovered.entries.count == 11 && recovered.notices.isEmpty)
    }

    @Test(arguments: [1, 100, 1536])
    func aLastRecordThatHadBeenSyncedIsMissed(count: Int) throws {
        try garble(last: count, with: 9)
        try expectRefusal(.missingEntries, naming: "acknowledged entries are missing")
        try garble(last: count)
        try expectRefusal(.missingEntries, naming: "had been synced to index 12 of term 1")
    }

    @Test(arguments: [3, 48])
    func aLostCommitIndexIsNotMissedButSaid(count: Int) throws {
        do {
            let (log, _) = try open()
            try log.append(
                hardState: HardState(term: Term(1), vote: MemberID(1), commit: LogIndex(12)), entries: [])
        }
        try garble(last: count, with: count == 48 ? 0 : 7)
        let (_, recovered) = try open()
        #expect(recovered.entries.count == 12)
        #expect(recovered.hardState == HardState(term: Term(1), vote: MemberID(1)))
        #expect(recovered.notices.last?.contains("the last 1 records of the log") == true)
    }

    // MARK: Anything else

    @Test func everyFlippedByteOfEveryEarlierRecordIsDamage() throws {
        let whole = try Files.read(newest())
        let last = try #require(records(in: whole).starts.last)
        var changed = whole
        for offset in 0..<last {
            changed[offset] ^= 1 << UInt8(offset % 8)
            let isDamage = changed.withUnsafeBytes { bytes in
                guard let header = LogSegment.Header(bytes) else { return true }
                var reader = LogSegmentReader(bytes, header)
                while case .record = reader.next() {}
                return reader.offset <= offset && reader.hasLaterRecords()
            }
            #expect(isDamage, "a flip at byte \(offset) is not seen as damage")
            changed[offset] = whole[offset]
        }
    }

    @Test(arguments: [0, 1, 2])
    func aFlipInAnyFileIsRefusedAndNothingChanges(number: Int) throws {
        let path = try files()[number]
        for offset in [3, 20, 41, 60, 1500] {
            try flip(path, at: offset)
            try expectRefusal(.corruption, naming: path)
            try flip(path, at: offset)
        }
        try forgetThatTheLastRecordWasSynced()
        try flip(path, at: 100)
        try expectRefusal(.corruption, naming: path)
    }

    @Test func anOlderFileThatEndsEarlyIsRefused() throws {
        let path = try files()[1]
        let whole = try Files.read(path)
        let starts = records(in: whole).starts
        for start in starts.dropFirst() {
            try Files.write([UInt8](whole[..<start]), to: path)
            try expectRefusal(.corruption, naming: path)
            try change(path) { $0 += [UInt8](repeating: 0, count: whole.count - start) }
            try expectRefusal(.corruption, naming: path)
        }
    }

    @Test func aMissingFileIsNamed() throws {
        let files = try files()
        for path in files.dropLast() {
            let whole = try Files.read(path)
            try Files.remove(path)
            try expectRefusal(.corruption, naming: path)
            try Files.write(whole, to: path)
        }
        // Only the witness shows that the newest file held entries.
        try Files.remove(files[2])
        try expectRefusal(.missingEntries, naming: "acknowledged entries are missing")
        for path in files { try Files.remove(path) }
        try expectRefusal(.missingEntries, naming: "acknowledged entries are missing")
    }

    @Test func aFileOfAnotherTimeIsRefused() throws {
        // The same records in another course of events.
        let other = directory.file("other")
        do {
            let (log, _) = try RaftLog.open(directory: other, segmentSize: Self.fileSize)
            for index in 1...12 as ClosedRange<UInt64> {
                try log.append(hardState: nil, entries: entries(index...index, term: 2, size: 1500))
            }
        }
        for path in try files() {
            let whole = try Files.read(path)
            try Files.write(Files.read(other + "/records/" + Files.name(of: path)), to: path)
            if path == (try newest()) { try forgetThatTheLastRecordWasSynced() }
            try expectRefusal(.corruption, naming: path)
            try Files.write(whole, to: path)
        }
    }

    @Test func aRocksDBDatabaseInItsPlaceIsRefused() throws {
        for path in try files() { try Files.remove(path) }
        try Files.write(bytes("MANIFEST-000001\n"), to: log + "/records/CURRENT")
        try expectRefusal(.unknownFormat, naming: "is a RocksDB database")
    }

    // MARK: Files that are used again

    /// Fills and trims until files are used for the second time; answers the last index.
    func useFilesAgain(prepares: Bool = true) throws -> UInt64 {
        let (log, _) = try open()
        for index in 13...62 as ClosedRange<UInt64> {
            try log.append(hardState: nil, entries: entries(index...index, term: 1, size: 1500))
            if index % 4 == 0 { try log.truncatePrefix(upTo: LogIndex(index - 3)) }
            if prepares, log.wantsFiles { try log.prepareFiles() }
        }
        return 62
    }

    /// Whether or not another thread has kept up with making files ready.
    @Test(arguments: [true, false])
    func aTrimmedFileIsUsedAgainAndWhatItHeldIsNotReadAgain(prepares: Bool) throws {
        let last = try useFilesAgain(prepares: prepares)
        let names = try Files.list(log + "/records")
        #expect(names.count <= (prepares ? 5 : 4) && names.allSatisfy { $0.hasSuffix(".log") }, "\(names)")
        // Behind the newest file's records stand those of its former use.
        let newest = try Files.read(newest())
        #expect(newest[records(in: newest).end...].contains { $0 != 0 })
        for _ in 0..<2 {
            let (_, recovered) = try open()
            #expect(recovered.entries == entries(58...last, term: 1, size: 1500))
            #expect(recovered.notices.isEmpty)
        }
    }

    /// A client could send what looks like the next record, and have it lie just behind the last one when its file is used again.
    @Test func aClientsBytesAreNotTakenForARecord() throws {
        let path = try newest()
        var whole = try Files.read(path)
        let (header, mark, end) = whole.withUnsafeBytes { bytes in
            let header = LogSegment.Header(bytes)
            var reader = LogSegmentReader(bytes, header!)
            while case .record = reader.next() {}
            return (header!, reader.mark, reader.offset)
        }
        let forged = LogRecord(entries: entries(13...13, term: 9))
        for (salt, isTaken) in [(LogSalt(1), false), (header.salt, true)] {
            var record: [UInt8] = []
            _ = forged.encode(into: &record, after: mark, salt: salt)
            whole.replaceSubrange(end..<end + record.count, with: record)
            try Files.write(whole, to: path)
            let reading = try LogReading(LogFiles(log))
            #expect(reading.recovered.entries.count == (isTaken ? 13 : 12))
            #expect((reading.torn == nil) == isTaken)
        }
    }

    /// Files that are not needed any more go one after the other, the oldest first, at any time later.
    @Test func filesThatWereTrimmedBeyondMayBeThereOrNot() throws {
        do {
            let (log, _) = try open()
            try log.truncatePrefix(upTo: LogIndex(12))
        }
        for path in try files() {
            let (_, recovered) = try open()
            #expect(recovered.entries.isEmpty && recovered.base == (LogIndex(12), Term(1)))
            #expect(recovered.notices.isEmpty)
            if path != (try newest()) { try Files.remove(path) }
        }
        #expect(try files().count == 1)
    }

    /// The next file is made ready under another name: a new one, or that of a file which is not needed any more.
    @Test func whatAnInterruptedPreparationLeftIsPassedOver() throws {
        _ = try useFilesAgain()
        try Files.write(bytes("half"), to: log + "/records/000099.new")
        let oldest = try #require(try files().first)
        let header = LogSegment.Header(number: 99, salt: LogSalt(0), predecessor: RecordMark()).encoded
        try change(oldest) { $0.replaceSubrange(0..<header.count, with: header) }
        let (log, recovered) = try open()
        #expect(recovered.entries.count == 5 && recovered.notices.isEmpty)
        #expect(!Files.exists(self.log + "/records/000099.new"))
        for index in 63...80 as ClosedRange<UInt64> {
            try log.append(hardState: nil, entries: entries(index...index, term: 1, size: 1500))
        }
        #expect(try LogReading(LogFiles(self.log)).recovered.entries.count == 23)
    }

    // MARK: The witness

    @Test func aMissingWitnessIsSaid() throws {
        try Files.remove(log + "/witness")
        let (_, recovered) = try open()
        #expect(recovered.entries.count == 12)
        #expect(recovered.notices.count == 1 && recovered.notices[0].contains("witness is missing"))
    }

    @Test func aWitnessThatDoesNotCheckIsPassedOverWithANotice() throws {
        try flip(log + "/witness", at: 8)
        let (_, recovered) = try open()
        #expect(recovered.entries.count == 12)
        #expect(recovered.notices.count == 1)
    }

    /// A snapshot may end in an older term than entries that were never committed, and the witness is not synced with the
    /// reset: after a power failure it speaks of a log that went further.
    @Test func aWitnessOfBeforeAResetDoesNotMissWhatWasReset() throws {
        do {
            let (log, _) = try open()
            try log.append(hardState: HardState(term: Term(3)), entries: entries(13...20, term: 3))
            try directory.copy("log/witness", to: "witness-before")
            try log.reset(toSnapshot: LogIndex(15), term: Term(1))
        }
        try replace("witness", with: "witness-before")
        let (_, recovered) = try open()
        #expect(recovered.base == (LogIndex(15), Term(1)) && recovered.entries.isEmpty)
    }

    /// Entries after the snapshot may have an older term than the replaced ones. Their loss is still detected.
    @Test func whatWasAppendedAfterAResetIsMissed() throws {
        do {
            let (log, _) = try open()
            try log.append(hardState: HardState(term: Term(3)), entries: entries(13...20, term: 3))
            try log.reset(toSnapshot: LogIndex(15), term: Term(1))
        }
        try directory.copy("log/records", to: "before")
        do {
            let (log, _) = try open()
            try log.append(hardState: nil, entries: entries(16...17, term: 2))
        }
        try replace("records", with: "before")
        try expectRefusal(.missingEntries, naming: "had been synced to index 17 of term 2")
    }

    @Test func aVoteThatWasForgottenIsMissed() throws {
        try directory.copy("log/records", to: "before")
        do {
            let (log, _) = try open()
            try log.append(hardState: HardState(term: Term(2), vote: MemberID(3)), entries: [])
        }
        try replace("records", with: "before")
        try expectRefusal(.missingEntries, naming: "a vote of term 2")
    }
}

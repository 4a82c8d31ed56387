import AnalyticsModel
import Foundation
internal import GRDB
import LaunchModel
import Logging

/// # AnalyticsArchive: lines and samples on disk, within a size and an age
///
/// ```
/// lock                 held by the running analytics
/// lines-N.sqlite       lines, their full-text index, and the bookmarks of all logs
/// samples-N.sqlite     means of minutes, and the bookmarks of all nodes
/// lines.sent           how far lines are exported, if they are; samples.sent likewise
/// ```
///
/// Only the newest segment of each kind is written. Rows and their bookmarks are one transaction, and a new segment
/// begins with a copy of the bookmarks, so a kill at any moment neither loses nor repeats a line. Room is made by
/// deleting the oldest segment's file.
public final class AnalyticsArchive: Sendable {
    let lines: SegmentSeries
    let samples: SegmentSeries
    let retention: Retention
    private let lock: FileHandle
    private let writer = OperationQueue()
    private let readers = OperationQueue()

    /// Opens the archive, and creates it if it is missing. Throws ``ArchiveError``.
    ///
    /// - Parameter exported: the kinds whose new rows are queued for an export.
    public init(directory: String, retention: Retention, exported: [Retention.Kind] = [], logger: Logger) throws {
        try? FileManager.default.createDirectory(
            atPath: directory, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
        let descriptor = open("\(directory)/lock", O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw ArchiveError(cannot: "use the data directory \(directory)") }
        lock = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
        guard flock(descriptor, LOCK_EX | LOCK_NB) == 0 else {
            throw ArchiveError("another megam-analytics works in \(directory); stop it first")
        }
        self.retention = retention
        lines = try SegmentSeries(.lines, in: directory, isExported: exported.contains(.lines), logger: logger)
        samples = try SegmentSeries(.samples, in: directory, isExported: exported.contains(.samples), logger: logger)
        writer.maxConcurrentOperationCount = 1
        readers.maxConcurrentOperationCount = 4
    }

    /// The size of all segments with their journals.
    public var bytes: Int64 { lines.bytes + samples.bytes }

    /// The time of the oldest line on disk.
    public var oldestLine: Timestamp? {
        lines.segments.compactMap(\.keys?.lowerBound).min().map { Timestamp(milliseconds: $0 / 1_000_000) }
    }

    /// Applies the limits. Each write does so too.
    public func tidy() async throws { try await write {} }

    /// Older rows are neither stored nor found, even if their segment is still there.
    var oldestMillisecond: Int64 { max(0, Timestamp.now.milliseconds - retention.milliseconds) }

    /// Runs blocking work after all earlier writes.
    func write(_ work: @escaping @Sendable () throws -> Void) async throws {
        try await perform(on: writer) { [self] in
            try applyRetention()
            try work()
        }
    }

    /// Runs blocking work on one of a few threads.
    func read<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value) async throws -> Value {
        try await perform(on: readers, work)
    }

    private func perform<Value: Sendable>(
        on queue: OperationQueue, _ work: @escaping @Sendable () throws -> Value
    ) async throws -> Value {
        try await withCheckedThrowingContinuation { continuation in
            queue.addOperation { continuation.resume(with: Result(catching: work)) }
        }
    }

    private func applyRetention() throws {
        // Deletions come first, because a new segment needs space.
        try lines.dropSegments(before: oldestMillisecond * 1_000_000)
        try samples.dropSegments(before: oldestMillisecond / 60_000)
        while try retention.kindsToShrink(lineBytes: lines.bytes, sampleBytes: samples.bytes)
            .contains(where: { try ($0 == .lines ? lines : samples).dropOldest() })
        {}
        for series in [lines, samples] {
            let segment = series.newest
            // A segment that was created while the clock was ahead must close too, or its lines would never expire.
            let age = abs(Timestamp.now.milliseconds - segment.created)
            if segment.keys != nil, retention.closes(bytes: segment.bytes, ageMilliseconds: age) { try series.extend() }
        }
    }
}

/// Says why the archive cannot be read or written.
public struct ArchiveError: Error, Sendable, CustomStringConvertible {
    public let description: String
    var isDamage = false

    init(_ description: String) { self.description = description }

    init(cannot action: String) { self.init("cannot \(action): \(String(cString: strerror(errno)))") }

    init(_ error: DatabaseError, path: String) {
        let isDamage = [.SQLITE_CORRUPT, .SQLITE_NOTADB].contains(error.resultCode)
        let remedy =
            isDamage
            ? "stop megam-analytics and move that file away" : "free some space on its disk, or lower --keep-size"
        self.init("\(path): \(error.message ?? error.resultCode.description); \(remedy)")
        self.isDamage = isDamage
    }
}

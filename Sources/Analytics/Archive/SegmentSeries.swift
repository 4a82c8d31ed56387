import AnalyticsModel
import Foundation
internal import GRDB
import Logging
import Synchronization

/// The segments of one kind, in the order of their creation. There is always one. Only the archive's writer changes them.
final class SegmentSeries: Sendable {
    private let kind: Retention.Kind
    private let directory: String
    private let list: Mutex<[Segment]>
    /// nil if this kind is not exported.
    let outbox: Outbox?

    init(_ kind: Retention.Kind, in directory: String, isExported: Bool, logger: Logger) throws {
        self.kind = kind
        self.directory = directory
        func path(_ number: Int64) -> String { Self.path(kind, number, in: directory) }
        let numbers = try FileManager.default.contentsOfDirectory(atPath: directory).compactMap { name in
            Int64(name.filter(\.isNumber).prefix(12)).flatMap { path($0) == "\(directory)/\(name)" ? $0 : nil }
        }
        var opened: [Segment] = []
        for number in numbers.sorted() {
            do {
                opened.append(try Segment(kind, number: number, path: path(number)))
            } catch let error as ArchiveError where error.isDamage {
                let path = path(number)
                for suffix in ["-wal", ""] { rename(path + suffix, path + ".damaged" + suffix) }
                logger.error("a damaged segment is set aside", metadata: ["path": "\(path).damaged"])
            }
        }
        list = Mutex(opened)
        outbox = isExported ? Outbox(kind, in: directory, segments: opened, logger: logger) : nil
        if opened.isEmpty { try extend() }
    }

    var segments: [Segment] { list.withLock { $0 } }
    var newest: Segment { list.withLock { $0[$0.count - 1] } }
    var bytes: Int64 { segments.reduce(0) { $0 + $1.bytes } }

    /// Begins a new segment.
    func extend() throws {
        let last = segments.last
        // After a loss of power, the copied bookmarks must not be ahead of the rows.
        try last?.checkpoint()
        let bookmarks = try last?.use { try Row.fetchAll($0, sql: "SELECT * FROM bookmarks WHERE NOT gone") }
        let number = (last?.number ?? 0) + 1
        try Segment.create(kind, at: path(number), bookmarks: bookmarks ?? [])
        do { try append(number) } catch {
            // Delete the new file. Writes may continue in the previous segment, so the bookmarks copied to this file would
            // be out of date when a restart opens it.
            unlink(path(number))
            throw error
        }
    }

    /// Deletes the closed segments whose keys are all lower than `key`.
    func dropSegments(before key: Int64) throws {
        for segment in segments.dropLast() where segment.keys?.upperBound ?? .min < key { try drop(segment) }
    }

    /// Returns false if no segment is closed.
    func dropOldest() throws -> Bool { try segments.dropLast().first.map(drop) != nil }

    /// A search that still holds the segment can go on reading it.
    private func drop(_ segment: Segment) throws {
        for path in [segment.path + "-wal", segment.path] where unlink(path) != 0 && errno != ENOENT {
            throw ArchiveError(cannot: "delete \(path)")
        }
        outbox?.retire(segment)
        list.withLock { $0.removeAll { $0 === segment } }
    }

    private func append(_ number: Int64) throws {
        let segment = try Segment(kind, number: number, path: path(number))
        list.withLock { $0.append(segment) }
    }

    private func path(_ number: Int64) -> String { Self.path(kind, number, in: directory) }

    private static func path(_ kind: Retention.Kind, _ number: Int64, in directory: String) -> String {
        "\(directory)/\(kind.rawValue)-\(number).sqlite"
    }
}

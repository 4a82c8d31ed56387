import AnalyticsModel
import Foundation
import LaunchModel
import Logging
import Synchronization
import Testing

@testable import Analytics

/// An archive in a directory of its own, and a receiver that answers as the test says. No step sleeps.
private final class Lab {
    private final class Received: Sendable { let rows = Mutex<[QueuedRow]>([]) }

    let directory = FileManager.default.temporaryDirectory.path + "/otlp-\(UUID())"
    let start = Timestamp.now.milliseconds / 60_000 * 60_000 - 600_000
    private let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
    private let received = Received()
    private var opened: AnalyticsArchive?

    var archive: AnalyticsArchive { get throws { try #require(opened) } }
    var rows: [QueuedRow] { received.rows.withLock { $0 } }
    var texts: [String] { rows.map(\.text) }

    init(exported: Bool = true) throws { try restart(exported: exported) }
    deinit { try? FileManager.default.removeItem(atPath: directory) }

    /// Opens the archive again. A thread may hold the last one for a moment, with its lock.
    func restart(exported: Bool = true, between: () throws -> Void = {}) throws {
        weak var last: AnalyticsArchive?
        last = opened
        opened = nil
        while last != nil { usleep(1_000) }
        while let lock = FileHandle(forUpdatingAtPath: directory + "/lock"),
            flock(lock.fileDescriptor, LOCK_EX | LOCK_NB) != 0 || flock(lock.fileDescriptor, LOCK_UN) != 0
        { usleep(1_000) }
        try between()
        let retention = Retention(bytes: Retention.leastBytes, milliseconds: 86_400_000)
        opened = try AnalyticsArchive(
            directory: directory, retention: retention, exported: exported ? [.lines, .samples] : [], logger: logger)
    }

    func print(_ texts: [String], on node: String = "n1", at offset: Int64 = 0) async throws {
        let source = Source(node: node, instance: InstanceID("shop.web.0"))
        let lines = texts.map { NewLine(nanoseconds: (start + offset) * 1_000_000, stream: .stdout, text: $0) }
        let cursor = try #require(LogCursor("1.1.0.0"))
        var bookmark = Bookmark(source: source, cursor: cursor, origin: "")
        bookmark.isGone = true
        try await archive.append([(lines, bookmark)])
    }

    func exporter(_ signal: Signal = .logs, _ answer: @escaping @Sendable ([QueuedRow]) -> Int = { _ in 200 }) throws
        -> Exporter
    {
        try Exporter(signal, archive: archive, logger: logger) { [received] rows in
            let status = answer(rows)
            if status == 200 { received.rows.withLock { $0 += rows } }
            return Outcome(status: status, headers: [:], body: [], now: 0)
        }
    }
}

extension QueuedRow {
    fileprivate var text: String {
        switch content {
        case .line(_, _, _, let text): text
        case .mean(_, _, let metrics): "\(metrics["cpu"] ?? 0)"
        }
    }
}

extension Exporter {
    /// Steps until nothing waits, and returns the figures.
    @discardableResult fileprivate func drain(steps: Int = 300) async -> Figures {
        for _ in 0..<steps where figures.waiting > 0 { _ = await step() }
        return figures
    }
}

private func numbered(_ range: Range<Int>) -> [String] { range.map { "line \($0)" } }

@Suite struct ExporterTests {
    @Test func linesOfAnAbsentNodeAreSentAlthoughTheyAreOlderThanTheCursor() async throws {
        let lab = try Lab()
        try await lab.print(["new"], at: 5_000)
        try await lab.exporter().drain()
        try await lab.print(["old"], on: "n2")
        try lab.restart()
        try await lab.exporter().drain()
        #expect(lab.texts == ["new", "old"])
    }

    @Test func anArchiveThatWasNeverExportedStaysWholeAndOnlyLaterLinesAreSent() async throws {
        let lab = try Lab(exported: false)
        try await lab.print(["before"])
        try lab.restart()
        try await lab.print(["after"])
        try await lab.exporter().drain()
        #expect(lab.texts == ["after"])
        try lab.restart(exported: false)
        let page = try await lab.archive.search(LineQuery(), until: .now + .seconds(600))
        #expect(page.items.map(\.text) == ["after", "before"])
    }

    @Test func aCursorAheadOfTheArchiveSkipsNothingAndAMissingOneSendsAllAgain() async throws {
        let lab = try Lab()
        try await lab.print(["a"])
        // A power failure has undone the rows 2 to 9.
        try lab.restart { try "9".write(toFile: lab.directory + "/lines.sent", atomically: false, encoding: .utf8) }
        try await lab.print(["b"])
        #expect(try await lab.exporter().drain().deleted == 0)
        try lab.restart { try FileManager.default.removeItem(atPath: lab.directory + "/lines.sent") }
        try await lab.exporter().drain()
        #expect(lab.texts == ["b", "a", "b"])
    }

    @Test(arguments: [401, 404, 429, 500, 503, 307])
    func aReceiverThatTakesNothingCostsNoLine(status: Int) async throws {
        let lab = try Lab()
        try await lab.print(numbered(0..<50))
        let exporter = try lab.exporter { _ in status }
        let figures = await exporter.drain(steps: 100)
        #expect(figures.waiting == 50 && figures.refused == 0 && figures.failures == 100 && figures.lagSeconds >= 600)
        #expect(exporter.complaints.joined().contains("HTTP \(status); 50 lines wait"))
        try await lab.exporter().drain()
        #expect(lab.texts == numbered(0..<50))
    }

    @Test(arguments: [400, 413, 403, 500])
    func onlyTheLinesAtFaultAreGivenUp(status: Int) async throws {
        let lab = try Lab()
        try await lab.print(numbered(0..<20) + ["bad", "bad", "bad"] + numbered(20..<40))
        let exporter = try lab.exporter { $0.contains { $0.text == "bad" } ? status : 200 }
        let figures = await exporter.drain()
        #expect(figures.refused == 3 && figures.sent == 40 && figures.waiting == 0)
        #expect(Set(lab.texts) == Set(numbered(0..<40)))
        #expect(exporter.complaints.joined().contains("3 lines were refused"))
    }

    @Test func aLongRunOfBadLinesTakesFewRequests() async throws {
        let lab = try Lab()
        try await lab.print(numbered(0..<1_000))
        let figures = try await lab.exporter { _ in 400 }.drain(steps: 40)
        #expect(figures.refused == 1_000 && figures.waiting == 0)
    }

    @Test func aLimitOfSizeIsLearned() async throws {
        let lab = try Lab()
        try await lab.print(numbered(0..<1_000))
        let figures = try await lab.exporter { $0.count > 100 ? 413 : 200 }.drain()
        #expect(lab.texts == numbered(0..<1_000) && figures.failures == 4)
    }

    @Test func retentionIsAnnouncedAndItsDeletionsAreCountedExactly() async throws {
        let lab = try Lab()
        var warnedAt: Int?
        var count = 0
        while FileManager.default.fileExists(atPath: lab.directory + "/lines-1.sqlite") {
            if try lab.archive.backlog(of: .lines).isAtRisk { warnedAt = warnedAt ?? count }
            // A long name of a node fills the archive more cheaply than a long line, which is indexed.
            try await lab.print(["\(count)"], on: "\(count)" + String(repeating: "n", count: 50_000))
            count += 1
        }
        #expect((1..<count - 5).contains(warnedAt ?? 0))
        try lab.restart()
        let figures = try await lab.exporter().drain()
        #expect(figures.deleted > 0 && figures.deleted + figures.sent == count && !figures.isAtRisk)
        #expect(lab.texts.first == "\(figures.deleted)")
    }

    @Test func aMinuteIsSentAsItGrowsAndNeverBackwards() async throws {
        let lab = try Lab()
        func store(until second: Int64, cpu: Double) async throws {
            let mean = MinuteMean(
                source: Source(node: "n1", instance: nil), start: lab.start, end: lab.start + second * 1_000, token: 0,
                startedAt: 0, metrics: ["cpu": cpu])
            try await lab.archive.append([mean], of: "n1", completeUntil: lab.start)
        }
        try await store(until: 30, cpu: 1)
        try await lab.exporter(.metrics).drain()
        try await store(until: 15, cpu: 2)
        try await lab.exporter(.metrics).drain()
        try await store(until: 45, cpu: 3)
        try await store(until: 60, cpu: 4)
        #expect(try await lab.exporter(.metrics).drain().deleted == 0)
        #expect(lab.texts == ["1.0", "4.0"])
    }
}

import AgentAPI
import AgentCore
import Foundation
import Glibc
import Guard
import LaunchModel
import LocalNode

/// Reads the kept output of an instance's runs on this node, from the oldest run to the newest.
struct InstanceLog: Sendable {
    let data: DataDirectory
    let instance: InstanceID
    /// The runs that ``read(from:limitBytes:)`` reads, with their paths; nil for those in the instance's directory.
    var paths: [RunKey: String]?

    /// A place between two lines.
    struct Cursor: Hashable, Sendable {
        var token: Int64
        var attempt: Int
        var position: LogPosition
        /// Whether the line about the run's end was sent too.
        var isOver: Bool

        init(_ run: RunKey, _ position: LogPosition = .start) {
            token = run.token
            attempt = run.attempt
            self.position = position
            isOver = false
        }

        /// Parses a cursor; nil if the bytes are invalid.
        init?(bytes: [UInt8]) {
            guard let text = String(validating: bytes, as: UTF8.self) else { return nil }
            let parts = text.split(separator: ".", omittingEmptySubsequences: false)
            guard parts.count == 4, let token = Int64(parts[0]), let attempt = Int(parts[1]),
                let offset = Int64(parts[2]), offset >= 0, let over = Int(parts[3]), (0...1).contains(over)
            else { return nil }
            self.token = token
            self.attempt = attempt
            position = LogPosition(byteOffset: offset)
            isOver = over == 1
        }

        var bytes: [UInt8] { Array("\(token).\(attempt).\(position.byteOffset).\(isOver ? 1 : 0)".utf8) }
    }

    struct Step: Sendable {
        var lines: [Megam_LogLine] = []
        var cursor: Cursor
        /// The run that wrote the lines.
        var run: RunKey?
        /// Whether the read reached the current end of the log.
        var isAtEnd = false
        /// At the end of a living run: the lines that it has begun. They lie after the cursor.
        var unfinished: [LogLine] = []
    }

    /// Returns the cursor of the last `count` lines, or of all lines if `count` is 0. It is nil if the instance has no
    /// run here.
    func start(tail count: Int64) throws(GuardError) -> Cursor? {
        let keys = data.runs(of: instance)
        guard count > 0 else { return keys.first.map { Cursor($0) } }
        var left = Int(clamping: count)
        var cursor: Cursor?
        for key in keys.reversed() {
            // A run that is still being created has no lines.
            guard let run = try? RunDirectory(adopting: data.run(key)) else { continue }
            let last = try LogReader(run).lastLines(left)
            cursor = Cursor(key, last.position)
            left -= last.count
            if left <= 0 { break }
        }
        return cursor ?? keys.last.map { Cursor($0) }
    }

    /// Returns the last ten lines of a run's log, fit for a report.
    func lastLines(of key: RunKey) throws(GuardError) -> [String] {
        let count = 10
        let reader = LogReader(try RunDirectory(adopting: data.run(key)))
        let redaction = Redaction(of: instance, in: data)
        var position = try reader.position(ofLast: count)
        var lines: [String] = []
        while true {
            let chunk = try reader.read(from: position)
            lines += chunk.lines.map { redaction.excerpt($0.text) }
            if chunk.isAtEnd || chunk.next == position { return lines.suffix(count) }
            position = chunk.next
        }
    }

    /// The next lines, of one run at most; nil if the instance has no run here any more.
    func read(from cursor: Cursor, limitBytes: Int = 256 << 10) throws(GuardError) -> Step? {
        let keys = paths?.keys.sorted() ?? data.runs(of: instance)
        let place = RunKey(instance, token: cursor.token, attempt: cursor.attempt)
        guard let key = keys.first(where: { place <= $0 }) else {
            // The cursor's run was deleted, and no later run exists.
            return keys.isEmpty ? nil : Step(cursor: cursor, isAtEnd: true)
        }
        let next = keys.first { key < $0 }
        let start = key == place ? cursor : Cursor(key)
        do throws(GuardError) { return try read(key, from: start, next, limitBytes) } catch {
            // The run is still being created, or has just been deleted.
            if let next { return Step(cursor: Cursor(next)) }
            if access("\(path(of: key))/specification", F_OK) != 0 { return Step(cursor: start, isAtEnd: true) }
            throw error
        }
    }

    private func path(of key: RunKey) -> String { paths?[key] ?? data.run(key) }

    private func read(
        _ key: RunKey, from start: Cursor, _ next: RunKey?, _ limitBytes: Int
    ) throws(GuardError) -> Step {
        var step = Step(cursor: start, run: key)
        let run = try RunDirectory(adopting: path(of: key))
        // Read the status first: if the run had ended by then, the following read misses no line.
        let status = try run.status()
        let reader = LogReader(run)
        var chunk = try reader.read(from: step.cursor.position, limitBytes: limitBytes)
        if chunk.lostBytes > 0, let first = chunk.lines.first {
            // The analytics of 0.2 knows a loss only by the end of this sentence.
            var loss = Megam_LogLine.said("\(chunk.lostBytes) bytes of older lines are kept no more", first.nanoseconds)
            loss.lostBytes = chunk.lostBytes
            step.lines.append(loss)
        }
        var lines = JoinedLines()
        lines.append(chunk.lines)
        while lines.isUnfinished, !chunk.isAtEnd {
            chunk = try reader.read(from: chunk.next, limitBytes: 64 << 10)
            lines.append(chunk.lines)
        }
        step.lines += lines.all
        step.cursor.position = chunk.next
        guard chunk.isAtEnd else { return step }
        guard case .ended(let outcome) = status else {
            step.isAtEnd = true
            step.unfinished = reader.unfinishedLines()
            return step
        }
        if !step.cursor.isOver {
            step.lines.append(.said("attempt \(key.attempt) \(outcome.words)", outcome.endedAt * 1_000_000))
            step.cursor.isOver = true
        }
        if let next { step.cursor = Cursor(next) } else { step.isAtEnd = true }
        return step
    }
}

/// Joins the lines that guards of earlier releases wrote in pieces of 16 KiB.
private struct JoinedLines {
    /// Longer lines stay in pieces, so that an endless line does not fill the memory.
    private static let lineLimit = 1 << 20
    private(set) var all: [Megam_LogLine] = []
    private var unfinished: [LogLine.Stream: Int] = [:]
    private var bytes = 0

    /// Whether a line is incomplete and still short enough to wait for its end.
    var isUnfinished: Bool { !unfinished.isEmpty && bytes < 2 * Self.lineLimit }

    mutating func append(_ pieces: [LogLine]) {
        for piece in pieces {
            bytes += piece.bytes.count
            let index = unfinished[piece.stream] ?? all.endIndex
            if index == all.endIndex { all.append(Megam_LogLine(piece)) } else { all[index].text += piece.bytes }
            let goesOn = !piece.endsLine && all[index].text.count < Self.lineLimit
            unfinished[piece.stream] = goesOn ? index : nil
        }
    }
}

extension Megam_LogLine {
    init(_ line: LogLine) {
        self.init()
        timeUnixNano = line.nanoseconds
        stream = line.stream == .stdout ? .stdout : .stderr
        text = Data(line.bytes)
    }

    static func said(_ text: String, _ nanoseconds: Int64) -> Megam_LogLine {
        var line = Megam_LogLine()
        line.timeUnixNano = nanoseconds
        line.stream = .agent
        line.text = Data(text.utf8)
        return line
    }
}

extension LogLine {
    /// ``time`` in nanoseconds since 1970; 0 if its length is wrong or it is out of range.
    var nanoseconds: Int64 {
        // 2026-11-25T01:02:03.123456789Z
        let bytes = Array(time.utf8)
        guard bytes.count == 30 else { return 0 }
        func number(_ range: Range<Int>) -> Int64 { range.reduce(0) { $0 * 10 + Int64(bytes[$1] & 0xF) } }
        let (year, month, day) = (number(0..<4), number(5..<7), number(8..<10))
        // Days since 1970 in the Gregorian calendar, with years that begin in March, so that leap days come last.
        let shifted = month <= 2 ? year - 1 : year
        let (era, ofEra) = (shifted / 400, shifted % 400)
        let dayOfYear = (153 * (month + (month > 2 ? -3 : 9)) + 2) / 5 + day - 1
        let days = era * 146_097 + ofEra * 365 + ofEra / 4 - ofEra / 100 + dayOfYear - 719_468
        let seconds = days * 86_400 + number(11..<13) * 3_600 + number(14..<16) * 60 + number(17..<19)
        guard (0..<9_000_000_000).contains(seconds) else { return 0 }
        return seconds * 1_000_000_000 + number(20..<29)
    }
}

/// A position in a run's log, in bytes since the run's start. It stays valid when the log rotates: if its lines are
/// gone, reading continues at the oldest kept line.
public struct LogPosition: Comparable, Hashable, Sendable {
    /// The position as a number to send or store. Only numbers from a `LogReader` are meaningful.
    public var byteOffset: Int64

    /// Restores a position that was sent or stored.
    public init(byteOffset: Int64) {
        self.byteOffset = byteOffset
    }

    /// The run's first line.
    public static let start = LogPosition(byteOffset: 0)

    public static func < (left: LogPosition, right: LogPosition) -> Bool {
        left.byteOffset < right.byteOffset
    }
}

/// A line that a child wrote.
public struct LogLine: Hashable, Sendable {
    /// The child's two output streams.
    public enum Stream: String, Hashable, Sendable {
        /// The child's standard output.
        case stdout
        /// The child's standard error. It also has the guard's own remarks, which begin with `[gulp-guard]`.
        case stderr
    }

    /// When the guard read it, as RFC 3339 with nanoseconds, in UTC.
    public var time: String
    /// Where the child wrote it.
    public var stream: Stream
    /// The child's bytes without the line feed. They need not be UTF-8.
    public var bytes: [UInt8]
    /// Whether the line ends here. A line of more than 1 MiB comes in pieces of that size, of which only the last is its
    /// end; so does one of more than 16 KiB that a guard of an earlier release has written.
    public var endsLine: Bool

    /// The bytes as text, with invalid UTF-8 replaced.
    public var text: String { String(decoding: bytes, as: UTF8.self) }
}

/// Lines read in one step.
public struct LogChunk: Hashable, Sendable {
    /// The lines, in the order in which the guard read them.
    public var lines: [LogLine] = []
    /// The position for the next read.
    public var next: LogPosition
    /// How many bytes rotation has deleted between the requested position and the first line.
    public var lostBytes: Int64 = 0
    /// Whether there was nothing after these lines when they were read. If the run goes on, more may come.
    public var isAtEnd: Bool
}

/// Reads what a run's child wrote, while it runs and afterwards. It keeps no file open and sees every rotation; to
/// follow a run, read again from `next`.
public struct LogReader: Sendable {
    let run: RunDirectory

    /// Reads the log of `run`, living or over.
    public init(_ run: RunDirectory) {
        self.run = run
    }

    /// Reads complete lines from `position` on: about `limitBytes` at most, but at least one line if there is one. If
    /// the guard was killed in the middle of a line, that line is returned once the run is over.
    ///
    /// To miss no line of a followed run, read until `isAtEnd` once more after its status is `ended`.
    public func read(from position: LogPosition, limitBytes: Int = 256 << 10) throws(GuardError) -> LogChunk {
        var limit = max(limitBytes, 1 << 10)
        var chunk = LogChunk(next: max(position, .start), isAtEnd: false)
        var isOver = false
        while true {
            guard let place = try files.place(of: chunk.next.byteOffset) else {
                chunk.isAtEnd = true
                return chunk
            }
            if place.base > chunk.next.byteOffset {
                chunk.lostBytes += place.base - chunk.next.byteOffset
                chunk.next.byteOffset = place.base
            }
            let offset = chunk.next.byteOffset - place.base
            guard let bytes = try files.part(of: place.base, at: offset, limit) else { continue }  // rotated away
            let longest = LogFiles.lineLimit + LogFiles.recordOverhead
            if bytes.count == limit, limit < longest, !bytes.contains(UInt8(ascii: "\n")) {
                limit = longest
                continue
            }
            var rest = bytes[...]
            let startsRecord = try offset == 0 ? true : files.endsRecord(place.base, before: offset)
            if !startsRecord {
                // The position is inside a record, so skip to the next one.
                rest = rest[(rest.firstIndex(of: UInt8(ascii: "\n")).map { $0 + 1 } ?? rest.endIndex)...]
            }
            while let newline = rest.firstIndex(of: UInt8(ascii: "\n")) {
                if let line = LogLine(record: rest[..<newline]) { chunk.lines.append(line) }
                rest = rest[(newline + 1)...]
            }
            chunk.next.byteOffset += Int64(rest.startIndex)
            let reachedEnd = bytes.count < limit
            if !reachedEnd && rest.startIndex > 0 { return chunk }
            if let newer = place.next {
                // Continue in the next file. Any remaining bytes are a damaged record.
                chunk.next.byteOffset = newer
                if !chunk.lines.isEmpty { return chunk }
                continue
            }
            if !rest.isEmpty && !isOver, case .ended = try run.status() {
                // Read again, because the guard may have finished the line before the run ended.
                isOver = true
                continue
            }
            if isOver, !rest.isEmpty {
                if let line = LogLine(record: rest) { chunk.lines.append(line) }
                chunk.next.byteOffset += Int64(rest.count)
            }
            chunk.isAtEnd = true
            return chunk
        }
    }

    /// The place from which the last `count` lines are read; the oldest place that is kept if there are fewer.
    public func position(ofLast count: Int) throws(GuardError) -> LogPosition {
        try lastLines(count).position
    }

    /// The place from which the last lines are read, at most `count`, and how many they are.
    ///
    /// A line in pieces counts once. If a guard of an earlier release interleaved the pieces with the other stream, the
    /// position may lie within a line.
    public func lastLines(_ count: Int) throws(GuardError) -> (position: LogPosition, count: Int) {
        let bases = try files.bases()
        guard let oldest = bases.first, let newest = bases.last else { return (.start, 0) }
        if count <= 0 { return (LogPosition(byteOffset: newest + (try files.size(of: newest) ?? 0)), 0) }
        var found = 0
        var first = LogPosition(byteOffset: oldest)
        for base in bases.reversed() {
            let isOver = try files.eachRecordBackwards(of: base) { offset, endsLine in
                if endsLine && found == count { return false }
                if endsLine { found += 1 }
                first = LogPosition(byteOffset: base + offset)
                return true
            }
            if !isOver { return (first, found) }
        }
        return (LogPosition(byteOffset: oldest), found)
    }

    private var files: LogFiles { LogFiles(directory: run.path) }
}

import Glibc
import RunModel

/// Shows readers the line that a child has begun on one stream and not ended, such as a prompt or a progress bar.
///
/// The text goes into a file of its own, never into the log. A program that buffers its output stops in the middle of
/// most lines, and a piece in the log would cut a JSON line or a secret in two.
struct UnfinishedLine {
    /// How long a line is unfinished before it shows, and the least time between two writes of the file.
    private static let delay: Duration = .seconds(1)
    private static let mostBytes = 2 << 10

    private let path: String
    private var isShown = false
    /// When the file is written next; nil if it is up to date.
    private(set) var due: BootTime?

    init(directory: String, stream: LogLine.Stream) { path = "\(directory)/unfinished.\(stream.rawValue)" }

    mutating func grow() { if due == nil { due = .now + Self.delay } }

    /// Call it before the line goes into the log, so that no reader finds the line in both places.
    mutating func end() {
        due = nil
        if isShown { unlink(path) }
        isShown = false
    }

    /// Writes the file as one record of the log. Of a progress bar, which returns to the line's start, it keeps the last state.
    mutating func show(_ line: [UInt8], stream: LogLine.Stream) {
        due = nil
        let carriageReturn = UInt8(ascii: "\r")
        guard let end = line.lastIndex(where: { $0 != carriageReturn }) else { return }
        let start = line[..<end].lastIndex(of: carriageReturn).map { $0 + 1 } ?? 0
        var record: [UInt8] = []
        LogTime.now().append(to: &record)
        record += " \(stream.rawValue) P ".utf8
        record += Self.wholeCharacters(line[start...end].prefix(Self.mostBytes))
        // A full disk costs only this preview.
        if (try? replaceFile(path, record)) != nil { isShown = true }
    }

    /// Drops a character of UTF-8 that is cut short.
    private static func wholeCharacters(_ bytes: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
        guard let lead = bytes.suffix(3).lastIndex(where: { $0 >= 0xC0 }) else { return bytes }
        return bytes.endIndex - lead < (~bytes[lead]).leadingZeroBitCount ? bytes[..<lead] : bytes
    }

    func read() -> LogLine? { (try? readFile(path, limitBytes: 2 * Self.mostBytes)).flatMap { LogLine(record: $0) } }
}

extension LogReader {
    /// Returns the beginnings of the lines that have been unfinished for a second. Each comes again, whole, when it ends.
    ///
    /// Call it after a read that has reached the end, so that no line is older than the lines before it.
    public func unfinishedLines() -> [LogLine] {
        [LogLine.Stream.stdout, .stderr].compactMap { UnfinishedLine(directory: run.path, stream: $0).read() }
    }
}

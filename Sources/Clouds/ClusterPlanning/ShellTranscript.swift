import CloudModel

/// A line that a script has written for the person who waits.
package enum ShellMessage: Hashable, Sendable {
    case step(String)
    case warning(String)
}

/// Reads the standard error of one command over SSH as it arrives, and keeps its end.
package struct ShellTranscript: Sendable {
    /// The result of a script, without the words that a login's start-up files print around it.
    package struct Answer: Hashable, Sendable {
        package var output: String
        package var status: Int32

        /// Returns nil unless the standard output has a whole frame of session.sh.
        package init?(framedIn bytes: [UInt8]) {
            guard let start = bytes.firstRange(of: Array("\nmegam-answer\n".utf8))?.upperBound,
                let end = bytes[start...].ranges(of: Array("\nmegam-end ".utf8)).last,
                case let digits = bytes[end.upperBound...].prefix(while: { $0 != UInt8(ascii: "\n") }),
                let status = Int32(String(decoding: digits, as: UTF8.self))
            else { return nil }
            output = String(decoding: bytes[start..<end.lowerBound], as: UTF8.self)
            self.status = status
        }
    }

    private static let longestLineBytes = 2_000
    private static let mostLines = 200

    /// Whether session.sh has started. The lines before that are those of ssh, sudo and the start-up files.
    package private(set) var hasBegun = false
    private var finished: [String] = []
    private var unfinished: [UInt8] = []

    package init() {}

    /// The last lines, without the steps, and without those from before the script's start.
    package var lines: [String] { finished + (unfinished.isEmpty ? [] : [String(decoding: unfinished, as: UTF8.self)]) }

    /// Returns the messages in the lines that these bytes complete.
    package mutating func add(_ bytes: [UInt8]) -> [ShellMessage] {
        var news: [ShellMessage] = []
        for byte in bytes {
            if byte == UInt8(ascii: "\n") || byte == UInt8(ascii: "\r") {
                if let new = endLine() { news.append(new) }
            } else if unfinished.count < Self.longestLineBytes {
                unfinished.append(byte)
            }
        }
        return news
    }

    private mutating func endLine() -> ShellMessage? {
        let line = String(decoding: unfinished, as: UTF8.self)
        unfinished = []
        func text(after mark: String) -> String? {
            guard line.hasPrefix(mark) else { return nil }
            return BuildProblem.mayHoldSecret(line[...])
                ? "(a line that may hold a secret)" : String(line.dropFirst(mark.count)).printable(limit: 600)
        }
        if line == "megam-begin", !hasBegun {
            hasBegun = true
            finished = []
        } else if let step = text(after: "megam-step: ") {
            return .step(step)
        } else if !line.isEmpty {
            finished = finished.suffix(Self.mostLines - 1) + [line]
        }
        return text(after: "megam-warning: ").map(ShellMessage.warning)
    }
}

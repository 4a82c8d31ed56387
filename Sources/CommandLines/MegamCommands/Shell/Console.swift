import Foundation

/// The streams of a command: those of the process, or those of a test.
protocol Console: Sendable {
    /// Standard output, at once and unbuffered.
    ///
    /// - Throws: ``OutputClosed``, or a ``CommandFailure`` if it cannot be written for another reason.
    func write(_ bytes: [UInt8]) throws
    func writeError(_ text: String)
    /// Whether standard output is a person's terminal.
    var isTerminal: Bool { get }
    /// How many characters a line of that terminal has; nil: as many as one likes.
    var width: Int? { get }
}

/// The reader of standard output has closed it, as in `megam logs hello | head`.
struct OutputClosed: Error {}

extension Console {
    var width: Int? { nil }

    func write(_ text: String) throws { try write(Array(text.utf8)) }

    /// Writes `text` to standard error as a single line.
    func complain(_ text: String) {
        writeError("megam: \(text.split(whereSeparator: \.isNewline).joined(separator: " "))\n")
    }
}

struct StandardConsole: Console {
    var isTerminal: Bool { isatty(STDOUT_FILENO) == 1 }

    var width: Int? {
        var size = winsize()
        guard isTerminal, ioctl(STDOUT_FILENO, UInt(TIOCGWINSZ), &size) == 0, size.ws_col > 0 else { return nil }
        return Int(size.ws_col)
    }

    func write(_ bytes: [UInt8]) throws {
        switch Self.write(bytes, to: STDOUT_FILENO) {
        case 0: return
        case EPIPE: throw OutputClosed()
        case let error:
            throw CommandFailure(.failed, "standard output cannot be written: \(String(cString: strerror(error)))")
        }
    }

    func writeError(_ text: String) { _ = Self.write(Array(text.utf8), to: STDERR_FILENO) }

    /// - Returns: 0, or the error that ended it.
    private static func write(_ bytes: [UInt8], to descriptor: Int32) -> Int32 {
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress, $0.count) }
            if count >= 0 {
                rest = rest.dropFirst(count)
            } else if errno == EAGAIN {
                // Somebody made the terminal non-blocking; wait until it takes more.
                var waiting = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
                _ = poll(&waiting, 1, 1_000)
            } else if errno != EINTR {
                return errno
            }
        }
        return 0
    }
}

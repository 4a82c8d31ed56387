import Foundation
import Synchronization
import Waiting

#if canImport(Glibc)
    import Glibc
#endif

/// Where log lines go: a queue, and a thread that writes it to a file descriptor.
///
/// Logging never blocks and never fails. A reader that is slow holds up the thread alone. Lines for which the queue has
/// no space, and lines that cannot be written (the disk is full, the terminal or the reader is gone), are lost and
/// counted; the log says how many as soon as there is space again.
final class LogOutput: Sendable {
    static let standardError: LogOutput = {
        let output = LogOutput(descriptor: STDERR_FILENO)
        // The last lines of a program often say why it ends.
        atexit { StandardLog.flush() }
        return output
    }()

    private struct State {
        var lines: [[UInt8]] = []
        var bytes = 0
        /// Lines for which there was no space since `lines` was taken last.
        var refused = 0
        var flushes: [MonotonicSemaphore] = []
        var isClosed = false
    }

    private let descriptor: Int32
    private let file: LogFile?
    private let mostBytes: Int
    private let retryInterval: Duration
    private let state = Mutex(State())
    /// Signalled when there is work for the thread.
    private let work = MonotonicSemaphore()

    /// - Parameters:
    ///   - mostBytes: how much may wait for a slow reader.
    ///   - retryInterval: after which the thread tries again to say that lines were lost, if nothing else is logged.
    ///   - file: the file that has this descriptor, if it is to be rotated.
    init(
        descriptor: Int32, file: LogFile? = nil, mostBytes: Int = 4 << 20, retryInterval: Duration = .seconds(10)
    ) {
        self.descriptor = descriptor
        self.file = file
        self.mostBytes = mostBytes
        self.retryInterval = retryInterval
        // A thread of its own: a write that does not return would permanently take a thread from a pool.
        let thread = Thread { self.writeLines() }
        thread.name = "log lines"
        thread.start()
    }

    /// Has a line written some time soon.
    /// - Parameter line: ends with a newline.
    func write(_ line: String) { write(Array(line.utf8)) }

    func write(_ line: [UInt8]) {
        let isIdle = state.withLock { state in
            let isIdle = state.lines.isEmpty && state.refused == 0
            // A single line always fits, whatever its length.
            if state.bytes == 0 || state.bytes + line.count <= mostBytes {
                state.lines.append(line)
                state.bytes += line.count
            } else {
                state.refused += 1
            }
            return isIdle
        }
        if isIdle { work.signal() }
    }

    /// Waits until what was logged before is written or lost, but not for long: the reader may never read again.
    func flush(within limit: Duration) {
        let done = MonotonicSemaphore()
        state.withLock { $0.flushes.append(done) }
        work.signal()
        done.wait(atMost: limit)
    }

    /// Ends the thread when it has written what was logged before.
    func close() {
        state.withLock { $0.isClosed = true }
        work.signal()
    }

    /// The thread.
    private func writeLines() {
        var writer = LineWriter(descriptor: descriptor)
        var isClosed = false
        while !isClosed {
            if writer.lost == 0 { work.wait() } else { work.wait(atMost: retryInterval) }
            let taken = state.withLock { state in
                let taken = state
                state = State(isClosed: taken.isClosed)
                return taken
            }
            for line in taken.lines {
                file?.makeRoom(for: line.count)
                writer.write(line)
            }
            if taken.refused > 0 { writer.lose(taken.refused, reason: "the log's reader is too slow") }
            writer.reportLostLines()
            for flush in taken.flushes { flush.signal() }
            isClosed = taken.isClosed
        }
    }
}

/// Writes lines to a descriptor, one after the other, and counts those that are lost.
private struct LineWriter {
    let descriptor: Int32
    /// Lines that were lost and that the log does not tell of yet.
    private(set) var lost = 0
    private var reason = ""
    /// Whether the last line was written only in part, as on a full disk. The next write then begins with a newline.
    private var isCut = false

    init(descriptor: Int32) { self.descriptor = descriptor }

    mutating func write(_ line: [UInt8]) {
        reportLostLines()
        // If the report of lost lines cannot be written, drop this line too, so that it does not come before the
        // report.
        guard lost == 0 else {
            lost += 1
            return
        }
        if let error = put(line) { lose(1, reason: error) }
    }

    mutating func lose(_ count: Int, reason: String) {
        lost += count
        self.reason = reason
    }

    mutating func reportLostLines() {
        guard lost > 0 else { return }
        let report = LogLine(
            level: .warning, caller: "\(#fileID):\(#line)", message: "lines of this log were lost",
            metadata: ["lines": "\(lost)", "reason": "\(reason)"])
        if let error = put(Array(report.text(as: StandardLog.format).utf8)) { reason = error } else { lost = 0 }
    }

    /// - Returns: why it could not be written; nil if it is.
    private mutating func put(_ line: [UInt8]) -> String? {
        // One write a line, so that it stays whole beside those of other processes.
        let bytes = isCut ? [UInt8(ascii: "\n")] + line : line
        var written = 0
        while written < bytes.count {
            let count = bytes[written...].withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress, $0.count) }
            if count > 0 {
                written += count
            } else if count < 0, errno == EAGAIN {
                // Another process that shares the descriptor has made it non-blocking, so wait until it is writable.
                var ready = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
                poll(&ready, 1, -1)
            } else if count == 0 || errno != EINTR {
                let error = count == 0 ? "nothing could be written" : String(cString: strerror(errno))
                if written > 0 { isCut = true }
                return error
            }
        }
        isCut = false
        return nil
    }
}

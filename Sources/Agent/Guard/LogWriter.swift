import Glibc
import RunModel

/// Writes the child's output to the run's log files. It buffers a line until it is complete, up to a limit. A full disk
/// loses lines but never stops the component: the writer counts them and logs the count once it can write again.
struct LogWriter: ~Copyable {
    /// The unfinished line of one stream.
    private struct Pending {
        let name: StaticString
        var preview: UnfinishedLine
        var bytes: [UInt8] = []
    }

    private static let batchLimit = 64 << 10
    /// A buffer that has grown past this for a long line is given back after it.
    private static let keptCapacity = 256 << 10
    private let files: LogFiles
    private let limitBytes: Int64
    private var file: CInt = -1
    /// Identifies the current file, in case another file gets its name.
    private var inode: ino_t = 0
    /// Where the present file begins in the log, its size, and the base of the older one that is kept.
    private var base: Int64 = 0
    private var size: Int64 = 0
    private var olderBase: Int64?
    /// The unfinished lines of standard output and standard error.
    private var pending: [Pending]
    /// Records on their way to the file; none is ever split over two batches.
    private var batch: [UInt8] = []
    private var droppedLines = 0
    private var dropError: CInt = 0

    init(directory: String, limitBytes: Int) {
        files = LogFiles(directory: directory)
        self.limitBytes = Int64(limitBytes)
        pending = [
            Pending(name: "stdout", preview: UnfinishedLine(directory: directory, stream: .stdout)),
            Pending(name: "stderr", preview: UnfinishedLine(directory: directory, stream: .stderr)),
        ]
    }

    deinit {
        if file >= 0 { close(file) }
    }

    /// Logs bytes that were read from one of the child's pipes.
    mutating func append(_ bytes: UnsafeRawBufferPointer, to stream: LogLine.Stream) {
        let time = LogTime.now()
        split(bytes, stream == .stdout ? 0 : 1, time)
        flush(time)
    }

    /// When ``showUnfinishedLines(at:)`` has work to do next.
    var nextPreview: BootTime? {
        guard let output = pending[0].preview.due else { return pending[1].preview.due }
        return min(output, pending[1].preview.due ?? output)
    }

    /// Lets readers see the lines that have been unfinished for long enough.
    mutating func showUnfinishedLines(at now: BootTime) {
        for index in pending.indices {
            guard let due = pending[index].preview.due, due <= now else { continue }
            let bytes = pending[index].bytes
            pending[index].preview.show(bytes, stream: index == 0 ? .stdout : .stderr)
        }
    }

    /// Writes the unfinished lines and the count of dropped ones. Call it last.
    mutating func finish() {
        let time = LogTime.now()
        for index in pending.indices where !pending[index].bytes.isEmpty { emit(index, endsLine: true, time) }
        flush(time)
        if droppedLines > 0 { sayDropped(time) }
    }

    private mutating func split(_ bytes: UnsafeRawBufferPointer, _ index: Int, _ time: LogTime) {
        var rest = bytes[...]
        while !rest.isEmpty {
            let room = LogFiles.lineLimit - pending[index].bytes.count
            // Look one byte further, because a line feed there makes a full piece a complete line.
            if let newline = rest.prefix(room + 1).firstIndex(of: UInt8(ascii: "\n")) {
                pending[index].bytes += rest[..<newline]
                emit(index, endsLine: true, time)
                rest = rest[(newline + 1)...]
            } else if room == 0 {
                emit(index, endsLine: false, time)
            } else {
                pending[index].bytes += rest.prefix(room)
                pending[index].preview.grow()
                rest = rest.dropFirst(room)
            }
        }
    }

    private mutating func emit(_ index: Int, endsLine: Bool, _ time: LogTime) {
        pending[index].preview.end()
        append(time, pending[index].name, endsLine)
        batch += pending[index].bytes
        batch.append(UInt8(ascii: "\n"))
        Self.empty(&pending[index].bytes)
        if batch.count >= Self.batchLimit { flush(time) }
    }

    private static func empty(_ buffer: inout [UInt8]) {
        buffer.removeAll(keepingCapacity: buffer.capacity <= keptCapacity)
    }

    private mutating func append(_ time: LogTime, _ stream: StaticString, _ endsLine: Bool) {
        time.append(to: &batch)
        batch.append(UInt8(ascii: " "))
        batch += UnsafeBufferPointer(start: stream.utf8Start, count: stream.utf8CodeUnitCount)
        batch += endsLine ? [0x20, UInt8(ascii: "F"), 0x20] : [0x20, UInt8(ascii: "P"), 0x20]
    }

    private mutating func flush(_ time: LogTime) {
        guard !batch.isEmpty else { return }
        if droppedLines > 0 { sayDropped(time) }
        write()
    }

    /// Puts a line about the dropped ones before the batch.
    private mutating func sayDropped(_ time: LogTime) {
        let held = batch
        batch = []
        let before = droppedLines
        append(time, "stderr", true)
        let lines = before == 1 ? "1 line was" : "\(before) lines were"
        batch += "[gulp-guard] \(lines) not kept: \(systemMessage(dropError))\n".utf8
        droppedLines = 0
        write()
        if droppedLines > 0 { droppedLines = before }
        batch = held
    }

    /// Writes the batch, or as many of its records as the disk takes, and counts the rest.
    private mutating func write() {
        var written = 0
        if openFile() {
            while written < batch.count {
                let count = batch.withUnsafeBytes {
                    Glibc.write(file, $0.baseAddress?.advanced(by: written), $0.count - written)
                }
                if count < 0 && errno == EINTR { continue }
                guard count > 0 else {
                    dropError = errno
                    break
                }
                written += count
            }
        }
        if written < batch.count {
            // Only whole records stay: a reader may have seen them, and the next must begin a line.
            let whole = batch[..<written].lastIndex(of: UInt8(ascii: "\n")).map { $0 + 1 } ?? 0
            if written > whole { ftruncate(file, off_t(size) + off_t(whole)) }
            droppedLines += batch[whole...].count { $0 == UInt8(ascii: "\n") }
            written = whole
        }
        size += Int64(written)
        Self.empty(&batch)
    }

    /// Makes sure that a file with space left is open. It starts the next file if the current one is full, or if somebody
    /// has removed, moved or truncated it.
    private mutating func openFile() -> Bool {
        let found = file >= 0 ? presentSize() : nil
        if found == size && size < limitBytes { return true }
        let path = files.path(of: base + size)
        let next = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o600)
        var status = stat()
        guard next >= 0, fstat(next, &status) == 0 else {
            dropError = errno
            if next >= 0 { close(next) }
            // Keep writing to the full file rather than lose lines.
            return found == size
        }
        if file >= 0 { close(file) }
        // If nothing was written, the next file has the current one's name, and no file may be deleted.
        if let found, size > 0 {
            if found == 0 {
                // Delete the emptied file and keep the older one, which still has lines.
                unlink(files.path(of: base))
            } else {
                if let olderBase { unlink(files.path(of: olderBase)) }
                olderBase = base
            }
        }
        base += size
        size = Int64(status.st_size)
        file = next
        inode = status.st_ino
        return true
    }

    /// The size of the present file; nil if it is not there by its name.
    private func presentSize() -> Int64? {
        var status = stat()
        guard stat(files.path(of: base), &status) == 0, status.st_ino == inode else { return nil }
        return Int64(status.st_size)
    }
}

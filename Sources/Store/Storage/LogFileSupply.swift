import Glibc
import Synchronization

/// Makes files ready for the log before it needs them, and takes back those that it has been trimmed beyond.
///
/// A new name in a directory, a new file's space and a deletion each wait for the file system's journal, which may have much else to
/// write; a record in a file that is ready waits for its own bytes alone. So `work` is for another thread than the log's. Where
/// it has not kept up, `claimNextFile` does it.
///
/// A file that is ready has its name, its size, and a header without salt: the log goes on in it once it has one.
final class LogFileSupply: Sendable {
    private let directory: String
    private let size: Int
    private struct Next {
        let number: UInt64
        /// Nil until the file is prepared.
        var file: LogFile?
    }
    /// Held while the file is being made ready.
    private let next: Mutex<Next>
    /// The trimmed files that wait to be reused, oldest first. Until then they keep their names and content, and can be
    /// read.
    private let returned = Mutex<[LogSegment]>([])
    private let isWanting = Atomic(false)

    /// How many of the returned files are kept. One cut of a busy log returns this many, and a new file would have to be
    /// written twice, first with zeros.
    private static let mostKept = 6

    /// - Parameters:
    ///   - last: the number of the log's newest file; 0 for none.
    ///   - size: of each file, in bytes.
    init(directory: String, last: UInt64, size: Int) {
        self.directory = directory
        self.size = size
        next = Mutex(Next(number: last + 1))
    }

    /// Whether `work` has something to do. Reading this resets it.
    var wantsWork: Bool {
        isWanting.load(ordering: .relaxed) && isWanting.exchange(false, ordering: .relaxed)
    }

    /// The log is about to need another file.
    func wantNext() { isWanting.store(true, ordering: .relaxed) }

    /// Reuses the next file if an earlier process has prepared it fully, and deletes the other unused files. Nothing else
    /// uses the files yet.
    func begin(with unused: [String]) throws {
        try next.withLock { next in
            for path in unused {
                if path == self.path(next.number), try Files.size(of: path) == size {
                    next.file = try LogFile(path)
                } else {
                    try Files.remove(path)
                }
            }
        }
        for name in try Files.list(directory) where name.hasSuffix(LogSegment.newSuffix) {
            try Files.remove(directory + "/" + name)
        }
        if !unused.isEmpty { try Files.sync(directory) }
    }

    /// The next file, which has space for `needed` bytes.
    func claimNextFile(withRoomFor needed: Int) throws -> (segment: LogSegment, file: LogFile) {
        // The number goes with the file: the next that is made ready must not take this one's name.
        let (number, file) = try next.withLock { next in
            let file = try next.file ?? makeReady(next.number, isFilled: false)
            defer { next = Next(number: next.number + 1) }
            return (next.number, file)
        }
        let size = max(size, needed)
        if size > self.size { try file.resize(to: size) }
        return (LogSegment(number: number, path: path(number), size: size), file)
    }

    /// Takes back files whose entries have all been trimmed, the log's oldest.
    func takeBack(_ segments: [LogSegment]) {
        returned.withLock { $0.append(contentsOf: segments) }
        isWanting.store(true, ordering: .relaxed)
    }

    /// Makes the next file ready, and removes those that are too many.
    func work() throws {
        // Hold the lock throughout, so that files are reused and removed oldest first. The remaining file numbers must have
        // no gap.
        try next.withLock { next in
            if next.file == nil { next.file = try makeReady(next.number, isFilled: true) }
            while let surplus = returned.withLock({ $0.count > Self.mostKept ? $0.removeFirst() : nil }) {
                try Files.remove(surplus.path)
            }
        }
    }

    /// Removes the file that is ready, and those that were taken back.
    func removeSpareFiles() throws {
        try next.withLock { next in
            if next.file.take() != nil { try Files.remove(path(next.number)) }
            while let oldest = returned.withLock({ $0.isEmpty ? nil : $0.removeFirst() }) {
                try Files.remove(oldest.path)
                // The names that a crash leaves must have no gap.
                try Files.sync(directory)
            }
            try Files.sync(directory)
        }
    }

    private func makeReady(_ number: UInt64, isFilled: Bool) throws -> LogFile {
        let header = LogSegment.Header(number: number, salt: LogSalt(0), predecessor: RecordMark()).encoded
        let used = returned.withLock { $0.isEmpty ? nil : $0.removeFirst() }
        let former = used?.path ?? directory + "/" + Files.digits(number) + LogSegment.newSuffix
        let file = try used.map { try LogFile($0.path) } ?? LogFile(making: former, size: size, isFilled: isFilled)
        // Write and sync the new header before the rename. Under the new name, a reused file's old content would be read as
        // the log's continuation. Under the old name, a file with the new header is skipped.
        try file.write(header, at: 0)
        try file.sync()
        if let used, used.size != size { try file.resize(to: size) }
        try Files.move(former, to: path(number))
        return file
    }

    private func path(_ number: UInt64) -> String { directory + "/" + LogSegment.name(number) }
}

/// An open file of the log.
final class LogFile: Sendable {
    private let path: String
    private let descriptor: Int32

    init(_ path: String) throws {
        self.path = path
        descriptor = open(path, O_RDWR | O_CLOEXEC)
        guard descriptor >= 0 else { throw Files.error("open", path) }
    }

    /// Makes a file of zeros.
    /// - Parameter isFilled: whether the zeros are written out, which is slow. If the space is only allocated, the sync after
    ///   the first write to a block also waits for the file system's journal.
    init(making path: String, size: Int, isFilled: Bool) throws {
        self.path = path
        descriptor = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw Files.error("create", path) }
        try resize(to: size)
        guard isFilled else { return }
        // Write and sync one mebibyte at a time, because a sync of the log would wait for all zeros that are queued for the
        // disk.
        let zeros = [UInt8](repeating: 0, count: min(size, 1 << 20))
        for start in stride(from: 0, to: size, by: zeros.count) {
            try write([UInt8](zeros.prefix(size - start)), at: start)
            try sync()
        }
    }

    deinit { close(descriptor) }

    /// Gives the file this size, and the space for it.
    func resize(to size: Int) throws {
        guard ftruncate(descriptor, off_t(size)) == 0 else { throw Files.error("set the size of", path) }
        let failure = posix_fallocate(descriptor, 0, off_t(size))
        guard failure == 0 else { throw Files.error("allocate \(size) bytes for", path, failure) }
        guard fsync(descriptor) == 0 else { throw Files.error("sync", path) }
    }

    func write(_ bytes: [UInt8], at offset: Int) throws {
        try bytes.withUnsafeBytes { try Files.writeAll($0, to: descriptor, at: offset, path) }
    }

    func sync() throws {
        guard fdatasync(descriptor) == 0 else { throw Files.error("sync", path) }
    }
}

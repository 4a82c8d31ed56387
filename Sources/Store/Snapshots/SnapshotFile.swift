import Digests
import Glibc
import Storage

/// An untrusted snapshot file, open for reading. Its errors name the file and say what to do.
package final class SnapshotFile {
    package let path: String
    private let descriptor: Int32
    private var fileBytes = 0
    private let checkCancellation: () throws -> Void

    /// - Parameter checkCancellation: is called before each read, and may throw to end the work.
    package init(_ path: String, checkCancellation: @escaping () throws -> Void = {}) throws {
        // Without O_NONBLOCK a named pipe would make this wait for a writer.
        let descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard descriptor >= 0 else { throw Files.error("open", path) }
        self.path = path
        self.descriptor = descriptor
        self.checkCancellation = checkCancellation
        var status = stat()
        guard fstat(descriptor, &status) == 0, status.st_mode & S_IFMT == S_IFREG else {
            throw refusal(.foreign("it is not a regular file"))
        }
        fileBytes = Int(status.st_size)
    }

    deinit { close(descriptor) }

    /// Whether a SHA-256 follows the pages, by etcd's rule. A copy of etcd's `member/snap/db` has none.
    package var hasChecksum: Bool { fileBytes % 512 == SHA256.digestBytes }

    /// Reads the whole file and checks its pages, its records, and its SHA-256 if it has one.
    package func check(skippingChecksum: Bool = false) throws -> SnapshotSummary {
        try withReader { reader in
            if !skippingChecksum, fileBytes % 512 != 0 { try compareChecksum() }
            return try SnapshotSummary(reader) { _ in }
        }
    }

    /// Checks only that the file is complete and ends with its SHA-256.
    package func checkChecksum() throws { try withReader { _ in try compareChecksum() } }

    func readItems(_ body: (SnapshotSummary.Item) throws -> Void) throws -> SnapshotSummary {
        try withReader { try SnapshotSummary($0, body) }
    }

    private func withReader<Value>(_ body: (BoltReader) throws -> Value) throws -> Value {
        do {
            return try body(BoltReader(fileBytes: fileBytes, read: read))
        } catch let error as BoltError {
            throw refusal(error)
        }
    }

    private func compareChecksum() throws {
        guard hasChecksum else { throw BoltError.damaged("it does not end with a whole SHA-256") }
        let (end, step) = (fileBytes - SHA256.digestBytes, 1 << 20)
        let hash = SHA256()
        for start in stride(from: 0, to: end, by: step) { hash.add(try read(start..<min(end, start + step))) }
        guard try read(end..<fileBytes) == hash.finish() else {
            throw BoltError.damaged("it does not match its SHA-256")
        }
    }

    private func read(_ range: Range<Int>) throws -> [UInt8] {
        try checkCancellation()
        return try [UInt8](unsafeUninitializedCapacity: range.count) { buffer, filled in
            while filled < range.count {
                let place = buffer.baseAddress?.advanced(by: filled)
                let count = pread(descriptor, place, range.count - filled, off_t(range.lowerBound + filled))
                if count < 0, errno == EINTR { continue }
                guard count >= 0 else { throw Files.error("read", path) }
                guard count > 0 else { throw BoltError.damaged("it shrank while it was read") }
                filled += count
            }
        }
    }

    private func refusal(_ error: BoltError) -> SnapshotError {
        let advice = "copy it again, or use another snapshot"
        return switch error {
        case .foreign(let reason):
            SnapshotError("\(path) is no snapshot of gulpd or etcd: \(reason); name a file that `snapshot save` wrote")
        case .cut(let expected):
            SnapshotError("\(path) is cut short: it has \(fileBytes) of \(expected) bytes; \(advice)")
        case .damaged(let reason): SnapshotError("\(path) is damaged: \(reason); \(advice)")
        }
    }
}

import Glibc
import Storage

/// A snapshot file that is being written. It gets its name only after it was synced and read back; if it is released
/// before that, it is deleted.
package final class PartialSnapshot {
    /// A single sync of gigabytes would hold up the log of a member on the same disk.
    private static let bytesPerSync = 8 << 20

    private let path: String
    private let destination: String
    private let descriptor: Int32
    private var syncedBytes = 0
    private var isPublished = false
    package private(set) var writtenBytes = 0

    /// - Parameter path: the name until the file is complete. The remains of a killed writer there are overwritten.
    package init(at path: String, for destination: String) throws {
        var (named, opened) = (stat(), stat())
        if lstat(destination, &named) == 0, named.st_mode & S_IFMT != S_IFREG {
            throw SnapshotError("\(destination) is not a regular file; name a file for the snapshot")
        }
        let descriptor = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0o600)
        guard descriptor >= 0 else { throw Files.error("create", path) }
        // Some network file systems have no locks. The last holder of the lock may have renamed the file meanwhile.
        guard flock(descriptor, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK, fstat(descriptor, &opened) == 0,
            lstat(path, &named) == 0, named.st_ino == opened.st_ino
        else {
            close(descriptor)
            throw SnapshotError("another process is writing \(path); wait for it, or name another file")
        }
        self.path = path
        self.destination = destination
        self.descriptor = descriptor
        guard ftruncate(descriptor, 0) == 0 else { throw Files.error("empty", path) }
    }

    deinit {
        if !isPublished { unlink(path) }
        close(descriptor)
    }

    /// Writes the next bytes.
    package func append(_ bytes: [UInt8]) throws {
        try bytes.withUnsafeBytes { try Files.writeAll($0, to: descriptor, at: writtenBytes, path) }
        writtenBytes += bytes.count
        if writtenBytes - syncedBytes >= Self.bytesPerSync { try sync() }
    }

    /// Syncs the file, lets `check` read it at the given path, and renames it over the destination.
    package func publish(after check: (String) throws -> Void) throws {
        try sync()
        try check(path)
        try Files.move(path, to: destination)
        isPublished = true
    }

    private func sync() throws {
        guard fdatasync(descriptor) == 0 else { throw Files.error("sync", path) }
        // Drop the cached pages, so that the check reads the disk.
        posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED)
        syncedBytes = writtenBytes
    }
}

import Digests
import Glibc

/// An open file or folder, closed with its last reference.
package final class OpenFile: Sendable {
    /// The size of the pieces in which contents are read and sent.
    package static let chunkBytes = 1 << 20

    package let descriptor: CInt
    /// The file's name in errors.
    package let name: String

    /// Opens a path, relative to `folder` if there is one. A named pipe does not make it wait.
    package init(_ path: String, in folder: OpenFile? = nil, flags: CInt = O_RDONLY) throws(BundleError) {
        let name = folder.map { "\($0.name)/\(path)" } ?? path
        let opened = openat(folder?.descriptor ?? AT_FDCWD, path, flags | O_CLOEXEC | O_NONBLOCK, 0o600)
        guard opened >= 0 else { throw BundleError(cannot: "open", name) }
        descriptor = opened
        self.name = name
    }

    deinit { close(descriptor) }

    /// Creates a file without a name in `$TMPDIR`, so that nothing is left when the process is killed.
    package static func scratch() throws(BundleError) -> OpenFile {
        let folder = getenv("TMPDIR").map { String(cString: $0) } ?? ""
        let path = "\(folder.isEmpty ? "/tmp" : folder)/megam-\(UInt64.random(in: 0 ... .max))"
        let file = try OpenFile(path, flags: O_RDWR | O_CREAT | O_EXCL)
        unlink(path)
        return file
    }

    package func status() throws(BundleError) -> stat {
        var status = stat()
        guard fstat(descriptor, &status) == 0 else { throw BundleError(cannot: "examine", name) }
        return status
    }

    /// Reads exactly these bytes.
    package func read(_ range: Range<Int>) throws(BundleError) -> [UInt8] {
        var failure: BundleError?
        let bytes = [UInt8](unsafeUninitializedCapacity: range.count) { buffer, done in
            while done < range.count, failure == nil {
                let count = pread(
                    descriptor, buffer.baseAddress?.advanced(by: done), range.count - done, range.lowerBound + done)
                if count < 0, errno != EINTR { failure = BundleError(cannot: "read", name) }
                if count == 0 { failure = BundleError("\(name) is shorter than expected") }
                done += max(0, count)
            }
        }
        if let failure { throw failure }
        return bytes
    }

    /// Writes after the bytes that were written before.
    package func append(_ bytes: [UInt8]) throws(BundleError) {
        var done = 0
        while done < bytes.count {
            let count = bytes[done...].withUnsafeBytes { write(descriptor, $0.baseAddress, $0.count) }
            guard count > 0 || errno == EINTR else { throw BundleError(cannot: "write", name) }
            done += max(0, count)
        }
    }

    /// Moves the place of the next ``append(_:)``. Bytes that were never written read as zeros.
    package func seek(to offset: Int) throws(BundleError) {
        guard lseek(descriptor, offset, SEEK_SET) == offset else { throw BundleError(cannot: "write", name) }
    }

    package func sync() throws(BundleError) {
        guard fsync(descriptor) == 0 else { throw BundleError(cannot: "sync", name) }
    }

    /// Returns the SHA-256 of a range, and appends the range to `copy`.
    package func digest(of range: Range<Int>, copyingTo copy: OpenFile? = nil) throws(BundleError) -> [UInt8] {
        let hash = SHA256()
        for start in stride(from: range.lowerBound, to: range.upperBound, by: Self.chunkBytes) {
            let chunk = try read(start..<min(range.upperBound, start + Self.chunkBytes))
            hash.add(chunk)
            try copy?.append(chunk)
        }
        return hash.finish()
    }
}

/// The operations on a folder's entries.
extension OpenFile {
    /// Describes an entry without following a link; nil if there is none.
    package func status(of entry: String) throws(BundleError) -> stat? {
        var status = stat()
        if fstatat(descriptor, entry, &status, AT_SYMLINK_NOFOLLOW) == 0 { return status }
        let code = errno
        guard code == ENOENT else { throw BundleError(cannot: "examine", "\(name)/\(entry)", code) }
        return nil
    }

    /// Returns where a link points; nil if the entry is no link, or its target is not UTF-8.
    func target(of entry: String) -> String? {
        var buffer = [CChar](repeating: 0, count: Int(PATH_MAX))
        let count = readlinkat(descriptor, entry, &buffer, buffer.count)
        return count < 0 ? nil : String(validating: buffer[..<count], as: UTF8.self)
    }

    /// Calls `body` with the name of each entry, in no order.
    package func forEachName(_ body: (String) throws -> Void) throws {
        guard let stream = fdopendir(openat(descriptor, ".", O_RDONLY | O_CLOEXEC)) else {
            throw BundleError(cannot: "list", name)
        }
        defer { closedir(stream) }
        errno = 0
        while let record = readdir(stream) {
            let bytes = withUnsafeBytes(of: &record.pointee.d_name) { Array($0.prefix { $0 != 0 }) }
            guard let entry = String(validating: bytes, as: UTF8.self) else {
                throw BundleError("the name \(name)/\(String(decoding: bytes, as: UTF8.self)) is not UTF-8; rename it")
            }
            if entry != ".", entry != ".." { try body(entry) }
            errno = 0
        }
        guard errno == 0 else { throw BundleError(cannot: "list", name) }
    }

    /// Throws if a system call on an entry has failed.
    package func check(_ result: CInt, _ action: String, _ entry: String) throws(BundleError) {
        let code = errno
        guard result == 0 else { throw BundleError(cannot: action, "\(name)/\(entry)", code) }
    }

    /// Opens a folder for the owner alone, and creates it if it is missing.
    package static func privateFolder(_ path: String) throws(BundleError) -> OpenFile {
        if mkdir(path, 0o700) == 0 {
            try OpenFile("\(path)/..").sync()
        } else if errno != EEXIST {
            throw BundleError(cannot: "make", path)
        }
        return try OpenFile(path, flags: O_DIRECTORY)
    }
}

import Glibc

/// Replaces the content of a file, whole or not at all.
package enum AtomicFile {
    /// A system call that has failed. It reads as "cannot ACTION PATH: REASON".
    package struct Failure: Error, Hashable, CustomStringConvertible {
        package let action: String
        package let path: String
        /// The value of `errno`.
        package let number: CInt

        fileprivate init(_ action: String, _ path: String, _ number: CInt = errno) {
            self.action = action
            self.path = path
            self.number = number
        }

        /// The system's text for the error number.
        package var reason: String { String(cString: strerror(number)) }
        package var description: String { "cannot \(action) \(path): \(reason)" }
    }

    /// Makes `bytes` the content of the file at `path`. A failure leaves no draft behind.
    ///
    /// - Parameters:
    ///   - mode: the file's permissions, whatever the umask is.
    ///   - isDurable: whether the content and the name must survive a power failure.
    ///   - draftSuffix: names the draft. Writers that may run at the same time need different suffixes.
    package static func replace(
        _ path: String, with bytes: [UInt8], mode: mode_t = 0o600, isDurable: Bool, draftSuffix: String = ".new"
    ) throws(Failure) {
        let draft = path + draftSuffix
        let file = try create(draft)
        do throws(Failure) {
            try fill(file, draft, with: bytes, mode: mode, isDurable: isDurable)
            guard rename(draft, path) == 0 else {
                let number = errno
                throw Failure("rename \(draft) to", path, number)
            }
        } catch {
            unlink(draft)
            throw error
        }
        if isDurable { try syncFolder(of: path) }
    }

    /// Makes a file's content, or the names in a folder, durable.
    package static func sync(_ path: String) throws(Failure) {
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { throw Failure("open", path) }
        defer { close(file) }
        guard fsync(file) == 0 else { throw Failure("sync", path) }
    }

    /// Makes the name of a file durable.
    package static func syncFolder(of path: String) throws(Failure) {
        guard let slash = path.lastIndex(of: "/") else { return try sync(".") }
        try sync(slash == path.startIndex ? "/" : String(path[..<slash]))
    }

    private static func create(_ draft: String) throws(Failure) -> CInt {
        // An existing draft is never opened. It may be a link or a pipe that the folder's owner has put there.
        let flags = O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC
        var file = open(draft, flags, 0o600)
        if file < 0, errno == EEXIST {
            unlink(draft)
            file = open(draft, flags, 0o600)
        }
        guard file >= 0 else { throw Failure("create", draft) }
        return file
    }

    /// Closes the draft too, because a program cannot be executed while it is open for writing.
    private static func fill(_ file: CInt, _ path: String, with bytes: [UInt8], mode: mode_t, isDurable: Bool)
        throws(Failure)
    {
        defer { close(file) }
        fchmod(file, mode)
        var written = 0
        while written < bytes.count {
            let count = bytes[written...].withUnsafeBytes { pwrite(file, $0.baseAddress, $0.count, off_t(written)) }
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { throw Failure("write", path) }
            written += count
        }
        if isDurable, fsync(file) != 0 { throw Failure("sync", path) }
    }
}

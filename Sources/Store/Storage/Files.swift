import AtomicFiles
import Glibc

/// The file system calls that storage needs, with errors that name the path.
package enum Files {
    package static func error(_ action: String, _ path: String, _ number: Int32 = errno) -> StorageError {
        StorageError(.system, path, "could not \(action) \(path): \(String(cString: strerror(number)))")
    }

    static func exists(_ path: String) -> Bool { access(path, F_OK) == 0 }

    static func size(of path: String) throws -> Int {
        var status = stat()
        guard stat(path, &status) == 0 else { throw error("read the size of", path) }
        return Int(status.st_size)
    }

    /// The space left on the file system of `path`; nil if it does not tell.
    static func freeBytes(at path: String) -> Int? {
        var disk = statvfs()
        guard statvfs(path, &disk) == 0, disk.f_blocks > 0 else { return nil }
        return Int(clamping: UInt64(disk.f_bavail).multipliedReportingOverflow(by: UInt64(disk.f_frsize)).partialValue)
    }

    /// Makes a directory and those above it that are missing, readable by their owner alone, and syncs each parent.
    package static func makeDirectory(_ path: String) throws {
        guard !exists(path) else { return }
        let parent = parent(of: path)
        try makeDirectory(parent)
        guard mkdir(path, 0o700) == 0 || errno == EEXIST else { throw error("make the directory", path) }
        try sync(parent)
    }

    /// Makes the name of a directory durable, and the names of those above it on the same file system: an earlier start may have made them, and
    /// have been ended before it synced them.
    static func syncNames(of directory: String) throws {
        var status = stat()
        guard stat(directory, &status) == 0 else { throw error("look at", directory) }
        let device = status.st_dev
        var path = directory
        while path != "/", path != "." {
            path = parent(of: path)
            // This program did not create a parent directory that it cannot read.
            guard stat(path, &status) == 0, status.st_dev == device, access(path, R_OK) == 0 else { return }
            try sync(path)
        }
    }

    static func parent(of path: String) -> String {
        let trimmed = path.dropLast(path.hasSuffix("/") && path.count > 1 ? 1 : 0)
        guard let slash = trimmed.lastIndex(of: "/") else { return "." }
        return slash == trimmed.startIndex ? "/" : String(trimmed[..<slash])
    }

    /// The last part of a path.
    static func name(of path: String) -> String {
        String(path[(path.lastIndex(of: "/").map(path.index(after:)) ?? path.startIndex)...])
    }

    /// A number as file names have it: six digits, or more if it takes them.
    static func digits(_ number: some BinaryInteger) -> String {
        let digits = String(number)
        return String(repeating: "0", count: max(0, 6 - digits.count)) + digits
    }

    /// The names in a directory, sorted, without `.` and `..`.
    package static func list(_ directory: String) throws -> [String] {
        guard let stream = opendir(directory) else { throw error("list", directory) }
        defer { closedir(stream) }
        var names: [String] = []
        while let entry = readdir(stream) {
            let name = withUnsafePointer(to: &entry.pointee.d_name) {
                $0.withMemoryRebound(to: CChar.self, capacity: 256) { String(cString: $0) }
            }
            if name != ".", name != ".." { names.append(name) }
        }
        return names.sorted()
    }

    /// Reads a whole file, or its beginning.
    static func read(_ path: String, upTo limit: Int = .max) throws -> [UInt8] {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw error("open", path) }
        defer { close(descriptor) }
        let size = min(try size(of: path), limit)
        return try [UInt8](unsafeUninitializedCapacity: size) { buffer, count in
            let room = UnsafeMutableRawBufferPointer(start: buffer.baseAddress, count: size)
            count = try fill(room, from: descriptor, path)
        }
    }

    /// Reads as much of a file as fits into `buffer`, and returns the part that was filled.
    static func read(_ path: String, into buffer: UnsafeMutableRawBufferPointer) throws -> UnsafeRawBufferPointer {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw error("open", path) }
        defer { close(descriptor) }
        return UnsafeRawBufferPointer(rebasing: buffer[..<(try fill(buffer, from: descriptor, path))])
    }

    /// Reads until `buffer` is full or the file ends, and returns the number of bytes.
    private static func fill(_ buffer: UnsafeMutableRawBufferPointer, from descriptor: Int32, _ path: String) throws
        -> Int
    {
        var filled = 0
        while filled < buffer.count {
            let got = Glibc.read(descriptor, buffer.baseAddress! + filled, buffer.count - filled)
            if got < 0, errno == EINTR { continue }
            guard got >= 0 else { throw error("read", path) }
            if got == 0 { break }
            filled += got
        }
        return filled
    }

    /// Writes a file whole or not at all: beside it first, synced, then renamed over it.
    static func replace(_ path: String, with bytes: [UInt8]) throws {
        do { try AtomicFile.replace(path, with: bytes, isDurable: true) } catch {
            throw Self.error(error.action, error.path, error.number)
        }
    }

    /// Writes a file and syncs it.
    static func write(_ bytes: [UInt8], to path: String) throws {
        let descriptor = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw error("create", path) }
        defer { close(descriptor) }
        try bytes.withUnsafeBytes { try writeAll($0, to: descriptor, path) }
        guard fsync(descriptor) == 0 else { throw error("sync", path) }
    }

    /// Writes all of the bytes over what the file has from `offset` on.
    package static func writeAll(
        _ bytes: UnsafeRawBufferPointer, to descriptor: Int32, at offset: Int = 0, _ path: String
    ) throws {
        var done = 0
        while done < bytes.count {
            let rest = UnsafeRawBufferPointer(rebasing: bytes[done...])
            let written = pwrite(descriptor, rest.baseAddress, rest.count, off_t(offset + done))
            if written < 0, errno == EINTR { continue }
            guard written >= 0 else { throw error("write", path) }
            done += written
        }
    }

    /// Makes a file's data, or a directory's names, durable.
    static func sync(_ path: String) throws {
        do { try AtomicFile.sync(path) } catch { throw Self.error(error.action, error.path, error.number) }
    }

    /// The path from the root, with no links in it.
    static func absolute(_ path: String) throws -> String {
        guard let resolved = realpath(path, nil) else { throw error("find", path) }
        defer { free(resolved) }
        return String(cString: resolved)
    }

    /// Gives a file a second name. Where the file system has no hard links, the other name is a synced copy's.
    static func link(_ source: String, to destination: String) throws {
        if Glibc.link(source, destination) == 0 { return }
        // EPERM by link(2); the others from file systems over a network or in user space.
        guard [EPERM, EOPNOTSUPP, ENOSYS, EINVAL, EMLINK].contains(errno) else {
            throw error("link \(source) to", destination)
        }
        try copy(source, to: destination)
    }

    /// Copies a file in parts, and syncs the copy.
    static func copy(_ source: String, to destination: String) throws {
        let from = open(source, O_RDONLY | O_CLOEXEC)
        guard from >= 0 else { throw error("open", source) }
        defer { close(from) }
        let to = open(destination, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
        guard to >= 0 else { throw error("create", destination) }
        defer { close(to) }
        var part = [UInt8](repeating: 0, count: 1 << 20)
        var offset = 0
        while true {
            let got = Glibc.read(from, &part, part.count)
            if got < 0, errno == EINTR { continue }
            guard got >= 0 else { throw error("read", source) }
            if got == 0 { break }
            try part.withUnsafeBytes {
                try writeAll(UnsafeRawBufferPointer(rebasing: $0[..<got]), to: to, at: offset, destination)
            }
            offset += got
        }
        guard fsync(to) == 0 else { throw error("sync", destination) }
    }

    package static func move(_ source: String, to destination: String) throws {
        guard rename(source, destination) == 0 else { throw error("rename \(source) to", destination) }
        try sync(parent(of: destination))
    }

    static func truncate(_ path: String, to size: Int) throws {
        guard Glibc.truncate(path, size) == 0 else { throw error("shorten", path) }
        try sync(path)
    }

    /// Removes a file, or a directory with all that it holds. Nothing there is fine.
    static func remove(_ path: String) throws {
        var status = stat()
        guard lstat(path, &status) == 0 else { return }
        if status.st_mode & S_IFMT == S_IFDIR {
            for name in try list(path) { try remove(path + "/" + name) }
            guard rmdir(path) == 0 else { throw error("remove", path) }
        } else {
            guard unlink(path) == 0 else { throw error("remove", path) }
        }
    }
}

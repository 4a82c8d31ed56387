import CGuard
import Glibc

/// A file or a folder that a component can write. It stays the same one, whatever happens to its name. All methods block.
package final class ComponentFile: Sendable {
    /// For messages only.
    let name: String
    /// It only locates the file, so that finding a pipe or a device has no effect.
    let descriptor: CInt
    /// As it was when the file was found.
    package let status: stat

    /// Finds a directory, or an entry below it that is neither a link nor a device, nor reached through one.
    ///
    /// - Parameter top: a path that no component can change. It may have links, such as an operator's to another disk.
    package init(_ top: String, _ path: String = "") throws(FileFailure) {
        name = path.isEmpty ? top : "\(top)/\(path)"
        var found = cguard_locate(AT_FDCWD, top, 1)
        var status = stat()
        for step in ["."] + path.split(separator: "/").map(String.init) {
            guard found >= 0 else { break }
            let folder = found
            defer { close(folder) }
            guard step != ".." else { throw FileFailure("\(name) leaves \(top)") }
            found = cguard_locate(folder, step, 0)
            guard found >= 0 else { throw FileFailure(cannot: "find", name) }
            guard fstat(found, &status) == 0, !status.isLink, !status.isDevice else {
                close(found)
                throw FileFailure("\(step) has become a link or a device; replace it by a file or a folder")
            }
        }
        guard found >= 0 else { throw FileFailure(cannot: "find", name) }
        descriptor = found
        self.status = status
    }

    deinit { close(descriptor) }

    /// Returns the path below `top` to which `path` leads now, through links that stay inside; nil if it leads outside.
    ///
    /// The answer may be outdated at once, so it is only good as an argument of ``init(_:_:)``.
    package static func resolve(_ path: String, below top: String) throws(FileFailure) -> String? {
        let (root, whole) = (try realPath(top) + "/", try realPath("\(top)/\(path)") + "/")
        guard whole.utf8.starts(with: root.utf8) else { return nil }
        return String(decoding: whole.utf8.dropFirst(root.utf8.count).dropLast(), as: UTF8.self)
    }

    /// Returns a path without its links.
    package static func realPath(_ path: String) throws(FileFailure) -> String {
        guard let real = realpath(path, nil) else { throw FileFailure(cannot: "find", path) }
        defer { free(real) }
        return String(cString: real)
    }

    /// Opens it if it is a regular file with one name. The caller closes the result.
    package func open(forWriting isWritten: Bool = false) -> CInt? {
        guard status.isRegular, !status.hasOtherNames else { return nil }
        let file = Glibc.open("/proc/self/fd/\(descriptor)", (isWritten ? O_RDWR : O_RDONLY) | O_NONBLOCK | O_CLOEXEC)
        return file < 0 ? nil : file
    }

    /// Reads up to `count` bytes at each end of a regular file with one name; nil if that fails.
    package func ends(_ count: Int) -> (head: [UInt8], tail: [UInt8])? {
        guard let file = self.open() else { return nil }
        defer { close(file) }
        let length: Int = min(count, status.st_size)
        var head = [UInt8](repeating: 0, count: length)
        var tail = head
        guard pread(file, &head, length, 0) == length, pread(file, &tail, length, status.st_size - length) == length
        else { return nil }
        return (head, tail)
    }

    /// Changes the owner of this one entry.
    package func give(to uid: uid_t, _ gid: gid_t) throws(FileFailure) {
        guard cguard_change_owner(descriptor, uid, gid) == 0 else { throw FileFailure(cannot: "hand over", name) }
    }

    /// Gives a folder to root, and shuts everybody else out.
    package func closeToOthers() throws(FileFailure) {
        try give(to: 0, 0)
        guard fchmodat(descriptor, ".", 0o700, 0) == 0 else { throw FileFailure(cannot: "close", name) }
    }

    /// Sets the mode of a folder.
    package func setMode(_ mode: mode_t) throws(FileFailure) {
        guard fchmodat(descriptor, ".", mode, 0) == 0 else { throw FileFailure(cannot: "set the mode of", name) }
    }

    /// Makes the missing folders of a path below `top`. Each gets the owner of the folder above it.
    package static func makeFolders(_ path: String, below top: String) throws(FileFailure) {
        var above = ""
        for step in path.split(separator: "/").map(String.init) {
            let folder = try ComponentFile(top, above)
            above += "/" + step
            guard mkdirat(folder.descriptor, step, 0o755) == 0, geteuid() == 0 else { continue }
            try ComponentFile(top, above).give(to: folder.status.st_uid, folder.status.st_gid)
        }
    }

    /// Moves an entry of this folder to a path that no component can change. Returns whether it is a folder.
    package func moveOut(_ entry: String, to path: String) -> Bool {
        // The check follows the move, after which only the agent can swap the entry for a link.
        var moved = stat()
        return renameat(descriptor, entry, AT_FDCWD, path) == 0 && lstat(path, &moved) == 0 && moved.isFolder
    }

    /// Makes a small file in this folder anew. It is durable, and everybody may read it.
    package func writeFile(_ entry: String, _ bytes: [UInt8]) throws(FileFailure) {
        removeFile(entry)
        let file = openat(descriptor, entry, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o644)
        guard file >= 0 else { throw FileFailure(cannot: "make", "\(name)/\(entry)") }
        defer { close(file) }
        guard fchmod(file, 0o644) == 0, write(file, bytes, bytes.count) == bytes.count, fsync(file) == 0 else {
            throw FileFailure(cannot: "write", "\(name)/\(entry)")
        }
    }

    /// Deletes an entry of this folder, unless that is a folder itself.
    package func removeFile(_ entry: String) { unlinkat(descriptor, entry, 0) }

    /// Makes all durable that was written to this folder's file system.
    package func syncFileSystem() throws(FileFailure) {
        let folder = openat(descriptor, ".", O_RDONLY | O_CLOEXEC)
        defer { close(folder) }
        guard cguard_sync_file_system(folder) == 0 else { throw FileFailure(cannot: "sync", name) }
    }
}

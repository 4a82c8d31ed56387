import CGuard
import Glibc

/// The name of an entry. It need not be UTF-8.
struct FileName: Hashable {
    /// With the final zero.
    let bytes: [CChar]

    var text: String { String(decoding: bytes.dropLast().map { UInt8(truncatingIfNeeded: $0) }, as: UTF8.self) }

    func hash(into hasher: inout Hasher) { bytes.withUnsafeBytes { hasher.combine(bytes: $0) } }
}

/// A time of the clock that stamps files.
package struct FileTime: Comparable, Sendable {
    let seconds: Int
    private let nanoseconds: Int

    init(_ time: timespec) { (seconds, nanoseconds) = (time.tv_sec, time.tv_nsec) }

    package static var now: FileTime {
        var time = timespec()
        clock_gettime(CLOCK_REALTIME, &time)
        return FileTime(time)
    }

    /// Whether this time is after `earlier` and not in the future. A future mtime was set explicitly, so it is no sign of a
    /// recent write.
    func isBetweenNow(and earlier: FileTime) -> Bool { self > earlier && self <= .now }

    package static func < (a: Self, b: Self) -> Bool { (a.seconds, a.nanoseconds) < (b.seconds, b.nanoseconds) }
}

/// A folder whose entries are reached by its descriptor, and never through a link.
final class OpenFolder {
    let descriptor: CInt
    /// For messages only.
    let path: String

    private static let flags = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC

    private init(descriptor: CInt, path: String) {
        self.descriptor = descriptor
        self.path = path
    }

    convenience init(_ name: String, in folder: CInt, path: String) throws(FileFailure) {
        let opened = openat(folder, name, Self.flags)
        guard opened >= 0 else { throw FileFailure(cannot: "open", path) }
        self.init(descriptor: opened, path: path)
    }

    deinit { close(descriptor) }

    /// Returns nil if the entry has vanished, or is no folder any more.
    func folder(_ name: FileName) throws(FileFailure) -> OpenFolder? {
        let opened = openat(descriptor, name.bytes, Self.flags)
        if opened < 0, [ENOENT, ENOTDIR, ELOOP].contains(errno) { return nil }
        guard opened >= 0 else { throw FileFailure(cannot: "open", name.text) }
        return OpenFolder(descriptor: opened, path: name.text)
    }

    /// Opens an entry for reading only if it is a regular file. The caller closes the result.
    func regularFile(_ name: FileName) -> CInt? {
        let found = cguard_locate(descriptor, name.bytes, 0)
        guard found >= 0 else { return nil }
        defer { close(found) }
        var status = stat()
        guard fstat(found, &status) == 0, status.isRegular else { return nil }
        let file = open("/proc/self/fd/\(found)", O_RDONLY | O_NONBLOCK | O_CLOEXEC)
        return file < 0 ? nil : file
    }

    /// Returns nil if the entry has vanished.
    func status(of name: FileName) throws(FileFailure) -> stat? {
        var status = stat()
        if fstatat(descriptor, name.bytes, &status, AT_SYMLINK_NOFOLLOW) == 0 { return status }
        guard errno == ENOENT else { throw FileFailure(cannot: "look at", name.text) }
        return nil
    }

    /// Lists the entries with their inodes.
    func entries() throws(FileFailure) -> [FileName: ino_t] {
        guard let stream = fdopendir(openat(descriptor, ".", Self.flags)) else {
            throw FileFailure(cannot: "list", path)
        }
        defer { closedir(stream) }
        var found: [FileName: ino_t] = [:]
        while true {
            errno = 0
            guard let next = readdir(stream) else { break }
            let name: FileName? = withUnsafeBytes(of: &next.pointee.d_name) { buffer in
                guard let text = buffer.bindMemory(to: CChar.self).baseAddress, strcmp(text, ".") != 0,
                    strcmp(text, "..") != 0
                else { return nil }
                return FileName(bytes: Array(UnsafeBufferPointer(start: text, count: strlen(text) + 1)))
            }
            if let name { found[name] = next.pointee.d_ino }
        }
        guard errno == 0 else { throw FileFailure(cannot: "list", path) }
        return found
    }

    /// Deletes an entry with its content, if it exists.
    func remove(_ name: FileName) throws(FileFailure) {
        if unlinkat(descriptor, name.bytes, 0) == 0 || errno == ENOENT { return }
        guard errno == EISDIR, let inner = try folder(name) else { throw FileFailure(cannot: "delete", name.text) }
        if geteuid() != 0 { fchmod(inner.descriptor, 0o700) }
        for entry in try inner.entries().keys { try inner.remove(entry) }
        guard unlinkat(descriptor, name.bytes, AT_REMOVEDIR) == 0 else {
            throw FileFailure(cannot: "delete", name.text)
        }
    }
}

import Glibc

/// Visits everything below a directory, each folder before its content. It works by descriptors and follows no link,
/// so the tree's owner cannot lead it elsewhere.
///
/// - Parameter visit: gets the entry's folder, name and status, and returns false with `errno` set to give up.
func walkTree(_ path: String, _ visit: (CInt, [CChar], stat) -> Bool) throws(AgentError) {
    guard let top = opendir(path) else { throw AgentError(cannot: "list", path) }
    var streams = [top]
    defer { for stream in streams { closedir(stream) } }
    while let stream = streams.last {
        guard let entry = readdir(stream) else {
            closedir(streams.removeLast())
            continue
        }
        let bytes = withUnsafeBytes(of: &entry.pointee.d_name) { Array($0.prefix { $0 != 0 }) }
        if bytes.elementsEqual(".".utf8) || bytes.elementsEqual("..".utf8) { continue }
        let name = bytes.map { CChar(truncatingIfNeeded: $0) } + [0]
        var status = stat()
        guard fstatat(dirfd(stream), name, &status, AT_SYMLINK_NOFOLLOW) == 0, visit(dirfd(stream), name, status) else {
            throw AgentError(cannot: "change \(String(decoding: bytes, as: UTF8.self)) in", path)
        }
        guard status.st_mode & S_IFMT == S_IFDIR else { continue }
        let folder = openat(dirfd(stream), name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
        guard folder >= 0, let inner = fdopendir(folder) else { throw AgentError(cannot: "list a folder in", path) }
        streams.append(inner)
    }
}

extension ComponentUser {
    /// Makes this user the owner of a directory, and of all in it that its former owner had.
    package func takeOver(_ path: String) throws(AgentError) {
        var top = stat()
        guard stat(path, &top) == 0 else { throw AgentError(cannot: "look at", path) }
        // Root needs no ownership, and may have given the directory to a user that it changes to.
        guard top.st_uid != uid, uid != 0 else { return }
        try walkTree(path) { folder, name, status in
            status.st_uid != top.st_uid || fchownat(folder, name, uid, gid, AT_SYMLINK_NOFOLLOW) == 0
        }
        // The directory comes last, so that the next agent resumes after a kill.
        guard chown(path, uid, gid) == 0 else { throw AgentError(cannot: "give user \(name)", path) }
    }
}

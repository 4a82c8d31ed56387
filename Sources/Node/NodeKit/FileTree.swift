import Glibc

/// A walk holds a descriptor for each level, and the agent must not run out of them.
private let mostLevels = 2_048

/// Visits everything below a directory, each folder before its content. It works by descriptors, follows no link and
/// enters no other file system, so the tree's owner cannot lead it elsewhere.
///
/// - Parameters:
///   - action: the verb for errors.
///   - visit: gets the entry's folder, name and status, and returns false with `errno` set to give up.
///   - leave: the same for a folder, after its content.
private func walkTree(
    _ path: String, to action: String, visit: (CInt, [CChar], stat) -> Bool,
    leave: (CInt, [CChar]) -> Bool = { _, _ in true }
) throws(AgentError) {
    func failure(_ name: [CChar], _ code: CInt = errno) -> AgentError {
        let text = String(decoding: name.dropLast().map { UInt8(truncatingIfNeeded: $0) }, as: UTF8.self)
        return AgentError(cannot: "\(action) \(text) in", path, code)
    }
    var top = stat()
    guard stat(path, &top) == 0, let first = opendir(path) else { throw AgentError(cannot: "list", path) }
    var levels = [(stream: first, name: [CChar]())]
    defer { for level in levels { closedir(level.stream) } }
    while let (stream, folderName) = levels.last {
        guard let entry = readdir(stream) else {
            closedir(levels.removeLast().stream)
            if let parent = levels.last, !leave(dirfd(parent.stream), folderName) { throw failure(folderName) }
            continue
        }
        let bytes = withUnsafeBytes(of: &entry.pointee.d_name) { Array($0.prefix { $0 != 0 }) }
        if bytes.elementsEqual(".".utf8) || bytes.elementsEqual("..".utf8) { continue }
        let name = bytes.map { CChar(truncatingIfNeeded: $0) } + [0]
        var status = stat()
        guard fstatat(dirfd(stream), name, &status, AT_SYMLINK_NOFOLLOW) == 0 else { throw failure(name) }
        let isFolder = status.st_mode & S_IFMT == S_IFDIR
        if isFolder, status.st_dev != top.st_dev { continue }
        guard visit(dirfd(stream), name, status) else { throw failure(name) }
        guard isFolder else { continue }
        guard levels.count < mostLevels else { throw failure(name, ENAMETOOLONG) }
        let folder = openat(dirfd(stream), name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
        guard folder >= 0, let inner = fdopendir(folder) else { throw failure(name) }
        levels.append((inner, name))
    }
}

/// Deletes a file or a directory with its content, if it exists.
///
/// `FileManager` deletes by paths. It fails on long ones, and follows a link that replaces a folder meanwhile.
package func removeIfPresent(_ path: String) throws {
    if unlink(path) == 0 || errno == ENOENT || errno == ENOTDIR { return }
    guard errno == EISDIR else { throw AgentError(cannot: "delete", path) }
    try walkTree(path, to: "delete") { folder, name, status in
        guard status.st_mode & S_IFMT == S_IFDIR else { return unlinkat(folder, name, 0) == 0 }
        // Some tools make their folders read-only, which stops all but root.
        if status.st_mode & 0o700 != 0o700, geteuid() != 0 { fchmodat(folder, name, 0o700, 0) }
        return true
    } leave: { folder, name in
        unlinkat(folder, name, AT_REMOVEDIR) == 0
    }
    guard rmdir(path) == 0 else { throw AgentError(cannot: "delete", path) }
}

extension ComponentUser {
    /// Makes this user the owner of a directory, and of all in it that its former owner had.
    ///
    /// An assembly's user gets the files of all owners, because a run as root may have changed to other users. It gets no
    /// file that also has a name outside the directory.
    package func takeOver(_ path: String) throws(AgentError) {
        // Root needs no ownership, and may have given the directory to a user that it changes to.
        if uid != 0 { try becomeOwner(of: path) }
    }

    fileprivate func becomeOwner(of path: String) throws(AgentError) {
        var top = stat()
        guard stat(path, &top) == 0 else { throw AgentError(cannot: "look at", path) }
        guard top.st_uid != uid else { return }
        var names: [ino_t: nlink_t] = [:]
        if isOfAssembly {
            try walkTree(path, to: "look at") { _, _, status in
                if status.hasOtherNames { names[status.st_ino, default: 0] += 1 }
                return true
            }
        }
        try walkTree(path, to: "hand over") { folder, name, status in
            let isInside = !status.hasOtherNames || names[status.st_ino] == status.st_nlink
            let isTaken = isOfAssembly ? isInside : status.st_uid == top.st_uid
            return !isTaken || fchownat(folder, name, uid, gid, AT_SYMLINK_NOFOLLOW) == 0
        }
        // The directory comes last, so that the next agent resumes after a kill.
        guard chown(path, uid, gid) == 0 else { throw AgentError(cannot: "give user \(name)", path) }
    }
}

extension PreparedRun {
    /// Gives one of the run's directories to its user.
    package func takeOver(_ path: String) throws(AgentError) {
        if let owner, owner.uid != 0 { return try owner.takeOver(path) }
        // If the assembly's user kept the directory, it would not get this run's files when the permission ends.
        var top = stat()
        guard let former = limits?.assemblyUser, stat(path, &top) == 0, top.st_uid == former.uid else { return }
        try ComponentUser(uid: 0, gid: 0).becomeOwner(of: path)
    }
}

extension stat {
    fileprivate var hasOtherNames: Bool { st_nlink > 1 && st_mode & S_IFMT != S_IFDIR }
}

import CGuard
import Glibc

/// The work on all that is below a folder. It follows no link, and enters no other file system.
extension ComponentFile {
    /// An entry that a walk has come to.
    private struct Entry {
        let folder: CInt
        /// With its final zero. It need not be UTF-8.
        let name: [CChar]
        let status: stat

        var text: String { String(decoding: name.dropLast().map { UInt8(truncatingIfNeeded: $0) }, as: UTF8.self) }

        func give(to uid: uid_t, _ gid: gid_t) -> Bool { fchownat(folder, name, uid, gid, AT_SYMLINK_NOFOLLOW) == 0 }
    }

    /// A walk holds a descriptor for each level, and the agent must not run out of them.
    private static let mostLevels = 2_048

    /// Visits each folder before its content. An entry that vanishes meanwhile is left out.
    ///
    /// - Parameters:
    ///   - action: the verb for errors; nil skips what cannot be read.
    ///   - visit: returns false with `errno` set to give up.
    ///   - leave: the same for a folder, after its content.
    ///   - skips: leaves an entry out, with its content.
    private func walk(
        to action: String?, visit: (Entry) -> Bool, leave: (Entry) -> Bool = { _ in true },
        skips: (Entry) -> Bool = { _ in false }
    ) throws(FileFailure) {
        func check(_ isDone: Bool, _ entry: Entry) throws(FileFailure) {
            guard !isDone, case let code = errno, code != ENOENT, let action else { return }
            throw FileFailure(cannot: "\(action) \(entry.text) in", name, code)
        }
        func list(_ folder: CInt, _ name: [CChar]) -> OpaquePointer? {
            let opened = openat(folder, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
            return opened < 0 ? nil : fdopendir(opened)
        }
        guard status.isFolder else { return }
        guard let first = list(descriptor, Array(".".utf8CString)) else { throw FileFailure(cannot: "list", name) }
        var levels: [(stream: OpaquePointer, entry: Entry?)] = [(first, nil)]
        defer { for level in levels { closedir(level.stream) } }
        while let (stream, listed) = levels.last {
            guard let next = readdir(stream) else {
                closedir(levels.removeLast().stream)
                if let listed { try check(leave(listed), listed) }
                continue
            }
            let bytes = withUnsafeBytes(of: &next.pointee.d_name) { Array($0.prefix { $0 != 0 }) }
            if bytes.elementsEqual(".".utf8) || bytes.elementsEqual("..".utf8) { continue }
            let name = bytes.map { CChar(truncatingIfNeeded: $0) } + [0]
            var found = stat()
            let isFound = fstatat(dirfd(stream), name, &found, AT_SYMLINK_NOFOLLOW) == 0
            let entry = Entry(folder: dirfd(stream), name: name, status: found)
            try check(isFound, entry)
            guard isFound, !found.isFolder || found.st_dev == status.st_dev, !skips(entry) else { continue }
            try check(visit(entry), entry)
            guard found.isFolder else { continue }
            errno = ENAMETOOLONG
            let inner = levels.count < Self.mostLevels ? list(entry.folder, name) : nil
            try check(inner != nil, entry)
            if let inner { levels.append((inner, entry)) }
        }
    }

    /// Deletes a file or a directory with its content, if it exists.
    ///
    /// - Parameter path: no component can change it.
    package static func remove(_ path: String) throws(FileFailure) {
        if unlink(path) == 0 || errno == ENOENT || errno == ENOTDIR { return }
        guard errno == EISDIR else { throw FileFailure(cannot: "delete", path) }
        try ComponentFile(path).walk(to: "delete") { entry in
            guard entry.status.isFolder else { return unlinkat(entry.folder, entry.name, 0) == 0 }
            // Some tools make their folders read-only, which stops all but root.
            if entry.status.st_mode & 0o700 != 0o700, geteuid() != 0 { fchmodat(entry.folder, entry.name, 0o700, 0) }
            return true
        } leave: { entry in
            unlinkat(entry.folder, entry.name, AT_REMOVEDIR) == 0
        }
        guard rmdir(path) == 0 else { throw FileFailure(cannot: "delete", path) }
    }

    /// Moves the entries of a folder into this one, which gets its owner and mode. A name that is taken stays as it is.
    ///
    /// - Parameter path: no component can change it.
    package func absorb(_ path: String) throws(FileFailure) {
        let source = try ComponentFile(path)
        guard let stream = opendir(path) else { throw FileFailure(cannot: "list", path) }
        defer { closedir(stream) }
        var hasMoved = false
        while let next = readdir(stream) {
            let entry = withUnsafeBytes(of: &next.pointee.d_name) { Array($0.prefix { $0 != 0 }) }
            if entry.elementsEqual(".".utf8) || entry.elementsEqual("..".utf8) { continue }
            let name = entry.map { CChar(truncatingIfNeeded: $0) } + [0]
            guard cguard_move_new(source.descriptor, descriptor, name) == 0 || errno == EEXIST else {
                throw FileFailure(cannot: "fill", self.name)
            }
            hasMoved = true
        }
        // If nothing was moved and this folder already belongs to a component's user, keep its owner and mode.
        guard hasMoved || status.st_uid == geteuid() else { return }
        if geteuid() == 0 { try give(to: source.status.st_uid, source.status.st_gid) }
        try setMode(source.status.st_mode & 0o7777)
    }

    /// Returns the disk use of the readable files below a directory.
    package static func diskUse(of top: String) -> Int64 {
        var bytes: Int64 = 0
        try? ComponentFile(top).walk(to: nil) { entry in
            bytes += Int64(entry.status.st_blocks) * 512
            return true
        }
        return bytes
    }

    /// Counts the regular files below this folder, and adds their lengths up.
    ///
    /// - Parameter isSkipped: says by its name whether a file or a folder is left out.
    package func size(skipping isSkipped: (String) -> Bool) throws(FileFailure) -> (files: Int64, bytes: Int64) {
        // Sparse files can claim any length, and sums of the result must not overflow.
        let mostBytes: Int64 = 1 << 48
        var files: Int64 = 0
        var bytes: Int64 = 0
        try walk(to: "count") { entry in
            guard entry.status.isRegular else { return true }
            files += 1
            bytes = min(mostBytes, bytes + min(mostBytes, Int64(entry.status.st_size)))
            return true
        } skips: { entry in
            isSkipped(entry.text)
        }
        return (files, bytes)
    }

    /// Returns the paths of the largest regular files below this folder, which nothing may change meanwhile.
    ///
    /// - Parameters:
    ///   - seconds: since 1970.
    ///   - depth: the most folders on the way to a file.
    package func largestFiles(_ count: Int, modifiedSince seconds: Int, withinFolders depth: Int) throws(FileFailure)
        -> [String]
    {
        var folders: [String] = []
        var found: [(path: String, bytes: Int)] = []
        try walk(to: "look at") { entry in
            if entry.status.isFolder { folders.append(entry.text) }
            guard entry.status.isRegular, entry.status.st_mtim.tv_sec >= seconds else { return true }
            let steps: [String] = folders + [entry.text]
            found.append((steps.joined(separator: "/"), entry.status.st_size))
            if found.count > 2 * count {
                found.sort { $0.bytes > $1.bytes }
                found.removeLast(found.count - count)
            }
            return true
        } leave: { _ in
            folders.popLast() != nil
        } skips: { entry in
            entry.status.isFolder && folders.count >= depth
        }
        found.sort { $0.bytes > $1.bytes }
        return found.prefix(count).map { $0.path }
    }

    /// Returns the paths of the entries below this folder that pass a test.
    func paths(where isWanted: (stat) -> Bool) throws(FileFailure) -> [String] {
        try pathsOfEntries { isWanted($0.status) }
    }

    /// Returns the paths of the SQLite databases below this folder, which are found by their content.
    package func databases() throws(FileFailure) -> [String] {
        try pathsOfEntries { entry in
            guard entry.status.isRegular, entry.status.st_size > 0, entry.status.st_size.isMultiple(of: 512),
                let file = try? OpenFolder(".", in: entry.folder, path: name).regularFile(FileName(bytes: entry.name))
            else { return false }
            defer { close(file) }
            return FolderMirror.isDatabase(file)
        }
    }

    private func pathsOfEntries(where isWanted: (Entry) -> Bool) throws(FileFailure) -> [String] {
        var folders: [String] = []
        var found: [String] = []
        try walk(to: "look at") { entry in
            if isWanted(entry) { found.append((folders + [entry.text]).joined(separator: "/")) }
            if entry.status.isFolder { folders.append(entry.text) }
            return true
        } leave: { _ in
            folders.popLast() != nil
        }
        return found
    }

    /// Returns false also for a folder that cannot be read.
    package var isEmpty: Bool {
        (try? walk(to: "list") { _ in
            errno = ENOTEMPTY
            return false
        }) != nil
    }

    /// Returns the name of some device below this folder.
    package func findDevice() throws(FileFailure) -> String? {
        var name: String?
        try walk(to: "look at") { entry in
            if name == nil, entry.status.isDevice { name = entry.text }
            return true
        }
        return name
    }

    /// Deletes the devices below this folder.
    package func removeDevices() throws(FileFailure) {
        try walk(to: "delete") { !$0.status.isDevice || unlinkat($0.folder, $0.name, 0) == 0 }
    }

    /// Gives this entry and what is below it to a user, unless the entry is that user's already.
    ///
    /// - Parameter takesAll: takes the files of all owners, and not only those of the former one. It leaves any file that
    ///   also has a name outside.
    package func handOver(to uid: uid_t, _ gid: gid_t, takesAll: Bool) throws(FileFailure) {
        guard status.st_uid != uid else { return }
        var names: [ino_t: nlink_t] = [:]
        if takesAll {
            try walk(to: "look at") { entry in
                if entry.status.hasOtherNames { names[entry.status.st_ino, default: 0] += 1 }
                return true
            }
        }
        try walk(to: "hand over") { entry in
            let found = entry.status
            let isInside = !found.hasOtherNames || names[found.st_ino] == found.st_nlink
            let isTaken = takesAll ? isInside && !found.isDevice : found.st_uid == status.st_uid && !found.isDevice
            return !isTaken || entry.give(to: uid, gid)
        }
        // Change the top entry last. Its owner marks the hand-over as complete, so the next agent repeats an interrupted
        // one.
        try give(to: uid, gid)
    }

    /// Gives the entries of one group, this one too, to another group.
    package func replaceGroup(_ former: gid_t, by gid: gid_t) throws(FileFailure) {
        try walk(to: "hand over") { $0.status.st_gid != former || $0.give(to: $0.status.st_uid, gid) }
        if status.st_gid == former { try give(to: status.st_uid, gid) }
    }
}

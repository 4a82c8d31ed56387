import CGuard
import Glibc

/// Keeps a second folder equal to a component's, pass by pass, so that a last pass has little to do. All methods block.
///
/// A file that may be written is copied. An old one only gets a second name, which outlasts its deletion and costs no space.
/// ``filesWritten(since:)`` tells whether such a file was written after all.
package struct FolderMirror: Sendable {
    /// The paths that a pass has noticed, relative to the folder. The folder itself is `.`.
    package struct Pass: Sendable {
        package let began = FileTime.now
        /// They differed from the pass before.
        package fileprivate(set) var changed: Set<String> = []
        /// They were written during this pass, so it shows no single moment.
        package fileprivate(set) var concurrent: Set<String> = []
    }

    /// A pass has not ended by its deadline, or was called off.
    package struct Interruption: Error {}

    /// A file that was written this recently is copied.
    private static let recentSeconds = 48 * 3_600
    /// Writes through a memory map change a file's times only once in each round of the kernel's writeback.
    private static let writebackSeconds = 60
    private static let mostLevels = 200
    /// The first bytes of each database of SQLite.
    package static let sqliteSignature = Array("SQLite format 3\0".utf8)
    /// The endings of the files that SQLite keeps beside a database.
    private static let journalSuffixes = ["-wal", "-journal", indexSuffix]
    /// The suffix of SQLite's shared-memory index. Changes to this file are ignored: readers write to it too, and SQLite
    /// rebuilds it when it opens a restored database.
    private static let indexSuffix = "-shm"

    private let source: ComponentFile
    private let target: ComponentFile
    private let hasRoom: @Sendable (_ bytes: Int64, _ isDatabase: Bool) -> Bool
    /// Old files are copied too, until these bytes are used up. So a small volume needs no links.
    private var spareBytes: Int64
    /// The other entries are links, and writing to one would change the component's file.
    private var copies: Set<ino_t> = []
    private var formerBegan: FileTime?
    private var pass = Pass()
    private var isQuick = false
    private var mayGoOn: @Sendable () -> Bool = { true }
    /// The paths that the passes leave as they are.
    private var settled: Set<String> = []

    /// The SQLite databases that were copied.
    package private(set) var databases: Set<String> = []
    /// Whether a regular file has got a second name, which changes its ctime.
    package private(set) var hasLinks = false

    /// - Parameter target: an empty folder on the same file system, which no component can reach during a pass.
    package init(
        of source: ComponentFile, in target: ComponentFile, spareBytes: Int64 = 1 << 30,
        hasRoom: @escaping @Sendable (_ bytes: Int64, _ isDatabase: Bool) -> Bool
    ) {
        self.source = source
        self.target = target
        self.spareBytes = spareBytes
        self.hasRoom = hasRoom
    }

    /// Makes one pass.
    ///
    /// - Parameter isQuick: it does not look at the files that have a second name.
    package mutating func update(isQuick: Bool = false, while mayGoOn: @escaping @Sendable () -> Bool = { true }) throws
        -> Pass
    {
        (pass, self.isQuick, self.mayGoOn) = (Pass(), isQuick, mayGoOn)
        let from = try OpenFolder(".", in: source.descriptor, path: source.name)
        try mirror(from, into: OpenFolder(".", in: target.descriptor, path: target.name), prefix: "", level: 0)
        formerBegan = pass.began
        return pass
    }

    /// Returns the mirror's files that were written through their other name after a moment.
    package func filesWritten(since moment: FileTime) throws(FileFailure) -> [String] {
        try target.paths { $0.isRegular && FileTime($0.st_mtim).isBetweenNow(and: moment) }
            .filter { !$0.hasSuffix(Self.indexSuffix) }
    }

    /// Gives a copied database the content of a consistent copy, and deletes its journals. Later passes leave it alone.
    package mutating func settle(_ database: String, as content: ComponentFile) throws {
        let steps: [Substring] = database.split(separator: "/")
        let folder = try ComponentFile(target.name, steps.dropLast().joined(separator: "/"))
        let copy = try ComponentFile(target.name, database)
        guard copies.contains(copy.status.st_ino), let own = copy.open(forWriting: true) else {
            throw FileFailure("\(database) has no copy")
        }
        defer { close(own) }
        guard let file = content.open() else { throw FileFailure(cannot: "open", content.name) }
        defer { close(file) }
        _ = try Self.equalise(own, with: file, bytes: Int64(content.status.st_size), path: database) { true }
        for suffix in Self.journalSuffixes { folder.removeFile("\(steps.last ?? "")\(suffix)") }
        settled.formUnion(Self.files(of: database))
    }

    /// Returns the path of a database, and those that its journals may have.
    package static func files(of database: String) -> Set<String> {
        Set([database] + journalSuffixes.map { database + $0 })
    }

    private mutating func mirror(_ from: OpenFolder, into folder: OpenFolder, prefix: String, level: Int) throws {
        guard level < Self.mostLevels else { throw FileFailure("\(from.path) lies too deep") }
        // Only root can write to a folder that has got a read-only mode.
        if geteuid() != 0 { fchmod(folder.descriptor, 0o700) }
        var present = try folder.entries()
        for (name, inode) in try from.entries() {
            let kept: ino_t? = present.removeValue(forKey: name)
            guard mayGoOn() else { throw Interruption() }
            if isQuick, kept == inode { continue }
            let path = prefix + name.text
            if settled.contains(path) { continue }
            let (found, own) = (try from.status(of: name), kept == nil ? nil : try folder.status(of: name))
            if let found, found.isFolder {
                try mirrorFolder(name, path, isPresent: own?.isFolder == true, from, folder, level: level)
            } else if let found {
                try mirrorFile(name, path, found, own, from, folder)
            } else {
                try remove(name, path, from: folder)
            }
        }
        for name in present.keys where !settled.contains(prefix + name.text) {
            try remove(name, prefix + name.text, from: folder)
        }
        try finish(folder.descriptor, like: from.descriptor, path: prefix.isEmpty ? "." : prefix)
    }

    private mutating func mirrorFolder(
        _ name: FileName, _ path: String, isPresent: Bool, _ from: OpenFolder, _ folder: OpenFolder, level: Int
    ) throws {
        guard let inner = try from.folder(name) else { return try remove(name, path, from: folder) }
        guard try status(of: inner.descriptor, path).st_dev == source.status.st_dev else {
            throw FileFailure("\(path) is another file system")
        }
        if !isPresent {
            try remove(name, path, from: folder)
            guard mkdirat(folder.descriptor, name.bytes, 0o700) == 0 else { throw FileFailure(cannot: "make", path) }
        }
        guard let own = try folder.folder(name) else { throw FileFailure(cannot: "open", path) }
        try mirror(inner, into: own, prefix: path + "/", level: level + 1)
    }

    private mutating func mirrorFile(
        _ name: FileName, _ path: String, _ found: stat, _ own: stat?, _ from: OpenFolder, _ folder: OpenFolder
    ) throws {
        let isLinked = own?.st_ino == found.st_ino
        let isCopied = own.map { $0.isRegular && $0.st_nlink == 1 && copies.contains($0.st_ino) } ?? false
        if found.isRegular, isCopied, let own, !mayDiffer(found, from: own) { return }
        // A file with several hard links in the source is linked and not copied, because copies would become separate files.
        if found.isRegular, found.st_nlink <= (isLinked ? 2 : 1),
            try copy(name, path, found, isNew: own == nil, isCopied: isCopied, from, folder)
        {
            return
        }
        if isLinked {
            let written = FileTime(found.st_mtim)
            if found.isRegular, written.isBetweenNow(and: formerBegan ?? pass.began) { note(path, in: \.changed) }
            return
        }
        try remove(name, path, from: folder)
        guard linkat(from.descriptor, name.bytes, folder.descriptor, name.bytes, 0) == 0 || errno == ENOENT else {
            throw FileFailure(cannot: "link", path)
        }
        if found.isRegular { hasLinks = true }
        // The linked file may reuse the inode number of a deleted copy. Remove that number from `copies`, or a later pass
        // could write to the component's own file.
        if let linked = try folder.status(of: name) { copies.remove(linked.st_ino) }
    }

    private func mayDiffer(_ found: stat, from own: stat) -> Bool {
        guard let formerBegan, found.st_size == own.st_size, FileTime(found.st_mtim) == FileTime(own.st_mtim) else {
            return true
        }
        return found.st_ctim.tv_sec >= formerBegan.seconds - Self.writebackSeconds
    }

    /// Returns false for a file that is better linked, or for which the disk has no space.
    private mutating func copy(
        _ name: FileName, _ path: String, _ found: stat, isNew: Bool, isCopied: Bool, _ from: OpenFolder,
        _ folder: OpenFolder
    ) throws -> Bool {
        let bytes = Int64(found.st_size)
        let isRecent = found.st_mtim.tv_sec >= pass.began.seconds - Self.recentSeconds
        let isJournal = Self.journalSuffixes.contains { path.hasSuffix($0) }
        let cost = max(bytes, 64 << 10)
        let isSpare = isNew && cost <= spareBytes
        let isWanted = isCopied || isRecent || isJournal || isSpare
        // A database consists of whole pages, so few other files have to be opened.
        let mayBeDatabase = bytes > 0 && bytes.isMultiple(of: 512)
        guard isWanted || mayBeDatabase, let file = from.regularFile(name) else { return false }
        defer { close(file) }
        let isDatabase = mayBeDatabase && Self.isDatabase(file)
        guard isWanted || isDatabase else { return false }
        let held: Int64 = isCopied ? Int64(try folder.status(of: name)?.st_size ?? 0) : 0
        guard bytes <= held || hasRoom(bytes - held, isDatabase || isJournal) else { return false }
        if !isCopied { try remove(name, path, from: folder) }
        if isSpare, !isRecent { spareBytes -= cost }
        if isDatabase { databases.insert(path) }
        if geteuid() != 0 { fchmodat(folder.descriptor, name.bytes, 0o600, 0) }
        let own = openat(folder.descriptor, name.bytes, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0o600)
        guard own >= 0 else { throw FileFailure(cannot: "copy", path) }
        defer { close(own) }
        copies.insert(try status(of: own, path).st_ino)
        if try Self.equalise(own, with: file, bytes: bytes, path: path, while: mayGoOn) { note(path, in: \.changed) }
        try finish(own, like: file, path: path)
        if found.st_mtim.tv_sec >= pass.began.seconds - Self.writebackSeconds { try blurTime(of: own, path: path) }
        return true
    }

    /// Gives a copy the owner, the mode, the attributes and the times of its original.
    private mutating func finish(_ own: CInt, like original: CInt, path: String) throws(FileFailure) {
        let found = try status(of: original, path)
        if FileTime(found.st_mtim).isBetweenNow(and: pass.began) { note(path, in: \.concurrent) }
        guard cguard_copy_metadata(original, own) == 0 else { throw FileFailure(cannot: "copy the rights of", path) }
    }

    /// Moves a copy's mtime back by a few random nanoseconds. A recently written original may change again without a new
    /// mtime, and the next backup would skip the file if its mtime were the same.
    private func blurTime(of own: CInt, path: String) throws(FileFailure) {
        var copy = try status(of: own, path)
        copy.st_mtim.tv_nsec = max(0, copy.st_mtim.tv_nsec - Int.random(in: 1...1_000))
        futimens(own, [copy.st_atim, copy.st_mtim])
    }

    private mutating func remove(_ name: FileName, _ path: String, from folder: OpenFolder) throws(FileFailure) {
        note(path, in: \.changed)
        databases.remove(path)
        try folder.remove(name)
    }

    private mutating func note(_ path: String, in list: WritableKeyPath<Pass, Set<String>>) {
        if !path.hasSuffix(Self.indexSuffix), formerBegan != nil { pass[keyPath: list].insert(path) }
    }

    private func status(of descriptor: CInt, _ path: String) throws(FileFailure) -> stat {
        var status = stat()
        guard fstat(descriptor, &status) == 0 else { throw FileFailure(cannot: "look at", path) }
        return status
    }

    static func isDatabase(_ file: CInt) -> Bool {
        var head = [UInt8](repeating: 0, count: sqliteSignature.count)
        return pread(file, &head, sqliteSignature.count, 0) == head.count && head == sqliteSignature
    }

    /// Writes only the blocks that differ, which also keeps a sparse file so. Returns whether any did.
    private static func equalise(_ own: CInt, with file: CInt, bytes: Int64, path: String, while mayGoOn: () -> Bool)
        throws -> Bool
    {
        let blockBytes = 64 << 10
        var hasChanged = lseek(own, 0, SEEK_END) != bytes
        guard !hasChanged || ftruncate(own, Int(bytes)) == 0 else { throw FileFailure(cannot: "copy", path) }
        let theirs = UnsafeMutableRawPointer.allocate(byteCount: 2 * blockBytes, alignment: 64)
        defer { theirs.deallocate() }
        let ours = theirs + blockBytes
        var offset = 0
        while offset < bytes {
            guard mayGoOn() else { throw Interruption() }
            let count = pread(file, theirs, min(blockBytes, Int(bytes) - offset), offset)
            // The file has shrunk meanwhile, which its time shows.
            if count == 0 { return true }
            guard count > 0, pread(own, ours, count, offset) == count else { throw FileFailure(cannot: "read", path) }
            if memcmp(theirs, ours, count) != 0 {
                guard pwrite(own, theirs, count, offset) == count else { throw FileFailure(cannot: "copy", path) }
                hasChanged = true
            }
            offset += count
        }
        return hasChanged
    }
}

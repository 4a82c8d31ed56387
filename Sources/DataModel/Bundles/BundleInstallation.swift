import CFileSync
import Glibc
import LaunchRecords

/// Unpacks bundles into a directory in which a component also writes.
///
/// A new bundle replaces the files of earlier ones, and never deletes anything else:
/// - A file that the component created or changed stays, unless the new bundle brings something new at its path. Then it
///   is renamed to `NAME.kept-1`.
/// - The component may own the directory while the agent is root, so no step follows a symbolic link.
/// - The process may die at any point. A bundle's index is noted before its first file is written, so the next
///   installation recognises what an interrupted one left.
public struct BundleInstallation: Sendable {
    /// The user and group who get the files.
    public typealias Owner = (user: uid_t, group: gid_t)

    private let directory: String
    private let notes: String
    private let owner: Owner?

    private static let temporaryName = ".gulp-unpacking"
    private static let begunSuffix = ".begun"
    /// Beyond this many entries, one sync of the file system is quicker than a sync of each.
    private static let mostSingleSyncs = 200

    /// - Parameters:
    ///   - directory: an existing directory.
    ///   - notes: a path outside it, for a folder with the indexes of the bundles in the directory.
    ///   - owner: nil for this process's user.
    public init(directory: String, notes: String, owner: Owner? = nil) {
        self.directory = directory
        self.notes = notes
        self.owner = owner
    }

    /// Whether this bundle was installed completely, and none was begun since.
    public func has(_ bundle: FileBundle) -> Bool {
        var names: [String] = []
        try? OpenFile(notes).forEachName { names.append($0) }
        return names == [noteName(bundle)]
    }

    /// Installs a bundle durably. Only one installation at a time may work on a directory.
    ///
    /// - Throws: ``BundleError``.
    public func install(_ packed: PackedBundle) throws {
        let index = try packed.readIndex()
        let root = try OpenFile(directory, flags: O_DIRECTORY | O_NOFOLLOW)
        let notes = try OpenFile.privateFolder(notes)
        let begun = noteName(packed.bundle) + Self.begunSuffix
        let note = try OpenFile(Self.temporaryName, in: notes, flags: O_WRONLY | O_CREAT | O_TRUNC)
        try note.append(index.bytes)
        try note.sync()
        try notes.check(renameat(notes.descriptor, Self.temporaryName, notes.descriptor, begun), "write", begun)
        try notes.sync()

        let past = try Past(notes)
        try removeUnchanged(past, from: root, keeping: index)
        try unpack(index, of: packed, into: root, past)

        for name in past.names where name != begun {
            try notes.check(unlinkat(notes.descriptor, name, 0), "delete", name)
        }
        try notes.check(renameat(notes.descriptor, begun, notes.descriptor, noteName(packed.bundle)), "rename", begun)
        try notes.sync()
    }

    private func noteName(_ bundle: FileBundle) -> String {
        bundle.digest + (owner.map { "-\($0.user)-\($0.group)" } ?? "")
    }

    /// The notes' account of the directory.
    private struct Past {
        var names: [String] = []
        /// Everything that any installation may have put at each path.
        var versions: [BundlePath: [BundleIndex.Item]] = [:]
        /// The last complete installation.
        var installed: [BundlePath: BundleIndex.Item] = [:]

        init(_ notes: OpenFile) throws {
            try notes.forEachName { name in
                names.append(name)
                let file = try OpenFile(name, in: notes)
                let bytes = try file.read(0..<min(file.status().st_size, BundleLimits.indexBytes))
                // If a note is damaged, its files count as the component's own, and are kept.
                for (path, item) in (try? BundleIndex(bytes: bytes))?.entries ?? [] {
                    versions[path, default: []].append(item)
                    if !name.hasSuffix(begunSuffix) { installed[path] = item }
                }
            }
        }

        /// Returns the paths at or below which a bundle has something that the last installation lacked.
        func news(in index: BundleIndex) -> Set<BundlePath> {
            var news: Set<BundlePath> = []
            for (path, item) in index.entries.reversed() where installed[path] != item || news.contains(path) {
                news.formUnion([path, path.parent])
            }
            return news
        }
    }

    private func removeUnchanged(_ past: Past, from root: OpenFile, keeping index: BundleIndex) throws {
        let folders = Set(index.entries.filter { $0.item == .folder }.map(\.path))
        for (path, versions) in past.versions.sorted(by: { $0.key > $1.key }) {
            let name = path.name
            guard let parent = try? open(path.parent, in: root), let status = try parent.status(of: name) else {
                continue
            }
            if status.st_mode & S_IFMT == S_IFDIR {
                // The result is ignored: the removal fails if the component has files of its own in the folder, which then
                // stays.
                if versions.contains(.folder), !folders.contains(path) {
                    unlinkat(parent.descriptor, name, AT_REMOVEDIR)
                }
            } else if versions.contains(where: { isUnchanged($0, name, status, in: parent) }) {
                try parent.check(unlinkat(parent.descriptor, name, 0), "delete", name)
            }
        }
    }

    private func isUnchanged(_ item: BundleIndex.Item, _ name: String, _ status: stat, in parent: OpenFile) -> Bool {
        switch item {
        case .folder: false
        case .link(let target): parent.target(of: name) == target
        case .file(let size, let digest, _):
            status.st_mode & S_IFMT == S_IFREG && status.st_size == size
                && (try? OpenFile(name, in: parent, flags: O_NOFOLLOW).digest(of: 0..<size)) == digest
        }
    }

    private func unpack(_ index: BundleIndex, of packed: PackedBundle, into root: OpenFile, _ past: Past) throws {
        let syncsEach = index.entries.count <= Self.mostSingleSyncs
        var offset = Bundles.signature.count
        let news = past.news(in: index)
        var left: Set<BundlePath> = []
        for (path, item) in index.entries {
            defer { offset += item.size }
            guard !left.contains(path.parent) else {
                left.insert(path)
                continue
            }
            let (parent, name) = (try open(path.parent, in: root), path.name)
            if let status = try parent.status(of: name), item != .folder || status.st_mode & S_IFMT != S_IFDIR {
                // The component has put this entry here, such as a changed file, or a link to a volume in place of a folder.
                // Keep it, unless the bundle brings something new at this path.
                guard news.contains(path) else {
                    left.insert(path)
                    continue
                }
                try moveAside(name, in: parent)
            }
            switch item {
            case .folder:
                let isNew = mkdirat(parent.descriptor, name, 0o755) == 0
                try parent.check(isNew || errno == EEXIST ? 0 : -1, "make", name)
                try handOver(OpenFile(name, in: parent, flags: O_DIRECTORY | O_NOFOLLOW), mode: isNew ? 0o755 : nil)
            case .link(let target): try parent.check(symlinkat(target, parent.descriptor, name), "link", name)
            case .file(let size, let digest, let isExecutable):
                unlinkat(root.descriptor, Self.temporaryName, 0)
                let file = try OpenFile(Self.temporaryName, in: root, flags: O_WRONLY | O_CREAT | O_EXCL)
                guard try packed.file.digest(of: offset..<offset + size, copyingTo: file) == digest else {
                    throw BundleError.damaged
                }
                try handOver(file, mode: isExecutable ? 0o755 : 0o644)
                if syncsEach { try file.sync() }
                try parent.check(renameat(root.descriptor, Self.temporaryName, parent.descriptor, name), "write", name)
            }
        }
        guard syncsEach else { return try root.check(syncfs(root.descriptor), "sync", "") }
        for folder in Set(index.entries.map(\.path.parent)).subtracting(left) { try open(folder, in: root).sync() }
    }

    private func open(_ folder: BundlePath, in root: OpenFile) throws -> OpenFile {
        try folder.names.reduce(root) { try OpenFile($1, in: $0, flags: O_DIRECTORY | O_NOFOLLOW) }
    }

    private func moveAside(_ name: String, in parent: OpenFile) throws {
        // The stem leaves space for the suffix in a name of 255 bytes.
        let stem = String(decoding: name.utf8.prefix(230), as: UTF8.self)
        var number = 1
        while try parent.status(of: "\(stem).kept-\(number)") != nil { number += 1 }
        try parent.check(renameat(parent.descriptor, name, parent.descriptor, "\(stem).kept-\(number)"), "rename", name)
    }

    private func handOver(_ file: OpenFile, mode: mode_t?) throws {
        if let mode, fchmod(file.descriptor, mode) != 0 { throw BundleError(cannot: "set the mode of", file.name) }
        if let owner, fchown(file.descriptor, owner.user, owner.group) != 0 {
            throw BundleError(cannot: "set the owner of", file.name)
        }
    }
}

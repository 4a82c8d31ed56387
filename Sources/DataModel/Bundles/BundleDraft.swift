import ByteCoding
import Glibc

/// Collects the entries of a tree in any order, within limits, and packs them.
package struct BundleDraft: Sendable {
    /// The place from which a file's content is read when the bundle is packed.
    package enum Source: Sendable {
        case path(String)
        case part(of: OpenFile, offset: Int)
    }

    package enum Item: Sendable {
        case folder
        case file(Source, size: Int, isExecutable: Bool)
        case link(String)

        var isFolder: Bool { if case .folder = self { true } else { false } }
        var size: Int { if case .file(_, let size, _) = self { size } else { 0 } }
    }

    package private(set) var items: [BundlePath: Item] = [:]
    private let limits: BundleLimits
    private(set) var contentBytes = 0
    private var nameBytes = 0

    package init(limits: BundleLimits = .standard) { self.limits = limits }

    /// Throws if a further file of this size would pass the limit.
    package func checkRoom(for size: Int, at path: BundlePath) throws(BundleError) {
        guard size <= limits.bytes - contentBytes else { throw excess("\(limits.bytes >> 20) MiB", at: path) }
    }

    /// Adds an entry and the folders above it. A later entry replaces an earlier one, as in a tar file that was appended to.
    package mutating func add(_ item: Item, at path: BundlePath) throws(BundleError) {
        if let old = path == .root ? .folder : items[path] {
            guard old.isFolder == item.isFolder else {
                throw BundleError("\"\(path)\" is both a folder and a file or link; remove one of them")
            }
            if old.isFolder { return }
        }
        try add(.folder, at: path.parent)
        switch item {
        case .folder: break
        case .link(let target): nameBytes += target.utf8.count
        case .file(_, let size, _):
            try checkRoom(for: size, at: path)
            contentBytes += size
        }
        items[path] = item
        nameBytes += path.bytes.count
        guard items.count <= limits.entries else { throw excess("\(limits.entries) entries", at: path) }
        guard nameBytes <= BundleLimits.nameBytes else { throw excess("16 MiB of paths", at: path) }
    }

    /// Adds everything below a folder that no `.megamignore` leaves out. It reads no content, so a folder that is too large
    /// is refused quickly.
    ///
    /// - Parameters:
    ///   - base: where the contents go in the tree.
    ///   - outer: the rules of the folders above it.
    package mutating func addContents(
        of root: String, at base: BundlePath = .root, ignoring outer: IgnoreRules = IgnoreRules()
    ) throws {
        var waiting = [(base, root, outer)]
        while case (let parent, let source, var rules)? = waiting.popLast() {
            let folder = try OpenFile(source, flags: O_DIRECTORY)
            try rules.addFile(in: folder.name)
            try folder.forEachName { name in
                let path = try BundlePath(parent == .root ? name : "\(parent)/\(name)")
                guard !path.isLeftOut, let status = try folder.status(of: name) else { return }
                let isFolder = status.st_mode & S_IFMT == S_IFDIR
                guard try !rules.ignores(name, isFolder: isFolder) else { return }
                do { try addEntry(name, of: folder, status, at: path) } catch {
                    let line = ToolFiles.name(in: path) ?? "it"
                    throw BundleError("\(error), or list \(line) in \(root)/\(IgnoreRules.fileName) to leave it out")
                }
                if isFolder { waiting.append((path, "\(source)/\(name)", rules.entering(name))) }
            }
        }
    }

    /// Adds a file, or a folder with its contents, at a path of the tree.
    package mutating func add(_ source: String, at place: String, ignoring outer: IgnoreRules) throws {
        let path = try BundlePath(place)
        var status = stat()
        guard stat(source, &status) == 0 else { throw BundleError(cannot: "read", source) }
        guard status.st_mode & S_IFMT == S_IFDIR else { return try addFile(source, status, at: path) }
        try add(.folder, at: path)
        try addContents(of: source, at: path, ignoring: outer)
    }

    mutating func addEntry(_ name: String, of folder: OpenFile, _ status: stat, at path: BundlePath)
        throws(BundleError)
    {
        switch status.st_mode & S_IFMT {
        case S_IFDIR: try add(.folder, at: path)
        case S_IFLNK:
            let target = folder.target(of: name) ?? ""
            try path.checkLink(to: target)
            try add(.link(target), at: path)
        default: try addFile("\(folder.name)/\(name)", status, at: path)
        }
    }

    package mutating func addFile(_ source: String, _ status: stat, at path: BundlePath) throws(BundleError) {
        guard status.st_mode & S_IFMT == S_IFREG else {
            throw BundleError("\(source) is a socket, pipe or device, which cannot travel; remove it")
        }
        try add(.file(.path(source), size: status.st_size, isExecutable: status.st_mode & S_IXUSR != 0), at: path)
    }

    /// If one folder holds everything, makes that folder the root.
    package mutating func unwrap() {
        let top = items.filter { $0.key.parent == .root }
        guard top.count == 1, let (path, item) = top.first, item.isFolder else { return }
        items[path] = nil
        items = Dictionary(items.map { ($0.key.withoutFirstName, $0.value) }) { first, _ in first }
    }

    /// Writes the bundle into a scratch file.
    package func pack() throws -> OpenFile {
        let output = try OpenFile.scratch()
        try output.append(Bundles.signature)
        var index = BundleIndex()
        for (path, item) in try sortedItems() {
            switch item {
            case .folder: index.entries.append((path, .folder))
            case .link(let target): index.entries.append((path, .link(target)))
            case .file(let source, let size, let isExecutable):
                let (file, range) = try open(source, size: size)
                let digest = try file.digest(of: range, copyingTo: output)
                index.entries.append((path, .file(size: size, digest: digest, isExecutable: isExecutable)))
            }
        }
        var end = index.bytes
        end.appendLittleEndian(UInt32(end.count))
        try output.append(end)
        return output
    }

    /// Reads the whole tree into memory, in the order of its paths.
    package func entries() throws -> [BundleEntry] {
        try sortedItems().map { path, item in
            switch item {
            case .folder: return BundleEntry(path: "\(path)", content: .folder)
            case .link(let target): return BundleEntry(path: "\(path)", content: .link(target))
            case .file(let source, let size, let isExecutable):
                let (file, range) = try open(source, size: size)
                return BundleEntry(path: "\(path)", content: .file(try file.read(range), isExecutable: isExecutable))
            }
        }
    }

    /// Links are checked only now, because ``unwrap()`` changes how far they may climb.
    func sortedItems() throws -> [(key: BundlePath, value: Item)] {
        let sorted = items.sorted { $0.key < $1.key }
        for case (let path, .link(let target)) in sorted { try path.checkLink(to: target) }
        return sorted
    }

    private func open(_ source: Source, size: Int) throws -> (OpenFile, Range<Int>) {
        switch source {
        case .part(let file, let offset): return (file, offset..<offset + size)
        case .path(let path):
            let file = try OpenFile(path)
            guard try file.status().st_size == size else {
                throw BundleError("\(path) changed while it was packed; try again when nothing writes to it")
            }
            return (file, 0..<size)
        }
    }

    private func excess(_ limit: String, at path: BundlePath) -> BundleError {
        BundleError("the files pass the limit of \(limit) at \(path); name fewer files, or use a container image")
    }
}

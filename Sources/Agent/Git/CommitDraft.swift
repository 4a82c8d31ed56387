import Bundles
import Digests
import LaunchModel

/// Collects the files of a commit and its submodules, within the limits. It runs no program, and its methods block.
struct CommitDraft: Sendable {
    /// An entry with its path from the root of the outermost commit.
    struct Placed: Sendable {
        var entry: TreeEntry
        var path: BundlePath
    }

    struct LargeFile: Sendable {
        var pointer: LFSPointer
        var path: BundlePath
        var isExecutable: Bool
    }

    private static let mostWarnings = 10
    private static let longestLinkBytes = 1_024

    private(set) var warnings: [String] = []
    /// The entries of the last repository that ``admit(_:below:)`` has taken.
    private(set) var admitted: [Placed] = []
    /// The LFS files among those. They are missing until ``addLargeFiles(opening:)``.
    private(set) var largeFiles: [LargeFile] = []
    private var draft = BundleDraft()
    private var byteCount = 0
    private var entryCount = 0
    private var largeFileCount = 0

    /// The blobs of the admitted entries, each once, in the order in which ``addAdmitted(from:)`` expects them.
    var neededBlobs: [TreeEntry] {
        var seen: Set<String> = []
        return admitted.map(\.entry).filter { $0.isBlob && seen.insert($0.id).inserted }
    }

    /// Takes the list of one repository. It refuses one past the limits, before any blob is read.
    mutating func admit(_ entries: [TreeEntry], below root: BundlePath) throws {
        entryCount += entries.count
        guard entryCount <= GitLimits.commitEntries else { throw GitFault.tooManyEntries }
        admitted = []
        let prefix: String = root == .root ? "" : "\(root)/"
        for entry in entries {
            guard let name = String(validating: entry.path, as: UTF8.self), let path = try? BundlePath(prefix + name),
                path != root
            else {
                warn(prefix + String(decoding: entry.path, as: UTF8.self), "its name cannot be a file's")
                continue
            }
            if path.isLeftOut { continue }
            try count(bytes: entry.size)
            admitted.append(Placed(entry: entry, path: path))
        }
    }

    /// - Parameter blobs: the output of `git cat-file --batch` for ``neededBlobs``.
    mutating func addAdmitted(from blobs: OpenFile) throws {
        var offsets: [String: Int] = [:]
        var end = 0
        for blob in neededBlobs {
            let start = end + "\(blob.id) blob \(blob.size)\n".utf8.count
            offsets[blob.id] = start
            end = start + blob.size + 1
        }
        guard try blobs.status().st_size == end else { throw GitFault(.incomplete, "the commit lacks some files") }
        largeFiles = []
        for placed in admitted {
            if placed.entry.isBlob, let offset = offsets[placed.entry.id] {
                try add(blob: placed, at: offset, of: blobs)
            } else {
                try add(.folder, at: placed.path)
            }
        }
    }

    /// Copies the content of the LFS files, and checks it.
    ///
    /// - Parameter opening: returns the file that git-lfs has downloaded for a pointer.
    mutating func addLargeFiles(opening: (LFSPointer) throws -> OpenFile) throws {
        let copies = try OpenFile.scratch()
        var offset = 0
        for large in largeFiles {
            let size = large.pointer.size
            if size > 0 {
                guard let file = try? opening(large.pointer), try file.status().st_size == size,
                    try file.digest(of: 0..<size, copyingTo: copies).hexadecimal == large.pointer.digest
                else { throw GitFault(.incomplete, line: "the LFS file \(large.path) is missing or damaged; push it") }
            }
            try add(
                .file(.part(of: copies, offset: offset), size: size, isExecutable: large.isExecutable), at: large.path)
            offset += size
        }
        largeFiles = []
    }

    func pack() throws -> PackedBundle { try PackedBundle(file: draft.pack()) }

    private mutating func add(blob placed: Placed, at offset: Int, of blobs: OpenFile) throws {
        let size = placed.entry.size
        if placed.entry.kind == .link {
            let bytes = try blobs.read(offset..<offset + min(size, Self.longestLinkBytes + 1))
            guard let target = String(validating: bytes, as: UTF8.self), (try? placed.path.checkLink(to: target)) != nil
            else { return warn(placed.path.description, "this link may lead outside the commit") }
            return try add(.link(target), at: placed.path)
        }
        let isExecutable = placed.entry.kind == .program
        guard LFSPointer.sizes.contains(size), let pointer = LFSPointer(try blobs.read(offset..<offset + size)) else {
            return try add(
                .file(.part(of: blobs, offset: offset), size: size, isExecutable: isExecutable), at: placed.path)
        }
        largeFileCount += 1
        guard largeFileCount <= GitLimits.lfsFiles else {
            throw GitFault(.tooLarge, "the commit has more than \(GitLimits.lfsFiles) LFS files; use fewer")
        }
        try count(bytes: pointer.size)
        largeFiles.append(LargeFile(pointer: pointer, path: placed.path, isExecutable: isExecutable))
    }

    private mutating func add(_ item: BundleDraft.Item, at path: BundlePath) throws {
        do { try draft.add(item, at: path) } catch {
            throw GitFault(.incomplete, line: "the commit cannot be packed: \(error)")
        }
    }

    private mutating func count(bytes: Int) throws {
        guard bytes <= GitLimits.commitBytes - byteCount else { throw GitFault.tooManyBytes }
        byteCount += bytes
    }

    private mutating func warn(_ path: String, _ reason: String) {
        guard warnings.count < Self.mostWarnings else { return }
        warnings.append("\(path.printable(limit: 200)) is left out, because \(reason)")
    }
}

import ByteCoding
import Digests
import Glibc
import LaunchRecords

/// Remembers the digests of a context's parts by the status of their files, as Git's index does.
///
/// Each context has a file in `~/.cache/megam/contexts`. If that is lost or cannot be written, the files are read again.
struct PartCache {
    private struct Stored: Record {
        /// By the hash of a part's paths and their status.
        var parts: [String: FileBundle] = [:]
    }

    /// A file that has just changed may change again within the same tick of its file system's clock, and keep its status.
    /// FAT has the longest tick.
    private static let tickSeconds = 2
    private static let keptSeconds = 30 * 86_400
    private static let mostBytes = 1 << 20

    /// nil if the user has no home.
    let path: String?
    private let folder: String?
    private let start = time(nil)
    private var earlier = Stored()
    private var present = Stored()

    /// - Parameter dockerfile: its path. Each Dockerfile may have an ignore file of its own.
    init(ofContext root: OpenFile, dockerfile: String) throws {
        let status = try root.status()
        let name = Digest.sha256(Array("\(status.st_dev) \(status.st_ino) \(dockerfile)".utf8)).prefix(16).hexadecimal
        let caches = Self.variable("XDG_CACHE_HOME") ?? Self.variable("HOME").map { "\($0)/.cache" }
        folder = caches.map { "\($0)/megam/contexts" }
        path = folder.map { "\($0)/\(name)" }
        guard let path, let file = try? OpenFile(path), let size = try? file.status().st_size else { return }
        earlier = (try? Stored(json: file.read(0..<min(size, Self.mostBytes)))) ?? Stored()
    }

    /// Returns a part's digest, and calls `pack` only if one of its files may have changed.
    mutating func bundle(of draft: BundleDraft, pack: () throws -> FileBundle) throws -> FileBundle {
        // The status comes first, so that a change during the packing leads to another key next time.
        guard let key = try key(of: draft) else { return try pack() }
        let bundle = try earlier.parts[key] ?? pack()
        present.parts[key] = bundle
        return bundle
    }

    /// Stores the parts that were asked for, and deletes the files of contexts that have not been packed for a month.
    func save() throws {
        guard let folder, let path else { return }
        for end in folder.indices where folder[end] == "/" { mkdir(String(folder[..<end]), 0o700) }
        let files = try OpenFile.privateFolder(folder)
        let temporary = "\(path).\(UInt64.random(in: 0 ... .max))"
        try OpenFile(temporary, flags: O_WRONLY | O_CREAT | O_EXCL).append(present.json)
        rename(temporary, path)
        try files.forEachName { name in
            guard let status = try files.status(of: name), status.st_mtim.tv_sec < start - Self.keptSeconds else {
                return
            }
            unlinkat(files.descriptor, name, 0)
        }
    }

    static func remove(at path: String?) { if let path { unlink(path) } }

    /// Returns nil if a file is too new for its status to vouch for its content.
    private func key(of draft: BundleDraft) throws -> String? {
        var text: [UInt8] = []
        for (path, item) in try draft.sortedItems() {
            text.appendPrefixed(path.bytes)
            switch item {
            case .folder: text.appendPrefixed("folder".utf8)
            case .link(let target): text.appendPrefixed("link \(target)".utf8)
            case .file(.part(let file, let offset), let size, let isExecutable):
                let digest = try file.digest(of: offset..<offset + size).hexadecimal
                text.appendPrefixed("made \(digest) \(isExecutable)".utf8)
            case .file(.path(let source), let size, let isExecutable):
                var status = stat()
                guard stat(source, &status) == 0, status.st_size == size,
                    max(status.st_ctim.tv_sec, status.st_mtim.tv_sec) < start - Self.tickSeconds
                else { return nil }
                text.appendPrefixed("file \(isExecutable)".utf8)
                let (changed, written) = (status.st_ctim, status.st_mtim)
                text.appendLittleEndian(status.st_ino)
                for number in [size, changed.tv_sec, changed.tv_nsec, written.tv_sec, written.tv_nsec] {
                    text.appendLittleEndian(number)
                }
            }
        }
        return Digest.sha256(text).hexadecimal
    }

    private static func variable(_ name: String) -> String? {
        getenv(name).map { String(cString: $0) }.flatMap { $0.hasPrefix("/") ? $0 : nil }
    }
}

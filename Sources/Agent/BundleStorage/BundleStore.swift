import AgentAPI
import Bundles
import Foundation
import GRPC
import LocalNode
import Logging
import Synchronization

/// The node's bundles, as `files/CLUSTER/DIGEST`. The folder of a cluster that the node has left is never touched.
///
/// A damaged copy is emptied. The empty file reminds the node, also after a restart, to fetch the bundle again.
/// The methods block on the disk.
final class BundleStore: Sendable {
    /// Differs after any write to a file.
    private struct Version: Equatable {
        private let marks: [Int]

        init(_ status: stat) {
            marks = [
                Int(truncatingIfNeeded: status.st_ino), status.st_size, status.st_ctim.tv_sec, status.st_ctim.tv_nsec,
            ]
        }
    }

    /// Bundles leave this much of the disk free, because the store's member may need it.
    private static let reserveBytes = 128 << 20
    private static let partSuffix = ".part"
    /// A transfer that has been silent for this long has lost its sender.
    private static let abandonedSeconds = 600
    private static let mostIndexDigests = 20_000
    private static var noDigest: RPCError { RPCError(.invalidArgument, "a digest has 64 hexadecimal digits") }

    private let data: DataDirectory
    private let logger: Logger
    /// The lock also keeps a bundle from being dropped while it is promised to an uploader.
    private let retention = Mutex(Retention())
    /// The copies that were intact when they were last read, by digest.
    private let checked = Mutex<[String: Version]>([:])
    /// The digests of the indexes of the trees that ``open(_:)`` has read whole, by the tree's digest.
    private let indexDigests = Mutex<[String: [UInt8]]>([:])

    init(_ data: DataDirectory, logger: Logger) {
        self.data = data
        self.logger = logger
    }

    static func isDigest(_ text: String) -> Bool { text.utf8.count == 64 && text.utf8.allSatisfy(isDigit) }

    static func isDigit(_ byte: UInt8) -> Bool { (byte >= 0x30 && byte <= 0x39) || (byte >= 0x61 && byte <= 0x66) }

    /// Returns the size of each copy by its digest, and deletes the remains of abandoned transfers.
    func takeStock() throws -> [String: Int] {
        guard access("\(data.path)/files", F_OK) == 0 else { return [:] }
        let folder = try folder()
        var sizes: [String: Int] = [:]
        try folder.forEachName { name in
            guard let status = try folder.status(of: name) else { return }
            if Self.isDigest(name) { sizes[name] = status.st_size }
            if name.hasSuffix(Self.partSuffix), status.st_mtim.tv_sec < time(nil) - Self.abandonedSeconds {
                unlinkat(folder.descriptor, name, 0)
            }
        }
        return sizes
    }

    /// Reads a copy and returns it if it is intact.
    func verified(_ digest: String) throws -> PackedBundle? {
        let folder = try folder(for: digest)
        checked.withLock { $0[digest] = nil }
        guard let status = try folder.status(of: digest), status.st_size > 0 else { return nil }
        let file = try OpenFile(digest, in: folder, flags: O_RDWR)
        // After an error of reading, the copy may still be good, so it stays.
        guard let packed = try? PackedBundle(file: file) else { return nil }
        if packed.bundle.digest == digest {
            checked.withLock { $0[digest] = Version(status) }
            return packed
        }
        logger.warning(
            "a copy of packed files is damaged, and will be fetched again", metadata: ["file": "\(file.name)"])
        try folder.check(ftruncate(file.descriptor, 0), "empty", digest)
        return nil
    }

    /// Returns those of these bundles that are intact, and keeps them as ``promise(_:)`` does.
    func promiseIntact(among digests: Set<String>) throws -> Set<String> {
        guard digests.allSatisfy(Self.isDigest) else { throw Self.noDigest }
        let folder = try folder()
        return try digests.filter { try holdsIntact($0, in: folder) && promise($0, in: folder) }
    }

    /// Opens a tree, and reads only its index if that is known from an intact copy. The caller checks each file that it takes.
    func open(_ digest: String) throws -> PackedBundle {
        let copy = try PackedBundle(file: OpenFile(digest, in: folder(for: digest)), digest: digest)
        if let known = indexDigests.withLock({ $0[digest] }), (try? copy.indexDigest()) == known { return copy }
        guard let intact = try verified(digest) else {
            throw BundleError(
                "the node's copy of the files \(digest.prefix(12)) is damaged; try again, which fetches another")
        }
        let index = try intact.indexDigest()
        indexDigests.withLock { known in
            if known.count >= Self.mostIndexDigests { known = [:] }
            known[digest] = index
        }
        return intact
    }

    /// Like ``verified(_:)``, but it does not read a copy again that nothing has written to. A release would otherwise read
    /// all layers of its image on three nodes. Each use and the daily scrub still find what a disk has damaged.
    private func holdsIntact(_ digest: String, in folder: OpenFile) throws -> Bool {
        guard let status = try folder.status(of: digest) else { return false }
        return try checked.withLock { $0[digest] } == Version(status) || verified(digest) != nil
    }

    func read(_ digest: String, at offset: Int) throws -> Megam_FileChunk {
        let folder = try folder(for: digest)
        guard let size = try folder.status(of: digest)?.st_size else { throw RPCError(.notFound, "it has no copy") }
        guard size > 0 else { throw RPCError(.dataLoss, "its copy is damaged") }
        guard (0..<size).contains(offset) else { throw RPCError(.outOfRange, "the offset is outside the bundle") }
        // At the last chunk, forget that this copy was intact. If the peer has got wrong bytes it asks for a check, and that
        // check must read the file again.
        if size - offset <= OpenFile.chunkBytes { checked.withLock { $0[digest] = nil } }
        var chunk = Megam_FileChunk()
        chunk.total = Int64(size)
        chunk.data = Data(try OpenFile(digest, in: folder).read(offset..<min(size, offset + OpenFile.chunkBytes)))
        return chunk
    }

    /// Appends a chunk to its transfer. After the last one, it checks the digest and makes the bundle durable.
    ///
    /// - Returns: the bundle, once it is whole.
    func write(_ chunk: Megam_FileChunk) throws -> PackedBundle? {
        let folder = try folder(for: chunk.digest)
        let (offset, total, name) = (Int(chunk.offset), Int(chunk.total), "\(chunk.upload)\(Self.partSuffix)")
        do {
            guard total <= BundleLimits.packedBytes, offset >= 0, offset < total,
                (1...total - offset).contains(chunk.data.count), try folder.status(of: name)?.st_size ?? 0 == offset
            else { throw RPCError(.invalidArgument, "a chunk is out of order, or the bundle is too large") }
            try checkRoom(for: total - offset, in: folder)
            let file = try OpenFile(name, in: folder, flags: O_RDWR | O_APPEND | O_CREAT)
            try file.append(Array(chunk.data))
            guard offset + chunk.data.count == total else { return nil }
            let packed = try PackedBundle(file: file)
            guard packed.bundle.digest == chunk.digest else { throw RPCError(.dataLoss, "its copy is damaged") }
            try file.sync()
            try folder.check(renameat(folder.descriptor, name, folder.descriptor, chunk.digest), "rename", name)
            try folder.sync()
            let version = Version(try file.status())
            checked.withLock { $0[chunk.digest] = version }
            return packed
        } catch {
            unlinkat(folder.descriptor, name, 0)
            throw error
        }
    }

    /// Keeps a bundle for a revision that is about to be written. Returns false if the bundle has just been dropped.
    func promise(_ digest: String) throws -> Bool { try promise(digest, in: folder(for: digest)) }

    private func promise(_ digest: String, in folder: OpenFile) throws -> Bool {
        retention.withLock { $0.promise(digest, at: .now) }
        return try folder.status(of: digest) != nil
    }

    /// Drops the bundles whose grace has passed, by a survey that began at `start`.
    func dropUnused(among held: Set<String>, used: Set<String>, start: ContinuousClock.Instant, grace: Duration) throws
    {
        let folder = try folder()
        try retention.withLock { retention in
            for digest in retention.review(held, used: used, at: start, grace: grace) {
                try folder.check(unlinkat(folder.descriptor, digest, 0), "delete", digest)
                checked.withLock { $0[digest] = nil }
                logger.info("dropped packed files that no revision names", metadata: ["digest": "\(digest)"])
            }
        }
    }

    /// The bundles that no revision names, and that will be dropped after their grace.
    var unused: Set<String> { retention.withLock { Set($0.unusedSince.keys) } }

    private func checkRoom(for bytes: Int, in folder: OpenFile) throws {
        var disk = statvfs()
        guard fstatvfs(folder.descriptor, &disk) == 0, disk.f_blocks > 0 else { return }
        let needed = bytes + Self.reserveBytes
        guard Double(disk.f_bavail) * Double(disk.f_frsize) >= Double(needed) else {
            throw BundleError("the files need \(needed >> 20) MiB free in \(data.path); free some space there")
        }
    }

    private func folder(for digest: String) throws -> OpenFile {
        guard Self.isDigest(digest) else { throw Self.noDigest }
        return try folder()
    }

    private func folder() throws -> OpenFile {
        guard let cluster = try data.readCluster()?.id.addingPercentEncoding(withAllowedCharacters: .alphanumerics)
        else { throw BundleError("the node has not joined a cluster yet") }
        return try .privateFolder("\(OpenFile.privateFolder("\(data.path)/files").name)/\(cluster)")
    }
}

import Bundles
import Synchronization

/// Knows the contexts that stay unpacked in the builders, so that the next build sends only its changes.
///
/// A build takes a folder out, and brings it back only when it is whole again. A folder that is not listed here is never
/// used again. So an interrupted build, or a restart of gulpd, costs a full unpack and cannot give a wrong result.
final class KeptFolders: Sendable {
    struct Folder: Sendable {
        /// The builder and the assembly.
        let owner: String
        /// BuildKit knows a context by this name, and reads only the files whose size, mode or time has changed.
        /// ``FileTimes`` gives each new content a new time, but forgets at a restart. So no name is used twice.
        let name = String(UInt64.random(in: 0 ... .max), radix: 16)
        var tree = ContextTree()
        /// An estimate of the memory that it takes, which is set when it is listed.
        fileprivate var bytes = 0

        init(owner: String) { self.owner = owner }
    }

    private static let mostBytes = 64 << 20
    /// The memory of an entry without its names.
    private static let entryBytes = 192
    /// Each folder counts for this much more, which bounds their number.
    private static let folderBytes = 128 << 10

    /// The oldest first.
    private let folders = Mutex<[Folder]>([])

    /// Takes out the owner's folder that is most like a tree. An assembly may have several contexts, so a folder of which less
    /// than half would stay is left for another.
    func take(resembling tree: ContextTree, of owner: String) -> Folder? {
        let own = folders.withLock { $0.filter { $0.owner == owner } }
        let candidates = own.map { (folder: $0, shared: $0.tree.countShared(with: tree)) }
            .filter { 2 * $0.shared >= $0.folder.tree.count }
        for (folder, _) in candidates.sorted(by: { $0.shared > $1.shared }) {
            let taken = folders.withLock { folders in
                folders.firstIndex { $0.name == folder.name }.map { folders.remove(at: $0) }
            }
            if let taken { return taken }
        }
        return nil
    }

    /// Lists a folder. Beyond the limit, the owner with the most memory loses its oldest folder.
    func add(_ folder: Folder) {
        var weighed = folder
        weighed.bytes = Self.folderBytes + folder.tree.count * Self.entryBytes + folder.tree.nameBytes
        folders.withLock { folders in
            folders.append(weighed)
            while true {
                let bytes = Dictionary(folders.map { ($0.owner, $0.bytes) }, uniquingKeysWith: +)
                guard bytes.values.reduce(0, +) > Self.mostBytes,
                    let largest = bytes.max(by: { $0.value < $1.value })?.key,
                    let oldest = folders.firstIndex(where: { $0.owner == largest })
                else { return }
                folders.remove(at: oldest)
            }
        }
    }
}

import Digests
import LaunchRecords
import Synchronization

/// Some neighbouring entries of a large context on this machine. A release reads, sends and stores only the parts that
/// have changed.
package struct ContextPart: Sendable {
    private static let averageBytes = 4 << 20
    /// An entry counts for this much more than its content, so that a part has no more than some thousand small files.
    private static let entryBytes = 4 << 10
    /// The most parts of a command's contexts that stay packed until they are sent. Each holds a file open.
    private static let mostPacked = 64
    private static let packedCount = Atomic(0)

    package let bundle: FileBundle
    let draft: BundleDraft
    private let packed: PackedBundle?
    private let cachePath: String?

    /// Returns the packed part. It reads the files if that has not happened yet.
    package func open() throws -> PackedBundle {
        let packed = try packed ?? PackedBundle(file: draft.pack())
        guard packed.bundle == bundle else {
            PartCache.remove(at: cachePath)
            throw BundleError("a file of the build's context changed while it was sent; try again")
        }
        return packed
    }

    /// Whether a tree gains by travelling in parts.
    static func isWorthSplitting(_ tree: BundleDraft) -> Bool {
        tree.contentBytes + tree.items.count * entryBytes > 4 * averageBytes
    }

    /// Splits a tree, and reads only the files of those parts that the cache does not know.
    static func split(_ tree: BundleDraft, cache: inout PartCache) throws -> [ContextPart] {
        try cut(tree).map { draft in
            var packed: PackedBundle?
            let bundle = try cache.bundle(of: draft) {
                let made = try PackedBundle(file: draft.pack())
                if packedCount.add(1, ordering: .relaxed).newValue <= mostPacked { packed = made }
                return made.bundle
            }
            return ContextPart(bundle: bundle, draft: draft, packed: packed, cachePath: cache.path)
        }
    }

    /// An entry's own path and size decide whether a part ends with it. So a change moves no other cut, and every machine
    /// cuts a tree alike.
    private static func cut(_ tree: BundleDraft) throws -> [BundleDraft] {
        var drafts: [BundleDraft] = []
        var current = BundleDraft()
        func endPart() {
            if !current.items.isEmpty { drafts.append(current) }
            current = BundleDraft()
        }
        for (path, item) in try tree.sortedItems() {
            if item.size >= averageBytes { endPart() }
            try current.add(item, at: path)
            let lot = Digest.sha256(path.bytes).prefix(4).reduce(0) { $0 << 8 | Int($1) } % averageBytes
            if lot < item.size + entryBytes { endPart() }
        }
        endPart()
        return drafts
    }
}

/// The entries of a context without their contents. Two trees tell how to turn one unpacked context into the other.
///
/// The parent of each entry is a folder of the tree, so no path leads through a link.
package struct ContextTree: Sendable {
    struct Entry: Hashable {
        var item: BundleIndex.Item
        var mode: Int
    }

    var entries: [BundlePath: Entry] = [:]

    package init() {}

    package var count: Int { entries.count }

    /// The bytes of its paths and of its links' targets.
    package var nameBytes: Int {
        entries.reduce(0) { sum, entry in
            guard case .link(let target) = entry.value.item else { return sum + entry.key.bytes.count }
            return sum + entry.key.bytes.count + target.utf8.count
        }
    }

    /// Returns the paths to unpack over `earlier`, folders before their content. There is at least one batch, and a batch ends
    /// with the file that fills it.
    package func changes(since earlier: ContextTree, inBatchesOf bytes: Int) -> [[BundlePath]] {
        var batches: [[BundlePath]] = [[]]
        var filled = 0
        for (path, entry) in entries.filter({ earlier.entries[$0.key] != $0.value }).sorted(by: { $0.key < $1.key }) {
            if filled >= bytes {
                batches.append([])
                filled = 0
            }
            batches[batches.count - 1].append(path)
            filled += entry.item.size
        }
        return batches
    }

    /// The number of entries that are the same in both trees.
    package func countShared(with other: ContextTree) -> Int { entries.count { other.entries[$0.key] == $0.value } }

    /// The paths to delete, each with all below it, before the changes of `next` are unpacked. Each ends with a zero byte.
    package func removals(toBecome next: ContextTree) -> [UInt8] {
        func stays(_ path: BundlePath) -> Bool {
            guard let own = entries[path] else { return true }
            guard let other = next.entries[path] else { return false }
            return own == other || own.item == .folder && other.item == .folder
        }
        return entries.keys.filter { !stays($0) && stays($0.parent) }.flatMap { $0.bytes + [0] }
    }
}

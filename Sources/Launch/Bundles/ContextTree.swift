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

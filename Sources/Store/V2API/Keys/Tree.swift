import EtcdClient

/// The place of one tree of nodes in the v3 store.
///
/// The node `/a/b` has the key `PREFIX/a/b/`, whether it is a file or a directory. So a node and all below it are one
/// v3 prefix, which one operation deletes, one watch follows and one permission covers.
struct Tree {
    /// The keys of all assemblies. Each assembly has a tree of its own there, within the rights of its components.
    static let assemblies = "/app/"

    private let prefix: [UInt8]

    init(prefix: String) { self.prefix = Array(prefix.utf8) }

    /// Returns nil for a name that no assembly can have.
    init?(assembly: String) {
        guard (1...255).contains(assembly.utf8.count), !assembly.utf8.contains(.slash) else { return nil }
        self.init(prefix: Self.assemblies + assembly + "/_v2")
    }

    /// Returns the name of the assembly that a v3 key belongs to.
    static func assembly(of key: [UInt8]) -> ArraySlice<UInt8>? {
        key.starts(with: assemblies.utf8) ? key.dropFirst(assemblies.utf8.count).prefix { $0 != .slash } : nil
    }

    func key(of path: NodePath) -> [UInt8] { prefix + path.bytes + [.slash] }

    /// The node and all below it.
    func subtree(_ path: NodePath) -> KeyRange { .prefix(key(of: path)) }

    /// The nodes below a directory. The range leaves out the directory's counter.
    func descendants(of path: NodePath) -> KeyRange { KeyRange(key: key(of: path) + [1], end: subtree(path).end) }

    /// The key that each POST to a directory writes, so that two at once conflict. No node has a NUL in its name.
    func counter(of path: NodePath) -> [UInt8] { key(of: path) + [0] }

    /// Returns nil for a key that is no node of this tree.
    func path(of key: [UInt8]) -> NodePath? {
        guard key.count > prefix.count + 1, key.starts(with: prefix + [.slash]), key.last == .slash else { return nil }
        let names = key.dropFirst(prefix.count + 1).dropLast()
        return NodePath(names: names.split(separator: .slash, omittingEmptySubsequences: false))
    }

    func node(of record: KeyValue) -> Node? { path(of: record.key).map { Node(path: $0, record) } }
}

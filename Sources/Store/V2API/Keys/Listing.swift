import EtcdClient

/// Gathers the content of a directory from pages of its keys.
///
/// It skips a subtree that the answer leaves out, so listing a directory does not read all that lies below it.
struct Listing {
    private static let firstPageKeys: Int64 = 64
    private static let largestPageKeys: Int64 = 4096
    /// The answer is built in memory.
    private static let mostBytes = 256 << 20
    /// An estimate of the memory that a node and its JSON take, beside key and value.
    private static let nodeBytes = 512

    private let directory: Node
    private let tree: Tree
    private let isRecursive: Bool
    private var children: [NodePath: [Node]] = [:]
    private var bytes = 0

    /// The keys that are still to be read; nil at the end.
    private(set) var unread: KeyRange?
    private(set) var pageKeys = firstPageKeys

    init(of directory: Node, in tree: Tree, isRecursive: Bool) {
        self.directory = directory
        self.tree = tree
        self.isRecursive = isRecursive
        unread = directory.isDirectory ? tree.descendants(of: directory.path) : nil
    }

    /// Takes the first keys of ``unread``.
    mutating func add(_ records: [KeyValue], hasMore: Bool) throws(KeyError) {
        for record in records {
            guard let path = tree.path(of: record.key), isShown(path) else { continue }
            children[path.parent, default: []].append(Node(path: path, record))
            bytes += record.key.count + record.value.count + Self.nodeBytes
        }
        guard bytes <= Self.mostBytes else {
            throw KeyError(.invalidField, "the listing is larger than \(Self.mostBytes >> 20) MiB; list a part of it")
        }
        guard hasMore, let last = records.last else {
            unread = nil
            return
        }
        if let path = tree.path(of: last.key), let skipped = skippedSubtree(around: path) {
            unread?.key = tree.subtree(skipped).end
            pageKeys = max(Self.firstPageKeys, pageKeys / 2)
        } else {
            unread?.key = last.key + [0]
            pageKeys = min(Self.largestPageKeys, pageKeys * 2)
        }
    }

    private func isShown(_ path: NodePath) -> Bool {
        (isRecursive || path.parent == directory.path) && !path.isHidden(below: directory.path)
    }

    /// Returns the highest node around the path below which nothing is shown; nil if the path itself is shown.
    private func skippedSubtree(around path: NodePath) -> NodePath? {
        guard !isShown(path) else { return nil }
        let ancestors = path.lineage.prefix { $0 != directory.path }
        return isRecursive ? ancestors.last { !isShown($0) } : ancestors.last
    }

    func json(nowMilliseconds now: Int64) -> JSON {
        func json(of node: Node) -> JSON {
            // The slash at the end of a key makes the order of keys differ from that of names.
            let sorted = children[node.path, default: []].sorted {
                $0.path.bytes.lexicographicallyPrecedes($1.path.bytes)
            }
            return node.json(nowMilliseconds: now, children: node.isDirectory ? sorted.map(json) : [])
        }
        return .object([("action", .text(Action.get.rawValue)), ("node", json(of: directory))])
    }
}

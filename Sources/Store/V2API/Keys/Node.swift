import EtcdClient

/// A file or a directory.
///
/// It is stored as a line of six words, followed by a file's value: `v2 KIND ACTION CREATED TTL END`, as in
/// `v2 file set 0 30 1893553445412`. A dash stands for a word that the node lacks. This is a stored format.
struct Node: Equatable {
    let path: NodePath
    let isDirectory: Bool
    var value: [UInt8] = []
    var lifetime: Lifetime?
    /// The action that watchers see; nil for a refresh and for a parent that was made on the way.
    var action: Action?
    /// Before a new node is stored, its indexes are not known and are 0.
    var createdIndex: Int64 = 0
    var modifiedIndex: Int64 = 0
    /// The revision that created the v3 key, which `set` does not change.
    var keyRevision: Int64 = 0
    /// Whether a v3 client has put a value without the first line. It reads as a file with that value.
    var isPlain = false

    private static let longestLineBytes = 128

    var stored: [UInt8] {
        let ttl = lifetime.map { "\($0.seconds) \($0.endMilliseconds)" } ?? "- -"
        return "v2 \(isDirectory ? "directory" : "file") \(action?.rawValue ?? "-") \(createdIndex) \(ttl)\n".utf8
            + value
    }

    /// Returns the compares that hold while a key is a file, whatever its value.
    static func isFile(_ key: [UInt8]) -> [Transaction.Compare] {
        [.value(.key(key), .greater, "v2 file "), .value(.key(key), .less, "v2 file!")]
    }

    /// Returns the node as it is after its write at this revision.
    func written(at revision: Int64) -> Node {
        var node = self
        node.modifiedIndex = revision
        if createdIndex == 0 { node.createdIndex = revision }
        return node
    }
}

extension Node {
    init(path: NodePath, _ record: KeyValue) {
        var node = Node(path: path, stored: record.value)
        if node.isPlain { node.createdIndex = record.createRevision }
        node.keyRevision = record.createRevision
        self = node.written(at: record.modRevision)
    }

    init(path: NodePath, stored: [UInt8]) {
        self.init(path: path, isDirectory: false, value: stored, action: .set, isPlain: true)
        guard let end = stored.prefix(Self.longestLineBytes).firstIndex(of: UInt8(ascii: "\n")) else { return }
        let words = stored[..<end].split(separator: UInt8(ascii: " "), omittingEmptySubsequences: false).map(\.text)
        guard words.count == 6, words[0] == "v2", ["file", "directory"].contains(words[1]),
            let created = Int64(words[3])
        else { return }
        self.init(
            path: path, isDirectory: words[1] == "directory", value: Array(stored[(end + 1)...]),
            action: Action(rawValue: words[2]), createdIndex: created)
        if let seconds = Int64(words[4]), (0...Lifetime.longestSeconds).contains(seconds),
            let end = Int64(words[5]), (0...2000 * Lifetime.longestSeconds).contains(end)
        {
            lifetime = Lifetime(seconds: seconds, endMilliseconds: end)
        }
    }
}

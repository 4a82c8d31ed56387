import EtcdClient

/// The one transaction for a PUT, POST or DELETE, decided from a ``Place``.
///
/// Its compares hold while the decision is still right. Otherwise it looks the path up again, for the next decision.
/// It compares no more than it must, so plain writes to one key, or to one directory, do not conflict.
struct Change {
    private let place: Place
    private let request: KeyRequest
    private let tree: Tree
    private let lifetime: Lifetime?
    private var compares: [Transaction.Compare] = []
    private var operations: [Transaction.Operation] = []
    /// The node that is written or removed.
    private(set) var node = Node(path: .root, isDirectory: true)

    /// - Parameter marksRemoval: false if the store is full; see ``removal(of:in:markedAs:)``.
    init(_ place: Place, nowMilliseconds now: Int64, marksRemoval: Bool = true) throws(KeyError) {
        self.place = place
        request = place.lookup.request
        tree = place.lookup.tree
        lifetime = request.ttlSeconds.map { Lifetime(seconds: $0, endMilliseconds: now + $0 * 1000) }
        if request.method == .post {
            try append()
            return
        }
        if request.path.isRoot, request.action != .compareAndDelete {
            throw KeyError(.rootIsReadOnly, "/", index: place.header.revision)
        }
        switch request.action {
        case .create: try create()
        case .set: try set()
        case .update, .compareAndSwap: try update()
        case .delete: try delete()
        case .compareAndDelete: try compareAndDelete(isMarked: marksRemoval)
        case .get, .expire: preconditionFailure("a request for \(request.action) changes nothing")
        }
    }

    var transaction: Transaction {
        Transaction.if(compares).then([.get(.key(tree.key(of: node.path)))] + operations).else(place.lookup.operations)
    }

    /// Returns the event of a transaction that has succeeded.
    func event(of result: TransactionResult) -> Event {
        let previous = result.get(0)?.first.flatMap(tree.node)
        let revision = result.header.revision
        if request.action.removes { return .removal(of: previous ?? node, by: request.action, at: revision) }
        return Event(action: request.action, node: node.written(at: revision), previous: previous)
    }

    /// Returns the operations that remove a node and all below it.
    ///
    /// A v3 deletion carries no reason. So an action other than `delete` first puts a mark under the node's key, which
    /// only watchers see, because the same revision deletes it. Only nested transactions may write a key twice.
    static func removal(of node: Node, in tree: Tree, markedAs action: Action?) -> [Transaction.Operation] {
        let key = tree.key(of: node.path)
        let deletion = Transaction.Operation.delete(node.isDirectory ? tree.subtree(node.path) : .key(key))
        guard let action else { return [deletion] }
        let mark = Node(path: node.path, isDirectory: node.isDirectory, action: action)
        return [.transaction(Transaction().then(.put(key, mark.stored))), .transaction(Transaction().then(deletion))]
    }

    // MARK: The actions

    private mutating func create() throws(KeyError) {
        if try place.node() != nil { throw place.refusal(.keyExists, request.path) }
        try makeDirectories(place.missing.dropFirst())
        write(newNode(at: request.path))
    }

    private mutating func set() throws(KeyError) {
        guard let old = request.isRefresh ? try place.existingNode() : try place.node() else { return try create() }
        if old.isDirectory { throw place.refusal(.notAFile, old.path) }
        var new = newNode(at: old.path)
        if request.isRefresh {
            requireUnchanged(old)
            if !new.isDirectory { new.value = old.value }
            new.action = nil
        } else {
            requireFile(old)
        }
        write(new)
    }

    private mutating func update() throws(KeyError) {
        let old = try place.existingNode()
        if request.action == .compareAndSwap { try compare(old) }
        if old.isDirectory, !request.value.isEmpty { throw place.refusal(.notAFile, old.path) }
        requireUnchanged(old)
        write(
            Node(
                path: old.path, isDirectory: old.isDirectory, value: request.isRefresh ? old.value : request.value,
                lifetime: lifetime, action: request.isRefresh ? nil : request.action, createdIndex: old.createdIndex))
    }

    /// Names the child after the next revision. The counter lets only one POST succeed from each state of the
    /// directory, so the names rise in the order of their commits and none is given twice.
    private mutating func append() throws(KeyError) {
        if let node = try place.node(), !node.isDirectory { throw place.refusal(.notADirectory, node.path) }
        let digits = String(place.header.revision + 1)
        let name = String(repeating: "0", count: 20 - digits.count) + digits
        guard let path = NodePath(names: request.path.names + [ArraySlice(name.utf8)]) else { throw NodePath.refusal }
        try makeDirectories(place.missing[...])
        let counter = tree.counter(of: request.path)
        compares += [.modRevision(.key(counter), .equal, place.probed), .isAbsent(tree.key(of: path))]
        operations.append(.put(counter, ""))
        write(newNode(at: path))
    }

    private mutating func delete() throws(KeyError) {
        node = try place.existingNode()
        if node.isDirectory, !request.isRecursive {
            guard request.isDirectory else { throw place.refusal(.notAFile, node.path) }
            guard place.probed == 0 else { throw place.refusal(.directoryNotEmpty, node.path) }
            compares.append(.createRevision(tree.descendants(of: node.path), .equal, 0))
        }
        if node.isDirectory { requireDirectory(node) } else { requireFile(node) }
        operations += Self.removal(of: node, in: tree, markedAs: nil)
    }

    private mutating func compareAndDelete(isMarked: Bool) throws(KeyError) {
        node = try place.existingNode()
        try compare(node)
        requireUnchanged(node)
        operations += Self.removal(of: node, in: tree, markedAs: isMarked ? .compareAndDelete : nil)
    }

    // MARK: Their parts

    private func newNode(at path: NodePath) -> Node {
        Node(
            path: path, isDirectory: request.isDirectory, value: request.isDirectory ? [] : request.value,
            lifetime: lifetime, action: request.action)
    }

    private mutating func write(_ new: Node) {
        node = new
        operations.append(.put(tree.key(of: new.path), new.stored))
    }

    /// Makes missing directories below the nearest one that exists.
    private mutating func makeDirectories(_ paths: ArraySlice<NodePath>) throws(KeyError) {
        guard let nearest = place.nearest else { throw .unauthorized }
        if !nearest.path.isRoot { requireDirectory(nearest) }
        // Nothing exists below a node that is missing.
        if let highest = place.missing.last { compares.append(.isAbsent(tree.key(of: highest))) }
        operations += paths.reversed().map { .put(tree.key(of: $0), Node(path: $0, isDirectory: true).stored) }
    }

    private func compare(_ old: Node) throws(KeyError) {
        if old.isDirectory { throw place.refusal(.notAFile, old.path) }
        var differences: [String] = []
        if let value = request.previousValue, value != old.value {
            differences.append("[\(value.text) != \(old.value.text)]")
        }
        if let index = request.previousIndex, index != old.modifiedIndex {
            differences.append("[\(index) != \(old.modifiedIndex)]")
        }
        guard differences.isEmpty else {
            throw KeyError(.compareFailed, differences.joined(separator: " "), index: place.header.revision)
        }
    }

    private mutating func requireUnchanged(_ old: Node) {
        compares.append(.modRevision(.key(tree.key(of: old.path)), .equal, old.modifiedIndex))
    }

    private mutating func requireFile(_ old: Node) {
        if old.isPlain { requireUnchanged(old) } else { compares += Node.isFile(tree.key(of: old.path)) }
    }

    /// A directory stays one until its key is deleted.
    private mutating func requireDirectory(_ old: Node) {
        compares.append(.createRevision(.key(tree.key(of: old.path)), .equal, old.keyRevision))
    }
}

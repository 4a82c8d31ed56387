import EtcdClient

/// The reads that show where a request's path leads.
struct Lookup {
    let request: KeyRequest
    let tree: Tree
    /// The request's path and its ancestors, upwards. A caller may have the right to only the first few.
    let paths: [NodePath]

    init(_ request: KeyRequest, in tree: Tree, levels: Int = .max) {
        self.request = request
        self.tree = tree
        paths = Array(request.path.lineage.prefix(levels))
    }

    var operations: [Transaction.Operation] {
        var options = GetOptions()
        options.isSerializable = request.action == .get && !request.needsQuorum
        let nodes = paths.map { Transaction.Operation.get(.key(tree.key(of: $0)), options: options) }
        options.limit = 1
        options.keysOnly = true
        return nodes + [.get(probe, options: options)]
    }

    /// One more range, of which only the first key matters. The root has no key, so its lookup reads nothing else.
    private var probe: KeyRange {
        if request.method == .post { return .key(tree.counter(of: request.path)) }
        if request.action == .delete, request.isDirectory, !request.isRecursive {
            return tree.descendants(of: request.path)
        }
        return .key(tree.key(of: request.path))
    }

    /// Reads the answers to ``operations``.
    func place(in result: TransactionResult) -> Place {
        var place = Place(lookup: self, header: result.header, probed: result.get(paths.count)?.first?.modRevision ?? 0)
        for (index, path) in paths.enumerated() {
            if let record = result.get(index)?.first {
                place.nearest = Node(path: path, record)
                return place
            }
            place.missing.append(path)
        }
        if paths.last?.parent.isRoot != false { place.nearest = Node(path: .root, isDirectory: true) }
        return place
    }
}

/// The result of a ``Lookup``: the state around a path at one revision.
struct Place {
    let lookup: Lookup
    let header: ResponseHeader
    /// The revision of a POST's counter, or of the first child of a directory that is to be deleted; 0 for none.
    let probed: Int64
    /// The node at the path, or else its nearest ancestor that exists; nil if that was not read.
    var nearest: Node?
    /// The paths below `nearest`, from the request's path upwards.
    var missing: [NodePath] = []

    func refusal(_ code: KeyError.Code, _ path: NodePath) -> KeyError {
        KeyError(code, path.bytes.text, index: header.revision)
    }

    /// Returns the node at the path, or nil. Throws if the path leads through a file.
    func node() throws(KeyError) -> Node? {
        if missing.isEmpty { return nearest }
        if let nearest, !nearest.isDirectory { throw refusal(.notADirectory, nearest.path) }
        return nil
    }

    func existingNode() throws(KeyError) -> Node {
        guard let node = try node() else { throw refusal(.keyNotFound, missing.last ?? lookup.request.path) }
        return node
    }
}

@testable import V2API

/// The parsers of the v2 API: a request's target, body and credentials, and a stored node, which any v3 client may write.
extension FuzzTarget {
    static let v2 = [
        FuzzTarget(name: "v2") { bytes in
            let stored = Node(path: .root, stored: bytes)
            _ = stored.json(nowMilliseconds: 0).line
            try expect(
                stored.isPlain || Node(path: .root, stored: stored.stored) == stored, "a node is stored as it is")

            let lines = bytes.split(separator: UInt8(ascii: "\n"), maxSplits: 2, omittingEmptySubsequences: false)
            guard lines.count == 3 else { return }
            _ = Credentials(header: lines[2].text)?.assembly(certified: nil)
            guard let target = try? Target(lines[0].text), let form = try? Form(Array(lines[1]), target.query),
                let request = try? KeyRequest(.put, names: target.names.dropFirst(), form)
            else { return }
            let tree = Tree(prefix: "/_v2")
            try expect(
                request.path.isRoot || tree.path(of: tree.key(of: request.path)) == request.path,
                "a path has a key of its own within the tree")
        }
    ]
}

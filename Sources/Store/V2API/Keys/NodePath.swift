/// The path of a file or directory, such as `/a/b`.
struct NodePath: Hashable {
    /// One transaction makes all missing parents, and may have 128 operations by default.
    private static let mostNames = 60
    private static let mostBytes = 4096

    static let root = NodePath(bytes: [])
    static let refusal = KeyError(
        .invalidField, "a key has at most \(mostNames) names and \(mostBytes) bytes, and no NUL")

    /// Each name after a slash; empty for the root.
    let bytes: [UInt8]

    private init(bytes: [UInt8]) { self.bytes = bytes }

    /// Returns nil for a path beyond the limits, or with a name that no node can have.
    init?(names: some Collection<some Collection<UInt8>>) {
        guard names.count <= Self.mostNames, !names.contains(where: { $0.isEmpty || $0.contains(0) }) else {
            return nil
        }
        bytes = names.flatMap { [UInt8.slash] + $0 }
        guard bytes.count <= Self.mostBytes else { return nil }
    }

    var isRoot: Bool { bytes.isEmpty }
    var names: [ArraySlice<UInt8>] { bytes.split(separator: .slash) }
    var parent: NodePath { NodePath(bytes: Array(bytes[..<(bytes.lastIndex(of: .slash) ?? 0)])) }

    /// This path, its parent, and so on, without the root.
    var lineage: [NodePath] { Array(sequence(first: self, next: \.parent).prefix { !$0.isRoot }) }

    /// Whether a name below an ancestor's path begins with an underscore.
    func isHidden(below ancestor: NodePath) -> Bool {
        bytes.dropFirst(ancestor.bytes.count).split(separator: .slash).contains { $0.first == UInt8(ascii: "_") }
    }
}

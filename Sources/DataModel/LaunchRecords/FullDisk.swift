/// A file system that a node needs for new instances, as it was when the agent found it full.
public struct FullDisk: Record {
    /// The agent's directory, or the container engine's storage.
    public var path: String
    /// Whether the figures count inodes, and not bytes.
    public var lacksInodes: Bool
    public var capacity: Int64
    /// The node takes instances again when this much is free.
    public var needed: Int64

    public init(path: String, lacksInodes: Bool, capacity: Int64, needed: Int64) {
        self.path = path
        self.lacksInodes = lacksInodes
        self.capacity = capacity
        self.needed = needed
    }

    /// Describes it with its figures.
    public func cause(on node: String) -> Cause {
        lacksInodes
            ? Cause.outOfInodes(node: node, capacity: capacity, needed: needed, detail: path)
            : Cause.outOfDiskSpace(node: node, capacity: capacity, needed: needed, detail: path)
    }
}

/// The image in which the nodes of one architecture run BuildKit. The first node that builds makes it.
public struct BuilderImage: Record {
    /// The ``NodeRecord/architecture`` of the nodes that use it.
    public var architecture: String
    /// Its id in the engine that has made it.
    public var id: String
    /// The image as an engine saves it, in pieces.
    public var archive: [FileBundle]
    public var node: String
    public var made: Timestamp

    public init(architecture: String, id: String, archive: [FileBundle], node: String, made: Timestamp) {
        self.architecture = architecture
        self.id = id
        self.archive = archive
        self.node = node
        self.made = made
    }
}

/// A file, folder or symbolic link in memory.
public struct BundleEntry: Hashable, Sendable {
    public enum Content: Hashable, Sendable {
        case folder
        case file([UInt8], isExecutable: Bool)
        case link(String)
    }

    /// A relative path with slashes.
    public var path: String
    public var content: Content

    public init(path: String, content: Content) {
        self.path = path
        self.content = content
    }
}

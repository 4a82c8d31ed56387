/// Names a tree of files by its content.
public struct FileBundle: Record {
    /// The SHA-256 of the packed tree, as 64 lower-case hexadecimal digits.
    public var digest: String
    /// The size of the packed tree.
    public var bytes: Int64

    /// The folder in a build's context that is no part of the user's files.
    public static let buildFolder = ".megam-build"
    /// The place in a build's context of a Dockerfile that lay outside it.
    public static let outsideDockerfile = "\(buildFolder)/Dockerfile"

    public init(digest: String, bytes: Int64) {
        self.digest = digest
        self.bytes = bytes
    }
}

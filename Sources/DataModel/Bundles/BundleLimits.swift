/// The most that a tree of files may hold.
public struct BundleLimits: Sendable {
    /// The sum of the files' sizes.
    public var bytes: Int
    /// The number of files, folders and links.
    public var entries: Int

    public init(bytes: Int, entries: Int) {
        self.bytes = bytes
        self.entries = entries
    }

    /// The limits of a component's files.
    public static let standard = BundleLimits(bytes: 512 << 20, entries: 100_000)
    /// The limits of a build's context that travels in parts. Each part has the ``standard`` limits.
    static let context = BundleLimits(bytes: 4 << 30, entries: standard.entries)
    /// The limits of an archive that is read into memory.
    public static let inMemory = BundleLimits(bytes: 64 << 20, entries: 10_000)
    /// No packed bundle is larger.
    public static let packedBytes = standard.bytes + 2 * indexBytes

    /// The sum of the lengths of all paths and links.
    static let nameBytes = 16 << 20
    /// Room for the names, and for the sizes and digests of all entries.
    static let indexBytes = 24 << 20
}

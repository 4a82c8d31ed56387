import TextParsing

/// The flags of the container in which an agent builds images.
public struct BuilderFlags: Hashable, Sendable {
    /// The path of an archive of its image, or `none`; nil for the image that the cluster makes.
    public var image: String?
    /// nil for the default, as in the next field.
    public var memoryBytes: Int64?
    public var cacheBytes: Int64?

    static let flags = [
        Flag(
            "agent-builder-image", .text, "",
            "A file with the image in which BuildKit runs, for a node without internet; or none, to build with the container "
                + "engine. Default: the cluster makes it from Debian's packages."),
        Flag(
            "agent-builder-memory", .text, "",
            "Memory for the builds of one organisation, such as 2GiB. Default: what the machine has to spare."),
        Flag(
            "agent-builder-cache", .text, "",
            "Disk space for the build cache of one organisation. Default: a fifth of the engine's disk, at most 20GiB."),
    ]

    init() {}

    init(_ settings: Settings) throws(ConfigurationError) {
        func size(_ flag: String) throws(ConfigurationError) -> Int64? {
            guard let text = settings.given(flag) else { return nil }
            guard let bytes = SizeText.bytes(text.uppercased()), bytes >= 128 << 20 else {
                throw settings.invalid(flag, "write a size of at least 128MiB, such as 4GiB")
            }
            return bytes
        }
        image = settings.given("agent-builder-image")
        memoryBytes = try size("agent-builder-memory")
        cacheBytes = try size("agent-builder-cache")
    }
}

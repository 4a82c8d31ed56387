/// Says how a container's image is built, and where the cluster keeps the result.
public struct ImageBuild: Record {
    /// The most pieces of an ``archive``.
    public static let mostPieces = 32

    /// The folder that the Dockerfile copies from, without the files that `.dockerignore` names.
    public var context: FileBundle
    /// A path within the context.
    public var dockerfile: String
    /// The stage to build; nil for the last one.
    public var target: String?
    public var args: [String: String]?
    /// The image as an engine saves it, in pieces that travel as bundles do; nil until it is built.
    /// ``ContainerSpecification/imageId`` has its id.
    public var archive: [FileBundle]?
    /// The ``NodeRecord/architecture`` of the node that has built it.
    public var architecture: String?

    public init(context: FileBundle, dockerfile: String) {
        self.context = context
        self.dockerfile = dockerfile
    }

    /// The build without its result. Components with the same recipe share one image.
    public var recipe: ImageBuild {
        var recipe = self
        recipe.archive = nil
        recipe.architecture = nil
        return recipe
    }

    /// The name under which a built image is shown. No engine gets it as a tag, so no other assembly can name the image.
    public static let imageName = "localhost/build"

    public static func isInContext(_ path: String) -> Bool {
        let names = path.split(separator: "/", omittingEmptySubsequences: false)
        return path.utf8.count <= 1_024 && !path.hasNul && names.allSatisfy { !["", ".", ".."].contains($0) }
    }

    /// Says what is wrong with it, if anything.
    public var complaint: String? {
        let bundles = [context] + (archive ?? [])
        guard bundles.count <= 1 + Self.mostPieces,
            bundles.allSatisfy({ ContainerSpecification.isDigest("sha256:\($0.digest)") && $0.bytes >= 0 })
        else { return "a digest or size is invalid; launch with megam" }
        guard Self.isInContext(dockerfile) else { return "its dockerfile must be a path within the context" }
        // They are sent to the engine in a URL.
        let bytes = (args ?? [:]).reduce(target?.utf8.count ?? 0) { $0 + 8 + $1.key.utf8.count + $1.value.utf8.count }
        return bytes <= 16 << 10 ? nil : "its args pass 16 KiB; put large data into the context"
    }
}

/// Asks an agent to build an image, or how far that build is. The same order joins the build that is under way.
public struct BuildOrder: Record {
    /// The agent's method. Its messages are the JSON of this record and of ``Answer``.
    public static let method = "/megam.Images/Build"
    /// The longest time for which the agent holds an answer back while the build goes on.
    public static let longestWaitMilliseconds: Int64 = 5_000

    /// The state of a build. It is under way while it has neither an image nor a failure.
    public struct Answer: Record {
        public var imageId: String?
        public var archive: [FileBundle]?
        public var failure: String?
        /// Whether the failure is that the node cannot heed ``BuildOrder/closesMetadata``. Nothing has run then.
        public var needsMetadata: Bool?
        /// The last lines that the build has printed.
        public var log: [String] = []
        /// A longer end of the log, for a caller that follows it; nil from release 0.3.
        public var output: Output?

        public init() {}
    }

    /// The latest whole lines of a build's log.
    public struct Output: Record {
        /// Differs for each attempt, whose lines are numbered anew.
        public var attempt: String
        /// The number of lines before ``lines``.
        public var offset: Int
        public var lines: [String]

        public init(attempt: String, offset: Int, lines: [String]) {
            self.attempt = attempt
            self.offset = offset
            self.lines = lines
        }
    }

    public var assembly: String
    public var recipe: ImageBuild
    /// The assembly's organisation; nil in an order of release 0.3.
    public var organisation: String?
    /// Whether the build must not reach the cloud's metadata addresses; nil for false.
    public var closesMetadata: Bool?

    public init(assembly: String, recipe: ImageBuild) {
        self.assembly = assembly
        self.recipe = recipe
    }
}

extension ComponentSpecification {
    /// The recipe of its image, if that is not built yet.
    public var pendingBuild: ImageBuild? { container?.imageId == nil ? container?.imageBuild?.recipe : nil }

    /// The bundles that a node needs to run it.
    public var neededBundles: [FileBundle] {
        ([files] + (volumes ?? []).map(\.content)).compactMap(\.self) + (container?.imageBuild?.archive ?? [])
    }
}

extension AssemblySpecification {
    /// Gives the components with this recipe their image.
    public mutating func pin(
        _ recipe: ImageBuild, toImage id: String, archive: [FileBundle]?, architecture: String? = nil
    ) {
        for index in components.indices where components[index].pendingBuild == recipe {
            components[index].container?.imageId = id
            components[index].container?.imageBuild?.archive = archive
            components[index].container?.imageBuild?.architecture = architecture
        }
    }

    /// Takes over the images that another revision has built from the same recipes.
    public mutating func reuseBuilds(of other: AssemblySpecification?) {
        for container in other?.components.compactMap(\.container) ?? [] {
            guard let build = container.imageBuild, let id = container.imageId else { continue }
            pin(build.recipe, toImage: id, archive: build.archive, architecture: build.architecture)
        }
    }
}

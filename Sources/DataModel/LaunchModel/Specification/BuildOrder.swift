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
        /// Whether the failure is that no connection to a base image's registry could be made.
        public var isRegistryUnreachable: Bool?
        /// Says why the node's engine has built in BuildKit's place.
        public var warning: String?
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
    /// The recipes of the components whose images the build uses, directly or through others; nil for none.
    public var bases: [String: ImageBuild]?
    /// Tells the attempts of a ``renewal(attempt:)`` apart; nil in other orders.
    public var renewal: String?
    /// Whether the caller has the result, so that the same order should build again; nil for false.
    public var isCollected: Bool?
    /// The number of log lines that the caller has, by attempt. The answer then has all later lines, also with a result.
    public var seenLines: [String: Int]?
    /// Whether the build should stop; nil for false. Only an agent with ``Capability/buildControl`` may get it.
    public var isCancelled: Bool?
    /// Whether it is a preview's, with a cache of its own and no network access to the cluster; nil for false. Only an agent with
    /// ``Capability/git`` may get it.
    public var isPreview: Bool?
    /// Whether a preview's builder may be outside a user namespace; nil for false.
    public var mayLackUserNamespace: Bool?
    /// A preview's assembly in production; nil in an order of release 0.5.
    public var previewOf: String?
    /// Limits the registry logins of a preview; nil if it may use all.
    public var loginScope: LoginScope?

    public init(assembly: String, recipe: ImageBuild) {
        self.assembly = assembly
        self.recipe = recipe
    }

    /// An order to make the ``BuilderImage`` anew. The agent has its Dockerfile, so the recipe is empty.
    public static func renewal(attempt: String) -> BuildOrder {
        let nothing = FileBundle(digest: String(repeating: "0", count: 64), bytes: 0)
        var order = BuildOrder(assembly: "", recipe: ImageBuild(context: nothing, dockerfile: "Dockerfile"))
        order.renewal = attempt
        return order
    }

    /// The order without the fields that differ between the calls about one build.
    public var identity: BuildOrder {
        var order = self
        order.isCollected = nil
        order.seenLines = nil
        order.isCancelled = nil
        return order
    }

    /// Whether the build asks for newer base images.
    public var pullsBases: Bool { recipe.pullsImages(withBases: bases ?? [:]) }

    /// Whether an agent can work on it.
    public var isSound: Bool {
        let recipes = [recipe] + (bases ?? [:]).values
        return recipes.count <= 1 + ImageBuild.mostContexts
            && recipes.allSatisfy { $0.complaint == nil && $0.usedComponents.allSatisfy { bases?[$0] != nil } }
    }
}

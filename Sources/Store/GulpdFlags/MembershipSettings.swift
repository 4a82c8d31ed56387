/// The settings for changes of the cluster's members.
public struct MembershipSettings: Hashable, Sendable {
    /// Whether this member, while it leads, refuses changes that leave fewer active voters than a quorum.
    public var isStrict = true
    /// This member, while it leads, adds no learner beyond this number.
    public var maxLearners = 1
    /// Whether this member removes all others when it starts.
    public var forcesNewCluster = false

    /// The defaults, which are etcd's.
    public init() {}

    static let flags: [Flag] = [
        Flag(
            "strict-reconfig-check", .boolean, "true",
            "Refuse changes of the members that leave fewer active voters than a quorum."),
        Flag("max-learners", .unsigned, "1", "The most learners that the cluster may have.").onceExperimental,
        Flag(
            "force-new-cluster", .boolean, "false",
            "Keep the data and remove all other members. For one start, after a majority is permanently lost."),
    ]

    init(_ settings: Settings) throws(ConfigurationError) {
        isStrict = settings.isOn("strict-reconfig-check")
        maxLearners = try settings.integer("max-learners")
        forcesNewCluster = settings.isOn("force-new-cluster")
    }
}

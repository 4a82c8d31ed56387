import EtcdClient

/// A running proxy's view of its cluster.
public struct ProxyView: Equatable, Sendable {
    /// A restored cluster that has taken the place of the proxy's own.
    public struct Successor: Equatable, Sendable {
        public var cluster: KnownCluster
        /// The client URLs of its voters.
        public var endpoints: [String]
    }

    public var cluster: KnownCluster
    /// The last list of members that a quorum has confirmed. It is at most five seconds old. It is empty until ready,
    /// and while the members ask for a login that the proxy lacks.
    public var members: [ClusterMember] = []
    /// The list as the member in use has it, while no quorum confirms one; else nil.
    public var unconfirmedMembers: [ClusterMember]?
    /// Whether no quorum has been in reach for longer than an election takes.
    public var isLeaderless = false
    /// Its owner then stops this proxy and starts another, so that no watch or cached answer carries over.
    public var successor: Successor?
}

/// Identifies the cluster that a store belongs to. It is written once, and is part of the store's snapshots, so a store
/// that was founded again has another one.
public struct ClusterIdentity: Record {
    /// A random name.
    public var id: String
    public var since: Timestamp

    public init(id: String, since: Timestamp) {
        self.id = id
        self.since = since
    }
}

/// An agent says that it does not work for this cluster, because it has runs or data of another one.
public struct NodeRefusal: Record {
    /// The cluster that the agent's data belongs to; nil if an earlier release saved none.
    public var ownCluster: String?
    /// Why, and what to do.
    public var reason: String
    /// The agent's address.
    public var address: String
    public var since: Timestamp

    public init(ownCluster: String?, reason: String, address: String, since: Timestamp) {
        self.ownCluster = ownCluster
        self.reason = reason
        self.address = address
        self.since = since
    }
}

/// A person's order that an agent works for this cluster, even if its data belongs to another.
public struct NodeAdoption: Record {
    public var since: Timestamp
    /// `user@host`, as the command found it; nobody has checked it.
    public var by: String?

    public init(since: Timestamp, by: String? = nil) {
        self.since = since
        self.by = by
    }
}

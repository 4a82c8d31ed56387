import LaunchModel

/// The cluster that an agent works for. It is saved beside the runs, so that the agent leaves data of other clusters
/// alone.
package struct ClusterNote: Record {
    /// ``ClusterIdentity/id``.
    package var id: String
    /// The first cluster that the agent worked for. Records of earlier releases name no cluster and belong to this one.
    package var first: String

    package init(id: String, first: String? = nil) {
        self.id = id
        self.first = first ?? id
    }
}

// # ClusterPlanning: the steps by which a whole cluster is created and destroyed
//
// ```
//   checking ─▶ creating ─▶ booting ─▶ connecting ─▶ rekeying ─▶ installing ─▶ handing-over ─▶ growing ─▶ logging-in ─▶ ready
//                  ▲           │                                                                                        │
//                  └ discarding┘           any failure ─▶ diagnosing ─▶ stopping ─▶ deleting ─▶ cleaning ◀── destroy ───┘
// ```
//
// The creator boots one machine and hands over to it. The new cluster's own engine makes the other machines.
//
// A `ClusterRecord` is saved before each step, and each step may be repeated. So a creator that was killed goes on from
// its record. `ClusterProgress` decides the next step from the finding of the last one, and does no I/O. The module
// `ClusterBuilding` performs the steps, for `megam` on a laptop and for a platform's engine alike.
//
// A cluster of a person's own servers has the same record, but needs no cloud and fewer steps: `ServerSurvey` judges the
// servers, and the creator installs each of them itself (installing ─▶ growing ─▶ logging-in ─▶ ready ─▶ deleting).
//
// docs/operate/clusters.md is the manual.
import CloudModel
import LaunchRecords

extension CloudKeys {
    /// The prefix of the ``ClusterRecord``s of a platform. They are sealed.
    package static let clusterRecords = KeyKind.createdCluster.key()
}

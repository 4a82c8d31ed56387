import LaunchModel
import RunModel

/// An input to the plan, from the store, the runtime, the disk or the clock.
package enum Event: Sendable {
    /// The node is registered; until the assignments are read, none of them counts as seen.
    case registered
    case unregistered
    /// The agent is not registered, and has learned whether another one is this node.
    case standing(Standing)
    /// The agent works for this cluster, and its node is registered there.
    case worksFor(ClusterNote)
    /// The final reports that were in the store when the node registered.
    case storedEnds([InstanceID: Report])
    /// All orders to delete something here, with the revisions that last wrote them.
    case deletions([Deletion.Subject: Int64])
    /// The deletion orders that have changed since the last such event. A value of nil means that the order was removed.
    case changedDeletions([Deletion.Subject: Int64?])
    /// All assignments of the node, read after it registered.
    case assignments([InstanceID: DesiredInstance])
    /// The assignments that have changed since. A deleted one is `absent`.
    case changed([InstanceID: DesiredInstance])
    /// The lease is certain beyond this moment, under the present registration.
    case leaseCertain(until: BootTime)
    /// All records of this node's volumes that the store has.
    case storedVolumes([VolumeRecord.ID: VolumeRecord])
    /// A preparation has found or created a volume; nil if it is missing.
    case volumeOpened(VolumeKey, VolumeRecord?)
    case volumeMeasured(VolumeKey, Int64)
    case volumeRemoved(VolumeKey, Bool)
    /// A preparation describes its present step.
    case preparing(RunKey, String)
    case prepared(InstanceID, ports: [String: Int], image: ImageTraits? = nil, address: String? = nil)
    case preparationFailed(InstanceID, String)
    case health(RunKey, Health)
    case portHolders(RunKey, [Int: PortHolder])
    case role(RunKey, isPrimary: Bool)
    case rebound(RunKey, Rebinding, Bool)
    /// The end of the log of a run that has failed. `ended` follows.
    case lastLines(RunKey, [String])
    case started(RunKey, pid: Int32, at: Int64)
    /// The run's main process is dead. `ended` follows when its runtime has cleared it away.
    case dying(RunKey)
    case ended(RunKey, RunOutcome)
    case startFailed(RunKey, String)
    case killFailed(RunKey)
    case cleared(InstanceID, Bool)
    case measured(InstanceID, Int64)
    case movedAway(KeptDirectory.ID, KeptDirectory)
    case removed(KeptDirectory.ID, Bool)
    case outputs(RunKey, [String: String])
    /// The store has reports for these tokens, under the current registration.
    case reported([InstanceID: Int64])
    /// The moment of ``NodePlan/nextWake(after:)`` has come.
    case tick

    /// Whether the event also comes while nothing happens on the node.
    var isPeriodic: Bool {
        switch self {
        case .tick, .leaseCertain: true
        default: false
        }
    }
}
